import { type ByteString, prefixEnd } from '../../base/encoding/byte-string.js'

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

interface TextRange {
  readonly key: ByteString
  readonly rangeEnd: ByteString
}

/** How to read ranges over one protocol. */
export interface PageSource<Item> {
  read(
    request: TextRange & { readonly revision: number; readonly limit: number },
  ): Promise<Page<Item> & { readonly more: boolean; readonly count: number }>
  keyOf(item: Item): ByteString
  sizeOf(item: Item): number
  /** Whether the server may have lacked the memory for the page. */
  isOverload(error: unknown): boolean
}

export interface Page<Item> {
  readonly kvs: readonly Item[]
  /** The revision that was read. */
  readonly revision: number
}

/**
 * Reads a range in key order at one revision, and yields at least one page. A range request can
 * limit only the number of keys, so each limit is estimated from the size of the previous page.
 */
export async function* pagesOf<Item>(
  source: PageSource<Item>,
  range: TextRange,
  { revision = 0, pageSize = maxPageKeys }: PagingOptions = {},
): AsyncGenerator<Page<Item>, void> {
  const window = new Window(range)
  let limit = Math.min(firstPageKeys, pageSize)
  for (;;) {
    const response = await source
      .read({ ...window.range, revision, limit })
      .catch((error: unknown) => {
        if (limit === 1 || !source.isOverload(error)) throw error
      })
    if (response === undefined) {
      limit = Math.ceil(limit / maxGrowth)
      continue
    }
    const { kvs, more, count } = response
    revision ||= response.revision
    yield { kvs, revision }
    const last = kvs.at(-1)
    if (last !== undefined) {
      const bytes = kvs.reduce((sum, item) => sum + source.sizeOf(item), 0)
      const fitting = Math.ceil((targetPageBytes * kvs.length) / bytes)
      limit = Math.min(fitting, more ? limit * maxGrowth : limit, pageSize)
    }
    if (more && last !== undefined) {
      window.continueAfter(
        source.keyOf(last),
        count - kvs.length > Math.max(limit * maxGrowth, cheapCount),
      )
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

  constructor({ key, rangeEnd }: TextRange) {
    this.#start = key
    this.#rangeEnd = rangeEnd
  }

  get range(): TextRange {
    return { key: this.#start, rangeEnd: this.#end() }
  }

  /** Skips a full page. Narrowing keeps the bytes that all keys of that page share. */
  continueAfter(last: ByteString, shouldNarrow: boolean): void {
    const next = `${last}\0`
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
