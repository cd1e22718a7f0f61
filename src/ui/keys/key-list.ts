import { type Bytes, toBase64 } from '../base/bytes.js'
import type { RangeResponse } from '../base/messages.js'
import type { Server } from '../base/server.js'
import { keyRow, type Row, type Rows } from './key-tree.js'

const pageSize = 200
/** Rows prefetched around the viewport. */
const spareRows = 100
/** Page cache size; the oldest page is evicted. */
const maxPages = 100

/** A lazily loaded list of keys with a prefix. */
export class KeyList {
  readonly #server: Server
  readonly #prefix: Bytes
  readonly #onChange: () => void
  /** Keyed by page number, oldest first. */
  readonly #pages = new Map<number, readonly Row[]>()
  /** Pages from before the last refresh. They are shown until they are replaced. */
  #stale = new Set<number>()
  #rows: Rows = []
  #isLoaded = false
  #isLoading = false
  #isOutdated = false
  #seen = { first: 0, last: 0 }

  constructor(server: Server, prefix: Bytes, onChange: () => void) {
    this.#server = server
    this.#prefix = prefix
    this.#onChange = onChange
  }

  get rows(): Rows {
    return this.#rows
  }

  get isLoaded(): boolean {
    return this.#isLoaded
  }

  siblingsOf(): number {
    return this.#rows.length
  }

  /** Reloads the visible rows, and the others when they come into view. */
  async refresh(): Promise<void> {
    this.#isOutdated = true
    await this.#load()
  }

  /** Reports the visible rows. */
  async see(first: number, last: number): Promise<void> {
    this.#seen = { first, last }
    await this.#load()
  }

  /** Loads one page at a time, so fast scrolling skips intermediate pages. */
  async #load(): Promise<void> {
    if (this.#isLoading) return
    this.#isLoading = true
    try {
      for (let page = this.#missingPage(); page !== undefined; page = this.#missingPage()) {
        const isOutdated = this.#isOutdated
        this.#isOutdated = false
        await this.#read(page, isOutdated)
      }
    } finally {
      this.#isLoading = false
    }
  }

  #missingPage(): number | undefined {
    const { first, last } = this.#seen
    if (this.#isOutdated) return Math.floor(first / pageSize)
    const end = Math.min(last + spareRows, this.#rows.length - 1)
    for (
      let page = Math.floor(Math.max(0, first - spareRows) / pageSize);
      page * pageSize <= end;
      page++
    ) {
      if (!this.#pages.has(page) || this.#stale.has(page)) return page
    }
    return undefined
  }

  async #read(page: number, isOutdated: boolean): Promise<void> {
    const skip = page * pageSize
    const request = { prefix: toBase64(this.#prefix), skip, limit: pageSize }
    const { kvs = [], count = '0' } = await this.#server.call<RangeResponse>(
      'metastore/keys/page',
      request,
    )
    if (isOutdated) this.#stale = new Set(this.#pages.keys())
    this.#stale.delete(page)
    this.#pages.delete(page)
    this.#pages.set(
      page,
      kvs.map((kv, index) => keyRow(kv, skip + index)),
    )
    const [oldest] = this.#pages.keys()
    if (this.#pages.size > maxPages && oldest !== undefined) this.#pages.delete(oldest)
    const rows: Row[] = []
    for (const [number, read] of this.#pages) {
      for (const [index, row] of read.entries()) rows[number * pageSize + index] = row
    }
    rows.length = Number(count)
    this.#rows = rows
    this.#isLoaded = true
    this.#onChange()
  }
}
