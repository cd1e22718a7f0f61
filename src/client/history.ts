import { readCanceledError } from '../base/async/cancel-signal.js'
import { emptyBuffer } from '../base/encoding/bytes.js'
import { isOngoing, type Period } from '../base/time/period.js'
import { isHiddenRecord } from '../domain/keys/client-keys.js'
import { folderOf, type PrefixUse } from '../transfer/keys/prefix-rule.js'
import { HistoryService } from '../wire/generated/services.js'
import {
  EventType,
  type KeyDiff,
  type KeyValue,
  type ListHistoryRequest,
  type RangeRequest,
  RevisionKind,
  type RevisionInfo as WireInfo,
} from '../wire/index.js'
import type { ClientCallOptions, ClientContext, Entry, MalformedValueOptions } from './context.js'
import {
  callHistory,
  historyPages,
  type PointInTime,
  parsePeriod,
  parsePoint,
  revisionOf,
} from './history-calls.js'
import type { KeyCodec, KeyRange } from './keys.js'
import { isOneKey } from './one-key.js'
import { turnIfDue } from './time-slice.js'
import { checkOptions } from './values.js'
import type { ReasonOptions } from './writes.js'

/** When a revision was written, by whom and why. Fields that were not recorded are undefined. */
export interface RevisionInfo {
  readonly revision: number
  readonly time: Date | undefined
  /** The user or certificate name. */
  readonly author: string | undefined
  /** The client's address. While authentication is enabled, only root sees it. */
  readonly address: string | undefined
  readonly reason: string | undefined
  /** `program` is the program that embeds the store. `unknown` predates recording. */
  readonly kind:
    | 'unknown'
    | 'client'
    | 'program'
    | 'lease-expiry'
    | 'lease-revoke'
    | 'rollback'
    | 'internal'
    | 'import'
}

/** One change to a key, with the info of its revision. A deletion has no value. */
export type HistoryEntry<Value> = RevisionInfo &
  (
    | { readonly type: 'put'; readonly key: string; readonly value: Value }
    | { readonly type: 'delete'; readonly key: string; readonly value: undefined }
  )

interface ScopeOptions {
  /** Selects only the key that equals the first argument, even if there is a folder of that name. */
  readonly singleKey?: boolean | undefined
  /** Allows an empty prefix outside a namespace, which selects every key. A rollback of `/` needs it too. */
  readonly all?: boolean | undefined
}

export interface HistoryOptions extends ClientCallOptions, MalformedValueOptions {
  /** Only changes after this point. A string that names a day, minute or second includes all of it, here and in `until`. */
  readonly since?: PointInTime | undefined
  /** Only changes at or before this point. */
  readonly until?: PointInTime | undefined
  /** Only changes by this user or certificate name. */
  readonly author?: string | undefined
}

export interface DiffOptions extends ClientCallOptions, MalformedValueOptions, ScopeOptions {
  readonly since: PointInTime
  /** Defaults to now. */
  readonly until?: PointInTime | undefined
}

export interface KeyDifference<Value> {
  readonly type: 'added' | 'changed' | 'deleted'
  readonly key: string
  /** Undefined if the key was added, or its value is malformed and was reported. */
  readonly before: Entry<Value> | undefined
  /** Undefined if the key was deleted, or its value is malformed and was reported. */
  readonly after: Entry<Value> | undefined
  /** A rollback skips the key: it is leased at either point (unless it replaced a setting), it holds rollout state, or its consumer offsets still exist or lost their topic. */
  readonly leased: boolean
}

export interface DiffResult<Value> {
  /** In byte order of their keys. */
  readonly changes: KeyDifference<Value>[]
  /** The earlier revision. Pass it to a rollback as `to`. */
  readonly since: number
  /** The later revision. Pass it to a rollback as `ifUnchangedSince`. */
  readonly revision: number
}

export interface RollbackOptions extends ReasonOptions, ScopeOptions {
  readonly to: PointInTime
  /**
   * Fails with `rollback-conflict` if the keys have changed after this revision. Without it, later
   * changes are rolled back too.
   */
  readonly ifUnchangedSince?: number | undefined
}

