// Finds the command that undoes a rejected change. It only reads. A report is a claim, so the
// command is checked against the history.

import { toByteString } from '../../../base/encoding/bytes.js'
import { hasCode, messageOf } from '../../../base/errors/errors.js'
import type { InstanceReport, Rejection } from '../../../base/instances/instance-report.js'
import { belongsToClient } from '../../../base/keys/client-keys.js'
import { type ByteString, fromText, UndoError } from '../../../transfer/index.js'
import { printedCommand } from '../../output/printed-command.js'
import { readUndoPlan } from '../history/undo-reading.js'
import type { InstancesStore } from './follow-instances.js'

/** A command line for a shell, or else what to do instead. */
export type Undo = { readonly command: string } | { readonly advice: string }

export interface UndoOptions {
  readonly store: InstancesStore
  readonly endpoints: string | undefined
}

/** How many keys of a change are compared with the settings in use. */
const maxComparedKeys = 100

const noHistory = {
  advice: 'No earlier valid state is available to return to; write valid settings instead.',
}
const leasedAdvice = {
  advice: 'The key belongs to a lease, which an undo skips; correct the client that writes it.',
}
const offsetsAdvice = {
  advice: "The key holds a consumer's offsets, which an undo skips; make the schema ignore it.",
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
    const followed = changes.filter((change) => isFollowed(change.key, report))
    const helps = good
      ? changes.some((change) => change.key === good.key && change.after === good.value)
      : followed.length > 0 && (goodAt >= cause - 1 || (await restores(store, followed, goodAt)))
    if (helps) return { command: printedCommand('undo', [String(cause)], [], endpoints) }
    return followed.length > 0 && goodAt < cause - 1
      ? rollbackAdvice(report, goodAt, endpoints)
      : noHistory
  } catch (error) {
    if (hasCode(error, 'compacted', 'future-revision')) return noHistory
    if (hasCode(error, 'unimplemented')) return importAdvice
    if (!rulesOutUndo(error))
      return { advice: `Cannot read the earlier state: ${messageOf(error)}` }
    return { advice: `Cannot undo revision ${cause}: ${messageOf(error)}` }
  }
}

/** Whether the changes bring back the values of `goodAt`, as far as the history shows. */
async function restores(
  store: InstancesStore,
  changes: readonly { readonly key: ByteString; readonly after?: ByteString | undefined }[],
  goodAt: number,
): Promise<boolean> {
  try {
    for (const { key, after } of changes.slice(0, maxComparedKeys)) {
      const [good] = (await store.range({ key: Buffer.from(key, 'latin1'), revision: goodAt })).kvs
      if (after !== (good && toByteString(good.value))) return false
    }
  } catch (error) {
    if (!hasCode(error, 'compacted')) throw error
  }
  return true
}

/** After two bad changes in a row, an undo would only bring back the first. */
function rollbackAdvice(
  { prefixes, exact }: InstanceReport,
  goodAt: number,
  endpoints: string | undefined,
): Undo {
  const flags = [...(exact ? ['--exact'] : []), '--to', String(goodAt)]
  const commands = prefixes.map((each) => printedCommand('rollback', [each], flags, endpoints))
  return {
    advice: `Several changes were rejected. To return to the settings in use: ${commands.join(' && ')}`,
  }
}

/** Returns the key as it was at `goodAt`, or else why no undo can restore that. */
async function readGoodValue(
  store: InstancesStore,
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
  if (belongsToClient(now)) return offsetsAdvice
  if ((good?.modRevision ?? 0) > goodAt || good?.modRevision === now?.modRevision) return noHistory
  return { key: fromText(key), value: good && toByteString(good.value) }
}

function rulesOutUndo(error: unknown): boolean {
  return error instanceof UndoError || hasCode(error, 'permission-denied', 'rollback-too-large')
}

function isFollowed(key: ByteString, { prefixes, exact }: InstanceReport): boolean {
  return prefixes.map(fromText).some((each) => (exact ? key === each : key.startsWith(each)))
}
