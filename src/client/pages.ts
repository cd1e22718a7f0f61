import {
  type ByteString,
  fromByteString,
  keyAfter,
  prefixEnd,
  toByteString,
} from '../base/bytes.js'
import { hasCode } from '../base/errors.js'
import type { RangeRequest, RangeResponse } from '../wire/index.js'
import type { KeyRange } from './keys.js'

const firstPageKeys = 32
const maxPageKeys = 10_000
const targetPageBytes = 2 * 1024 * 1024
/** Limits how far a few small values can mislead the estimate. */
const maxGrowth = 8
/** A window is narrowed when it has more keys left than this, and more than `maxGrowth` pages. */
const cheapCount = 1000

export interface PagingOptions {
  /** Defaults to the revision at which the first page is read. */
  readonly revision?: number | undefined
  /** The most keys in one page. */
  readonly pageSize?: number | undefined
}

export interface Page {
  readonly kvs: RangeResponse['kvs']
  /** The revision that was read. */
  readonly revision: number
}

/**
 * Reads a range in key order at one revision, and yields at least one page. A range request can
 * limit only the number of keys, so each limit is estimated from the size of the previous page.
 */
export async function* readPages(
  read: (request: Partial<RangeRequest>) => Promise<RangeResponse>,
  range: Required<KeyRange>,
  { revision = 0, pageSize = maxPageKeys }: PagingOptions = {},
): AsyncGenerator<Page, void> {
  const window = new Window(range)
  let limit = Math.min(firstPageKeys, pageSize)
  for (;;) {
    let response: RangeResponse
    try {
      response = await read({ ...window.range, revision, limit })
    } catch (error) {
      // The page may exceed the server's memory for reads.
      if (limit === 1 || !hasCode(error, 'too-many-requests')) throw error
      limit = Math.ceil(limit / maxGrowth)
      continue
    }
    const { kvs, more, count, header } = response
    revision ||= header?.revision ?? 0
    yield { kvs, revision }
    const last = kvs.at(-1)
    if (last !== undefined) {
      const bytes = kvs.reduce((sum, { encoded }) => sum + encoded.length, 0)
      const fitting = Math.ceil((targetPageBytes * kvs.length) / bytes)
      limit = Math.min(fitting, more ? limit * maxGrowth : limit, pageSize)
    }
    if (more && last !== undefined) {
      window.continueAfter(last.key, count - kvs.length > Math.max(limit * maxGrowth, cheapCount))
    } else if (!window.advance()) {
      return
    }
  }
}

/**
 * The part of a range that the next request asks for. A server counts every key of the requested
 * range, whatever the limit, so asking for all the rest each time would take quadratic time. The
 * window is instead the keys that share their first bytes with its start. Consecutive windows are
 * adjacent, so their width affects only the cost.
 */
class Window {
  readonly #rangeEnd: ByteString
  #start: ByteString
  /** The number of shared bytes. At 0 the window reaches the end of the range. */
  #depth = 0
  /** The number of consecutive windows that did not fill a page, or -1 if this one has. */
  #misses = 0

  constructor({ key, rangeEnd }: Required<KeyRange>) {
    this.#start = toByteString(key)
    this.#rangeEnd = toByteString(rangeEnd)
  }

  get range(): Required<KeyRange> {
    return { key: fromByteString(this.#start), rangeEnd: fromByteString(this.#end()) }
  }

  /** Skips a full page. Narrowing keeps the bytes that all keys of that page share. */
  continueAfter(last: Buffer, shouldNarrow: boolean): void {
    const next = toByteString(keyAfter(last))
    if (shouldNarrow) {
      while (this.#depth < last.length && this.#start[this.#depth] === next[this.#depth]) {
        this.#depth++
      }
    }
    this.#start = next
    this.#misses = -1
  }

  /** Moves past the end of the window. Returns false at the end of the range. */
  advance(): boolean {
    const end = this.#end()
    if (end === this.#rangeEnd) return false
    this.#start = end
    // Each width gets two tries. The steps grow, to get past long runs of bytes that keys share.
    const step = ++this.#misses % 2 === 1 ? 2 ** Math.floor(this.#misses / 4) : 0
    this.#depth = Math.max(Math.min(this.#depth, end.length) - step, 0)
    return true
  }

  #end(): ByteString {
    const end = prefixEnd(this.#start.slice(0, this.#depth))
    const isInside = end !== undefined && (this.#rangeEnd === '\0' || end < this.#rangeEnd)
    return isInside ? end : this.#rangeEnd
  }
}
