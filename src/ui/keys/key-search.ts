import { type SearchRange, searchRangesOf } from '../../domain/keys/search-ranges.js'
import { type Bytes, fromBase64, toBase64 } from '../base/bytes.js'
import type { KeyValue, RangeResponse } from '../base/messages.js'
import { CallError, type Server } from '../base/server.js'
import { readReadable } from '../users/user-store.js'
import { keyRow, type Row } from './key-tree.js'

/** The search pauses after this many results until the user scrolls. */
const pageSize = 200
/** The default of --max-txn-ops, and more rows than a screen shows. */
const maxRefreshedRows = 128

/** Searches keys and values incrementally, one cursor step per request. */
export class KeySearch {
  readonly #server: Server
  readonly #text: Bytes
  readonly #matchesCase: boolean
  readonly #onChange: () => void
  #rows: readonly Row[] = []
  #call: AbortController | undefined
  #isStopped = false
  /** The last key scanned, or undefined when finished. */
  #position: Bytes | undefined = ''
  /** What is left to search, for a user who may not read all keys. */
  #readable: SearchRange[] | undefined

  constructor(server: Server, text: Bytes, matchesCase: boolean, onChange: () => void) {
    this.#server = server
    this.#text = text
    this.#matchesCase = matchesCase
    this.#onChange = onChange
  }

  get rows(): readonly Row[] {
    return this.#rows
  }

  get isRunning(): boolean {
    return this.#call !== undefined
  }

  get isStopped(): boolean {
    return this.#isStopped
  }

  get position(): Bytes | undefined {
    return this.#position
  }

  /** Continues until another page is found or the scan finishes. @throws CallError */
  async run(): Promise<void> {
    if (this.isRunning) return
    const call = new AbortController()
    this.#call = call
    this.#isStopped = false
    const enough = this.#rows.length + pageSize
    try {
      while (this.#position !== undefined && this.#rows.length < enough) {
        this.#onChange()
        await this.#searchPart(this.#position, call.signal).catch((error) =>
          this.#restrict(error, call.signal),
        )
      }
    } catch (error) {
      if (!call.signal.aborted) throw error
    } finally {
      if (this.#call === call) this.#call = undefined
      this.#onChange()
    }
  }

  /** Keeps the results, so {@link run} can resume. */
  stop(): void {
    this.#isStopped = true
    this.#call?.abort()
    this.#call = undefined
  }

  /**
   * Updates the rows in view without searching again. A row stays even if it no longer matches, and
   * has revision 0 while its key is deleted.
   */
  async refresh(first: number, last: number): Promise<void> {
    const visible = this.#rows.slice(first, Math.min(last + 1, first + maxRefreshedRows))
    if (visible.length === 0) return
    const keys = visible.map(({ entry }) => toBase64(entry.name))
    const success = keys.map((key) => ({ request_range: { key, keys_only: true } }))
    const { responses } = await this.#server.call<{
      responses: { response_range: RangeResponse }[]
    }>('kv/txn', { success })
    const current = keys.map((key, at) => {
      const deleted = { key, create_revision: '0', mod_revision: '0', version: '0' }
      return keyRow(responses[at]?.response_range.kvs?.[0] ?? deleted, first + at)
    })
    this.#rows = this.#rows.toSpliced(first, current.length, ...current)
    this.#onChange()
  }

  /** After the first denied request, limits the search to what the user may read. */
  async #restrict(error: unknown, signal: AbortSignal): Promise<void> {
    const { user } = this.#server
    const isDenied = error instanceof CallError && error.isForbidden
    if (!isDenied || user === undefined || this.#readable !== undefined) throw error
    const ranges = searchRangesOf(await readReadable(this.#server, user))
    if (ranges.length === 0 || signal.aborted) throw error
    this.#readable = ranges
  }

  async #searchPart(position: Bytes, signal: AbortSignal): Promise<void> {
    const range = this.#readable?.[0]
    const request = {
      ...(range && { start: toBase64(range.start), end: toBase64(range.end ?? '') }),
      text: toBase64(this.#text),
      after: toBase64(position),
      limit: pageSize,
      ignore_case: !this.#matchesCase,
    }
    const { kvs = [], next_after } = await this.#server.call<{
      kvs?: KeyValue[]
      next_after?: string
    }>('metastore/keys/search', request, signal)
    const known = this.#rows.length
    this.#rows = [...this.#rows, ...kvs.map((kv, index) => keyRow(kv, known + index))]
    const last = next_after === undefined ? undefined : fromBase64(next_after)
    this.#position = last ?? position
    if (last !== undefined && `${last}\0` !== range?.end) return
    this.#readable?.shift()
    if (!this.#readable?.length) this.#position = undefined
  }
}
