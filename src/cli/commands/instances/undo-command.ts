// Finds the command that undoes a rejected change. It only reads.

import { shellWord } from '../../../base/encoding/quoting.js'
import { hasCode, messageOf } from '../../../base/errors/errors.js'
import type { InstanceReport, Rejection } from '../../../base/instances/instance-report.js'
import { isSameMark } from '../../../base/instances/instance-state.js'
import { callHistory, type RemoteStore } from '../../../client/index.js'
import { HistoryService } from '../../../wire/generated/services.js'
import type { KeyValue } from '../../../wire/index.js'
import { rangeOf } from '../../parsing/request-flags.js'

/** A command line for a shell, or else what to do instead. */
export type Undo = { readonly command: string } | { readonly advice: string }

export interface UndoOptions {
  readonly store: RemoteStore
  /** Repeated in the command, so that it reaches the same cluster. Credentials are not. */
  readonly endpoints: string | undefined
}

const noHistory = {
  advice: 'No earlier valid state is available to return to; write valid settings instead.',
}
const leasedAdvice = {
  advice: 'The key belongs to a lease, which a rollback skips; correct the client that writes it.',
}

/**
 * Returns the rejected key to the value that the instance runs with, and spares its neighbors. If
 * that key has not changed, as when a whole prefix is missing, it rolls back the changed prefixes.
 */
export async function findUndo(
  report: InstanceReport,
  rejected: Rejection,
  options: UndoOptions,
): Promise<Undo> {
  try {
    return await readUndo(report, rejected, options)
  } catch (error) {
    if (hasCode(error, 'compacted', 'future-revision')) return noHistory
    return { advice: `Cannot read the earlier state: ${messageOf(error)}` }
  }
}

async function readUndo(
  report: InstanceReport,
  rejected: Rejection,
  { store, endpoints }: UndoOptions,
): Promise<Undo> {
  const line = commandWriter(endpoints)
  const key = rejected.key !== undefined && isOwnKey(rejected.key, report) ? rejected.key : ''
  const read = async (revision: number): Promise<KeyValue | undefined> =>
    key === '' ? undefined : (await store.range({ key: Buffer.from(key), revision })).kvs[0]
  const now = await read(0)
  if (now?.lease) return leasedAdvice
  // An instance that is ahead of what it rejects runs with the settings from before a restore.
  const running = (report.running?.revision ?? 0) < rejected.revision ? report.running : undefined
  const goodAt = running?.revision ?? (now?.modRevision ?? 0) - 1
  if (goodAt < 1) return noHistory
  const target = await oldestReadable(store, report, goodAt, rejected.revision)
  const old = await read(target)
  const rollback = (name: string, ...options: string[]) =>
    line('rollback', [name], ...options, '--to', String(target))

  if (old?.modRevision !== now?.modRevision) {
    if (old?.lease) return leasedAdvice
    if ((old?.modRevision ?? 0) > goodAt) return noHistory
    if (await hasRollback(store, key, target)) return { command: rollback(key, '--exact') }
    if (old === undefined) return { command: line('del', [key]) }
    if (old.value.length === 0) return { command: line('put', [key, '']) }
    return { command: `${line('get', [key], '--rev', String(target))} | ${line('put', [key])}` }
  }

  if (running === undefined || report.exact) return noHistory
  const changed = report.prefixes
    .map((prefix, index) => ({ prefix, mark: running.marks[index], after: rejected.marks[index] }))
    .filter(({ mark, after }) => mark !== undefined && !isSameMark(mark, after))
  const blamed = changed.filter(({ prefix }) => prefix === key)
  const prefixes = blamed.length > 0 ? blamed : changed
  for (const { prefix, mark } of prefixes) {
    if (!isArgument(prefix)) return noHistory
    if (!(await hasRollback(store, prefix, target))) {
      return { advice: `This server has no rollback; write the keys of revision ${target} again.` }
    }
    const newer = { minModRevision: goodAt + 1, keysOnly: true, limit: 1 }
    const { kvs, count } = await store.range({ ...rangeOf(prefix), ...newer, revision: target })
    if (kvs.length > 0 || count !== mark?.keys) return noHistory
  }
  const command = prefixes.map(({ prefix }) => rollback(prefix)).join(' && ')
  return command === '' ? noHistory : { command }
}

function isOwnKey(key: string, { prefixes, exact }: InstanceReport): boolean {
  return isArgument(key) && prefixes.some((each) => (exact ? key === each : key.startsWith(each)))
}

/** A shell cuts an argument at a NUL, so the command would select other keys. */
function isArgument(name: string): boolean {
  return name !== '' && !name.includes('\0')
}

function commandWriter(endpoints: string | undefined) {
  return (name: string, operands: readonly string[], ...flags: string[]): string => {
    const options = endpoints === undefined ? flags : [...flags, '--endpoints', endpoints]
    const hasDash = operands.some((each) => each.startsWith('-'))
    const words = hasDash ? [...options, '--', ...operands] : [...operands, ...options]
    return `metastore ${name} ${words.map(shellWord).join(' ')}`
  }
}

/** Settings that rarely change are older than the last compaction, which keeps their values. */
async function oldestReadable(
  store: RemoteStore,
  { prefixes: [prefix = ''] }: InstanceReport,
  from: number,
  until: number,
): Promise<number> {
  const { key } = rangeOf(prefix)
  let [low, high] = [from, until]
  for (let revision = low; low < high; revision = Math.floor((low + high) / 2)) {
    try {
      await store.range({ key, revision, countOnly: true })
      high = revision
    } catch (error) {
      if (!hasCode(error, 'compacted')) throw error
      low = revision + 1
    }
  }
  return low
}

/** etcd lacks the History service, which `rollback` needs. */
async function hasRollback(store: RemoteStore, key: string, revision: number): Promise<boolean> {
  const request = { key: Buffer.from(key), fromRevision: revision, limit: 1 }
  try {
    await callHistory({ rpc: store }, HistoryService.diff, request, {})
    return true
  } catch (error) {
    if (hasCode(error, 'unimplemented')) return false
    throw error
  }
}
