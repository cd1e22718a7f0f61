import { readCanceledError } from '../base/async/cancel-signal.js'
import { keyAfter } from '../base/encoding/bytes.js'
import { isPromise } from '../base/runtime/realm.js'
import type { PointInTime as ParsedPoint } from '../base/time/point-in-time.js'
import type { RangeRequest } from '../wire/index.js'
import { readPages } from './concurrency/index.js'
import type { ClientCallOptions, ClientContext, Entry } from './context.js'
import { type PointInTime, parsePoint, revisionOf } from './history-calls.js'
import type { KeyCodec, KeyRange } from './keys.js'
import { turnIfDue } from './time-slice.js'
import { checkOptions } from './values.js'

export interface ReadOptions extends ClientCallOptions {
  /**
   * Reads the store as it was at this revision. Fails with `compacted` or `future-revision` if it
   * is not available.
   */
  readonly revision?: number | undefined
  /** Like `revision`, but also accepts a time, which etcd does not support. */
  readonly at?: PointInTime | undefined
}

export interface RangeOptions extends ReadOptions {
  /** The most entries to return. Defaults to all. */
  readonly limit?: number | undefined
  /** Skips the keys up to and including this one, which need not exist. */
  readonly after?: string | undefined
}

export interface ScanOptions extends ReadOptions {
  /** Skips the keys up to and including this one, which need not exist. */
  readonly after?: string | undefined
  /** The most keys in one request. Defaults to 10,000; pages of large values have fewer. */
  readonly pageSize?: number | undefined
}

export interface RangeResult<Value> {
  readonly entries: Entry<Value>[]
  /** The revision that was read. A watch from `revision + 1` sees every later change. */
  readonly revision: number
  /** The number of matching keys, regardless of `limit`. */
  readonly count: number
  /** Whether `limit` left out any keys. */
  readonly more: boolean
}

export async function readRange<Value>(
  context: ClientContext<Value>,
  range: KeyRange,
  options: RangeOptions,
): Promise<RangeResult<Value>> {
  const { limit = 0, signal } = options
  const resolved = revisionOf(context.connection, pointOf(context, options), options)
  const revision = isPromise(resolved) ? await resolved : resolved
  const request = { ...range, limit, revision }
  const { kvs, header, count, more } = await context.calls.range(request, { signal })
  const entries = await context.entriesOf(kvs)
  // The header has the latest revision, even for a read of an earlier one.
  return { entries, revision: revision || (header?.revision ?? 0), count, more }
}

/** Validates the arguments at once, and reads when the iteration starts. */
export function scan<Value>(
  context: ClientContext<Value>,
  prefix: string,
  options: ScanOptions,
): AsyncIterableIterator<Entry<Value>> {
  checkOptions(options, 'after', 'pageSize', 'revision', 'at', 'signal')
  const range = rangeAfter(context.keys, prefix, options.after)
  return scanRange(context, range, pointOf(context, options), options)
}

/** Revision 0 is the current one. */
function pointOf(
  { connection }: ClientContext<unknown>,
  { at, revision }: ReadOptions,
): ParsedPoint {
  if (at === undefined) return { revision: revision ?? 0 }
  if (revision !== undefined) throw new TypeError('pass either at or revision, not both')
  return parsePoint(connection, at)
}

async function* scanRange<Value>(
  context: ClientContext<Value>,
  range: Required<KeyRange>,
  point: ParsedPoint,
  { signal, pageSize }: ScanOptions,
): AsyncGenerator<Entry<Value>, void> {
  const revision = await context.run(async () => revisionOf(context.connection, point, { signal }))
  const read = (request: Partial<RangeRequest>) =>
    context.run(() => context.calls.range(request, { signal }))
  for await (const { kvs } of readPages(read, range, { revision, pageSize })) {
    for (const keyValue of kvs) {
      const turn = turnIfDue(context.connection.clock)
      if (turn !== undefined) await turn
      // Returning instead would pass a partial scan off as a complete one.
      if (signal?.aborted) throw readCanceledError(signal.reason)
      yield context.entryOf(keyValue)
    }
  }
}

/** Returns the part of a prefix that follows the key `after`. It can be empty. */
export function rangeAfter(
  keys: KeyCodec,
  prefix: string,
  after: string | undefined,
): Required<KeyRange> {
  const range = keys.range(prefix)
  if (after === undefined) return range
  const key = keyAfter(keys.encode(after, 'after'))
  return key.compare(range.key) > 0 ? { key, rangeEnd: range.rangeEnd } : range
}
