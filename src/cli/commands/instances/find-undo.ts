// Finds the command that undoes a rejected change. It only reads. A report is a claim, so the
// command is checked against the history.

import { toByteString } from '../../../base/encoding/bytes.js'
import { hasCode, messageOf } from '../../../base/errors/errors.js'
import type { InstanceReport, Rejection } from '../../../base/instances/instance-report.js'
import type { RemoteStore } from '../../../client/index.js'
import { type ByteString, fromText, UndoError } from '../../../transfer/index.js'
import { printedCommand } from '../../output/printed-command.js'
import { readUndoPlan } from '../history/undo-reading.js'

/** A command line for a shell, or else what to do instead. */
export type Undo = { readonly command: string } | { readonly advice: string }

export interface UndoOptions {
  readonly store: RemoteStore
  readonly endpoints: string | undefined
}

const noHistory = {
  advice: 'No earlier valid state is available to return to; write valid settings instead.',
}
const leasedAdvice = {
  advice: 'The key belongs to a lease, which an undo skips; correct the client that writes it.',
}
const importAdvice = {
  advice: 'This server has no undo; revert the change in your settings file and import it again.',
}

/** Never offers to write a single key, which could put the rest of a rejected change into use. */
export async function findUndo(
  report: InstanceReport,
  { key, cause, revision }: Rejection,
  { store, endpoints }: UndoOptions,
): Promise<Undo> {
  if (cause === undefined || cause < 2) return noHistory
  // An instance that is ahead of what it rejects runs with the settings from before a restore.
  const runningAt = report.running?.revision ?? revision
  const goodAt = runningAt < revision ? runningAt : cause - 1
  try {
    if (key !== undefined && !isFollowed(fromText(key), report)) return noHistory
    const good = key === undefined ? undefined : await readGoodValue(store, key, cause, goodAt)
    if (good !== undefined && 'advice' in good) return good
    const { changes } = await readUndoPlan(store, cause)
    const helps = changes.some((change) =>
      good
        ? change.key === good.key && change.after === good.value
        : isFollowed(change.key, report),
    )
    return helps ? { command: printedCommand('undo', [String(cause)], [], endpoints) } : noHistory
  } catch (error) {
    if (hasCode(error, 'compacted', 'future-revision')) return noHistory
    if (hasCode(error, 'unimplemented')) return importAdvice
    if (!rulesOutUndo(error))
      return { advice: `Cannot read the earlier state: ${messageOf(error)}` }
    return { advice: `Cannot undo revision ${cause}: ${messageOf(error)}` }
  }
}

/** Returns the key as it was at `goodAt`, or else why no undo can restore that. */
async function readGoodValue(
  store: RemoteStore,
  key: string,
  cause: number,
  goodAt: number,
): Promise<{ key: ByteString; value: ByteString | undefined } | { advice: string }> {
  const read = async (revision: number) =>
    (await store.range({ key: Buffer.from(key), revision })).kvs[0]
  const now = await read(0)
  // Settings that rarely change are older than the last compaction, which keeps their values.
  const good = await read(goodAt).catch((error: unknown) => {
    if (!hasCode(error, 'compacted')) throw error
    return read(cause - 1)
  })
  if (now?.lease || good?.lease) return leasedAdvice
  if ((good?.modRevision ?? 0) > goodAt || good?.modRevision === now?.modRevision) return noHistory
  return { key: fromText(key), value: good && toByteString(good.value) }
}

function rulesOutUndo(error: unknown): boolean {
  return error instanceof UndoError || hasCode(error, 'permission-denied', 'rollback-too-large')
}

function isFollowed(key: ByteString, { prefixes, exact }: InstanceReport): boolean {
  return prefixes.map(fromText).some((each) => (exact ? key === each : key.startsWith(each)))
}
