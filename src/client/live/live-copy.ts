import { isUtf8 } from 'node:buffer'
import { type ByteString, toByteString } from '../../base/encoding/bytes.js'
import { type Event, EventType, type KeyValue } from '../../wire/index.js'
import type { ClientContext, Entry } from '../context.js'
import { turnIfDue } from '../time-slice.js'
import { UnreadableValueError } from '../values.js'

/** A change to a live map. `previous` is the value that the map held before. */
export type LiveChange<Value> = {
  readonly key: string
  readonly previous: Value | undefined
  /** For a deletion that was found by a reload, the revision of the reload. */
  readonly revision: number
} & (
  | { readonly type: 'put'; readonly value: Value }
  | { readonly type: 'delete'; readonly value: undefined }
)

/** What is stored under a key. Revisions alone do not identify it, as a restore reuses them. */
interface Stored {
  readonly bytes: ByteString
  readonly revision: number
}

/** A decoded change that has not been applied yet. */
export type Update<Value> =
  | { readonly type: 'put'; readonly entry: Entry<Value>; readonly stored: Stored }
  | { readonly type: 'unreadable'; readonly error: UnreadableValueError; readonly stored?: Stored }
  | { readonly type: 'delete'; readonly key: string }

/**
 * The data of a live map. Decoding, which may be asynchronous, is separate from {@link commit}, so
 * that readers never see part of a revision.
 */
export class LiveCopy<Value> {
  readonly entries = new Map<string, Entry<Value>>()
  readonly errors = new Map<string, UnreadableValueError>()
  revision = 0
  readonly #stored = new Map<string, Stored>()
  readonly #context: ClientContext<Value>

  constructor(context: ClientContext<Value>) {
    this.#context = context
  }

  /** Returns the updates that turn this copy into `keyValues`. */
  async diff(keyValues: readonly KeyValue[]): Promise<Update<Value>[]> {
    const updates: Update<Value>[] = []
    const missing = new Set(this.#stored.keys())
    for (const keyValue of keyValues) {
      const turn = turnIfDue(this.#context.connection.clock)
      if (turn !== undefined) await turn
      if (isUtf8(keyValue.key)) {
        const key = this.#context.keys.decode(keyValue.key)
        const stored = this.#stored.get(key)
        missing.delete(key)
        const hasSameRevision = stored?.revision === keyValue.modRevision
        if (hasSameRevision && stored.bytes === toByteString(keyValue.value)) continue
      }
      updates.push(await this.#decodePut(keyValue))
    }
    for (const key of missing) updates.push({ type: 'delete', key })
    return updates
  }

  async decode(events: readonly Event[]): Promise<Update<Value>[]> {
    const updates: Update<Value>[] = []
    for (const { type, kv } of events) {
      if (type === EventType.PUT) updates.push(await this.#decodePut(kv))
      else if (isUtf8(kv.key))
        updates.push({ type: 'delete', key: this.#context.keys.decode(kv.key) })
    }
    return updates
  }

  /** Applies the updates and returns the changes that readers can see. */
  commit(updates: readonly Update<Value>[], revision: number): LiveChange<Value>[] {
    const changes: LiveChange<Value>[] = []
    for (const update of updates) {
      if (update.type === 'put') {
        const { entry, stored } = update
        changes.push({ type: 'put', ...entry, previous: this.entries.get(entry.key)?.value })
        this.entries.set(entry.key, entry)
        this.#stored.set(entry.key, stored)
        this.errors.delete(entry.key)
      } else if (update.type === 'delete') {
        const { key } = update
        const previous = this.entries.get(key)?.value
        this.#stored.delete(key)
        this.errors.delete(key)
        if (this.entries.delete(key)) {
          changes.push({ type: 'delete', key, value: undefined, revision, previous })
        }
      } else if (update.stored !== undefined) {
        this.#stored.set(update.error.key, update.stored)
        this.errors.set(update.error.key, update.error)
      }
    }
    this.revision = revision
    return changes
  }

  async #decodePut(keyValue: KeyValue): Promise<Update<Value>> {
    const revision = keyValue.modRevision
    if (!isUtf8(keyValue.key)) {
      // Several such keys can decode to the same string, and would overwrite each other.
      const key = this.#context.keys.decode(keyValue.key)
      const error = new UnreadableValueError(key, revision, 'the key is not valid UTF-8')
      return { type: 'unreadable', error }
    }
    const stored = { bytes: toByteString(keyValue.value), revision }
    try {
      return { type: 'put', entry: await this.#context.entryOf(keyValue), stored }
    } catch (error) {
      if (!(error instanceof UnreadableValueError)) throw error
      return { type: 'unreadable', error, stored }
    }
  }
}