export interface RollbackResult {
  /** The new revision, or the current one if there was nothing to change. */
  readonly revision: number
  /** The number of keys that got their earlier value back. */
  readonly restored: number
  /** The number of deleted keys that were re-created. */
  readonly recreated: number
  /** The number of added keys that were deleted. */
  readonly deleted: number
  /** The number of keys that were skipped because they are leased, or hold consumer offsets or rollout state. */
  readonly skipped: number
  /** The first of the skipped keys. */
  readonly skippedKeys: string[]
}

const pageSize = 1000

const kindNames: Readonly<Record<number, RevisionInfo['kind']>> = {
  [RevisionKind.CLIENT]: 'client',
  [RevisionKind.PROGRAM]: 'program',
  [RevisionKind.LEASE_EXPIRY]: 'lease-expiry',
  [RevisionKind.LEASE_REVOKE]: 'lease-revoke',
  [RevisionKind.ROLLBACK]: 'rollback',
  [RevisionKind.INTERNAL]: 'internal',
  [RevisionKind.IMPORT]: 'import',
}

/** Validates the arguments at once, and reads when the iteration starts. */
export function history<Value>(
  context: ClientContext<Value>,
  target: string | { readonly prefix: string },
  options: HistoryOptions,
): AsyncIterableIterator<HistoryEntry<Value>> {
  checkOptions(options, 'since', 'until', 'author', 'onError', 'signal')
  return readHistory(context, filterOf(context, target, options), options)
}

export function filterOf(
  context: ClientContext<unknown>,
  target: string | { readonly prefix: string },
  options: HistoryOptions,
): Partial<ListHistoryRequest> {
  const period = parsePeriod(context.connection, options)
  const since = { revision: 0, timeMs: 0, ...period.since }
  const until = { revision: 0, timeMs: 0, ...period.until }
  return {
    ...rangeOf(context.keys, target),
    sinceRevision: since.revision,
    sinceTimeMs: since.timeMs,
    untilRevision: until.revision,
    untilTimeMs: until.timeMs,
    author: options.author ?? '',
  }
}

function rangeOf(keys: KeyCodec, target: string | { readonly prefix: string }): KeyRange {
  if (typeof target !== 'object' || target === null) return { key: keys.encode(target) }
  checkOptions(target, 'prefix')
  return keys.range(target.prefix)
}

/** Validates at once. The returned function finds the keys, given the revisions that are compared. */
function scopeOf(
  { keys, calls }: ClientContext<unknown>,
  prefix: string,
  use: PrefixUse,
  { singleKey = false, all, signal }: ScopeOptions & ClientCallOptions,
): (revisions: readonly number[]) => Promise<KeyRange> {
  if (typeof singleKey !== 'boolean') throw new TypeError('singleKey must be a boolean')
  if (!singleKey) keys.rejectWide(prefix, use, all)
  const key = keys.encode(prefix)
  const folder = folderOf(prefix)
  const store = { range: (request: Partial<RangeRequest>) => calls.range(request, { signal }) }
  return async (revisions) =>
    singleKey || (folder !== prefix && (await isOneKey(store, key, revisions)))
      ? { key }
      : keys.range(folder)
}

async function* readHistory<Value>(
  context: ClientContext<Value>,
  filter: Partial<ListHistoryRequest>,
  options: HistoryOptions,
): AsyncGenerator<HistoryEntry<Value>, void> {
  const { signal } = options
  const pages = historyPages((cursor) => {
    // Many loops stop after the newest few changes, so the first page is small.
    const request = { ...filter, ...cursor, limit: cursor.before === 0 ? 100 : pageSize }
    return context.run(() =>
      callHistory(context.connection, HistoryService.list, request, { signal }),
    )
  })
  for await (const page of pages) {
    const infos = new Map(page.infos.map((info) => [info.revision, info]))
    for (const { type, kv } of page.events) {
      const turn = turnIfDue(context.connection.clock)
      if (turn !== undefined) await turn
      if (signal?.aborted) throw readCanceledError(signal.reason)
      if (isHiddenRecord(`${kv.key}`, `${filter.key}`)) continue
      const info = infoOf(infos.get(kv.modRevision) as WireInfo)
      const key = context.keys.decode(kv.key)
      if (type === EventType.DELETE) {
        yield { type: 'delete', key, value: undefined, ...info }
        continue
      }
      const entry = await context.entryOrReport(kv, options)
      if (entry !== undefined) yield { type: 'put', key, value: entry.value, ...info }
    }
  }
}

