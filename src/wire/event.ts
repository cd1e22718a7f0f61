import { emptyBuffer } from '../base/encoding/bytes.js'
import { EventType } from './generated/mvccpb-kv.js'
import { KeyValue } from './key-value.js'
import { Reader } from './reader.js'
import { eventWriter } from './writer.js'

/** mvccpb.Event: a change to one key. It is encoded once for all watchers. */
export class Event {
  // Not `#private`: programs compare, clone and log events, which only sees ordinary properties.

  /** A value of `EventType`. */
  readonly type: number
  private previous: KeyValue | undefined
  /** Reads the previous value. Called only when the value is needed, which is rare. */
  private find: (() => KeyValue | undefined) | undefined = undefined
  /** Created lazily for a delete, because it is rarely needed. */
  private present: KeyValue | undefined
  private deleted: KeyValue | undefined = undefined
  private deletedAt = 0
  private cachedEncoding: Buffer | undefined = undefined
  private cachedWithoutPrevious: Event | undefined = undefined

  constructor(type: number, kv: KeyValue | undefined, prevKv?: KeyValue) {
    this.type = type
    this.present = kv
    this.previous = prevKv
  }

  /**
   * Creates a delete event for the key of `deleted` at `revision`. `find` reads the previous
   * value on demand.
   */
  static deletion(deleted: KeyValue, revision: number, find: () => KeyValue | undefined): Event {
    const event = new Event(EventType.DELETE, undefined)
    event.find = find
    event.deleted = deleted
    event.deletedAt = revision
    return event
  }

  /** Creates a put event. `find` reads the previous value on demand. */
  static putOver(kv: KeyValue, find: () => KeyValue | undefined): Event {
    const event = new Event(EventType.PUT, kv)
    event.find = find
    return event
  }

  /**
   * Decodes bytes from an untrusted source. An event without `kv` gets an empty one.
   * @throws MetastoreError `malformed-message`
   */
  static decode(bytes: Uint8Array): Event {
    const reader = new Reader(bytes)
    let type = 0
    let kv: KeyValue | undefined
    let prevKv: KeyValue | undefined
    while (reader.more()) {
      const tag = reader.tag()
      switch (tag) {
        case 8:
          type = reader.int32()
          break
        case 18:
          kv = KeyValue.decode(reader.bytes())
          break
        case 26:
          prevKv = KeyValue.decode(reader.bytes())
          break
        default:
          reader.skip(tag)
      }
    }
    return new Event(type, kv, prevKv)
  }

  /** For a delete, contains only the key, with the delete's revision as the mod revision. */
  get kv(): KeyValue {
    this.present ??= KeyValue.of({
      key: this.deleted?.key ?? emptyBuffer,
      value: emptyBuffer,
      createRevision: 0,
      modRevision: this.deletedAt,
      version: 0,
      lease: 0n,
    })
    return this.present
  }

  /**
   * The previous value. Undefined if there was none, it was not requested, or it has been
   * compacted.
   */
  get prevKv(): KeyValue | undefined {
    if (this.find !== undefined) {
      this.previous = this.find()
      this.find = undefined
    }
    return this.previous
  }

  /**
   * Estimated size of the keys and values. An unread previous value is assumed to be as large as
   * the new one.
   */
  get sizeBytes(): number {
    const { length } = this.kv.encoded
    return length + (this.find === undefined ? (this.previous?.encoded.length ?? 0) : length)
  }

  /** The canonical encoding. */
  get encoded(): Buffer {
    if (this.cachedEncoding === undefined) this.cachedEncoding = this.encode()
    return this.cachedEncoding
  }

  /** The same event for watchers that do not want the previous value. */
  withoutPrevious(): Event {
    if (this.previous === undefined && this.find === undefined) return this
    this.cachedWithoutPrevious ??= new Event(this.type, this.kv)
    return this.cachedWithoutPrevious
  }

  private encode(): Buffer {
    // Read these before `begin`, because the getters may use the same writer.
    const { kv, prevKv } = this
    const writer = eventWriter.begin()
    if (prevKv !== undefined) writer.bytes(26, prevKv.encoded)
    writer.bytes(18, kv.encoded)
    if (this.type !== 0) writer.int32(8, this.type)
    return writer.finish()
  }
}
