// Finds the command that undoes a rejected change. It only reads. A report is a claim, so the
// command is checked against the history.

import { toByteString } from '../../../base/encoding/bytes.js'
import { hasCode, messageOf } from '../../../base/errors/errors.js'
import type { InstanceReport, Rejection } from '../../../base/instances/instance-report.js'
import type { RemoteStore } from '../../../client/index.js'
import { type ByteString, fromText, UndoError } from '../../../transfer/index.js'
import type { KeyValue } from '../../../wire/index.js'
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

export async function findUndo(
  report: InstanceReport,
  { key, cause, revision }: Rejection,
  options: UndoOptions,
): Promise<Undo> {
  if (cause === undefined || cause < 2) return noHistory
  // An instance that is ahead of what it rejects runs with the settings from before a restore.
  const runningAt = report.running?.revision ?? revision
  const goodAt = runningAt < revision ? runningAt : cause - 1
  try {
    if (key === undefined || !isArgument(key)) return await undoOfKeys(report, cause, options)
    if (!isFollowed(fromText(key), report)) return noHistory
    return await undoOfKey(key, { cause, goodAt }, options)
  } catch (error) {
    if (hasCode(error, 'compacted', 'future-revision')) return noHistory
    if (!rulesOutUndo(error))
      return { advice: `Cannot read the earlier state: ${messageOf(error)}` }
    return { advice: `Cannot undo revision ${cause}: ${messageOf(error)}` }
  }
}

async function undoOfKeys(
  report: InstanceReport,
  cause: number,
  { store, endpoints }: UndoOptions,
): Promise<Undo> {
  const { changes } = await readUndoPlan(store, cause)
  if (!changes.some(({ key }) => isFollowed(key, report))) return noHistory
  return { command: printedCommand('undo', [String(cause)], [], endpoints) }
}

/**
 * Returns the key to its value at `goodAt`. It writes that key alone if an undo is unavailable, as
 * on etcd, or would restore another value, or would overwrite a later change to another key.
 */
async function undoOfKey(
  key: string,
  { cause, goodAt }: { readonly cause: number; readonly goodAt: number },
  { store, endpoints }: UndoOptions,
): Promise<Undo> {
  const line = (name: string, operands: readonly string[], ...flags: string[]) =>
    printedCommand(name, operands, flags, endpoints)
  const read = async (revision: number): Promise<{ kv?: KeyValue | undefined; at: number }> => {
    const { kvs } = await store.range({ key: Buffer.from(key), revision })
    return { kv: kvs[0], at: revision }
  }
  const { kv: now } = await read(0)
  // Settings that rarely change are older than the last compaction, which keeps their values.
  const { kv: good, at } = await read(goodAt).catch((error: unknown) => {
    if (!hasCode(error, 'compacted')) throw error
    return read(cause - 1)
  })
  if (now?.lease || good?.lease) return leasedAdvice
  if ((good?.modRevision ?? 0) > goodAt || good?.modRevision === now?.modRevision) return noHistory

  const value = good && toByteString(good.value)
  if (await undoRestores(store, cause, fromText(key), value)) {
    return { command: line('undo', [String(cause)]) }
  }
  if (value === undefined) return { command: line('del', [key]) }
  if (value === '') return { command: line('put', [key, '']) }
  return { command: `${line('get', [key], '--rev', String(at))} | ${line('put', [key])}` }
}

async function undoRestores(
  store: RemoteStore,
  revision: number,
  key: ByteString,
  value: ByteString | undefined,
): Promise<boolean> {
  try {
    const { changes, conflicts } = await readUndoPlan(store, revision)
    return (
      changes.some((change) => change.key === key && change.after === value) &&
      conflicts.every((change) => change.key === key)
    )
  } catch (error) {
    if (rulesOutUndo(error) || hasCode(error, 'compacted', 'future-revision')) return false
    throw error
  }
}

function rulesOutUndo(error: unknown): boolean {
  return (
    error instanceof UndoError ||
    hasCode(error, 'unimplemented', 'permission-denied', 'rollback-too-large')
  )
}

function isFollowed(key: ByteString, { prefixes, exact }: InstanceReport): boolean {
  return prefixes.map(fromText).some((each) => (exact ? key === each : key.startsWith(each)))
}

/** A shell cuts an argument at a NUL, so the command would select another key. */
function isArgument(name: string): boolean {
  return name !== '' && !name.includes('\0')
}