export async function lastChange(
  { connection, keys }: ClientContext<unknown>,
  key: string,
  options: ClientCallOptions,
): Promise<RevisionInfo | undefined> {
  checkOptions(options, 'signal')
  const request = { keys: [keys.encode(key)] }
  const [info] = (await callHistory(connection, HistoryService.info, request, options)).infos
  return info === undefined || info.revision === 0 ? undefined : infoOf(info)
}

export async function revisionAt(
  { connection }: ClientContext<unknown>,
  time: PointInTime,
  options: ClientCallOptions,
): Promise<number> {
  checkOptions(options, 'signal')
  requirePoint('time', time)
  return revisionOf(connection, parsePoint(connection, time), options)
}

export async function diff<Value>(
  context: ClientContext<Value>,
  prefix: string,
  options: DiffOptions,
): Promise<DiffResult<Value>> {
  checkOptions(options, 'since', 'until', 'singleKey', 'all', 'onError', 'signal')
  requirePoint('since', options.since)
  const { connection } = context
  const { signal, until } = options
  const findRange = scopeOf(context, prefix, 'read', options)
  const period = parsePeriod(connection, options)
  const isOpen =
    typeof until === 'string' && isOngoing(until, (connection.wallTimeMs ?? Date.now)())
  const resolve = (point: Period['since']) =>
    point ? revisionOf(connection, point, { signal }) : 0
  const since = await resolve(period.since)
  let revision = isOpen ? 0 : await resolve(period.until)
  const range = await findRange([revision, since])
  const changes: KeyDifference<Value>[] = []
  let after: Buffer = emptyBuffer
  do {
    const request = { ...range, fromRevision: since, toRevision: revision, after, limit: pageSize }
    const page = await callHistory(connection, HistoryService.diff, request, { signal })
    for (const each of page.diffs) changes.push(await differenceOf(context, each, options))
    revision = page.toRevision
    after = page.nextAfter
  } while (after.length > 0)
  return { changes, since, revision }
}

async function differenceOf<Value>(
  context: ClientContext<Value>,
  { before, after, leased }: KeyDiff,
  options: MalformedValueOptions,
): Promise<KeyDifference<Value>> {
  const existingType = after === undefined ? 'deleted' : 'changed'
  return {
    type: before === undefined ? 'added' : existingType,
    key: context.keys.decode(((before ?? after) as KeyValue).key),
    before: before && (await context.entryOrReport(before, options)),
    after: after && (await context.entryOrReport(after, options)),
    leased,
  }
}

export async function rollback(
  context: ClientContext<unknown>,
  prefix: string,
  options: RollbackOptions,
): Promise<RollbackResult> {
  checkOptions(options, 'to', 'ifUnchangedSince', 'singleKey', 'all', 'reason', 'signal')
  requirePoint('to', options.to)
  const { connection, keys } = context
  const { to, ifUnchangedSince = 0, signal } = options
  const findRange = scopeOf(context, prefix, 'delete', options)
  const targetRevision = await revisionAt(context, to, { signal })
  const request = { ...(await findRange([0, targetRevision])), targetRevision, ifUnchangedSince }
  const response = await callHistory(connection, HistoryService.rollback, request, options)
  const { header, restored, recreated, deleted, skipped } = response
  const skippedKeys = response.skippedKeys.map((key) => keys.decode(key))
  return { revision: header?.revision ?? 0, restored, recreated, deleted, skipped, skippedKeys }
}

function requirePoint(name: string, point: unknown): void {
  if (point === undefined) throw new TypeError(`${name} is required`)
  checkOptions({ [name]: point }, name)
}

export function infoOf({
  revision,
  timeMs,
  author,
  address,
  reason,
  kind,
}: WireInfo): RevisionInfo {
  return {
    revision,
    time: timeMs === 0 ? undefined : new Date(timeMs),
    author: author || undefined,
    address: address || undefined,
    reason: reason || undefined,
    kind: kindNames[kind] ?? 'unknown',
  }
}
