import type { CommittedReader } from '../../consensus/driver/index.js'
import type { SnapshotMember } from '../backup/index.js'
import { EvictedStandIns } from './evicted-stand-ins.js'
import { type StandIn, StandIns } from './stand-ins.js'

/** The state after the entry at `index`. The same on every member. */
export interface AppliedPosition {
  readonly index: number
  readonly term: number
  readonly revision: number
  /** The time of `revision`, or 0 if it has none. */
  readonly timeMs: number
}

export interface LoggedEntry {
  readonly index: number
  readonly term: number
  /** The encoded command, or its stand-in. Empty if the entry has none. */
  readonly data: Uint8Array
}

/** Consecutive entries, and the state after the last of them. */
export interface AppliedEntries {
  readonly entries: LoggedEntry[]
  readonly last: AppliedPosition
}

export interface AppliedLogOptions {
  /** The memory for entries. Also the limit of one read from the WAL. */
  readonly maxBytes: number
  /** Returns a reader of commands from the WAL, or undefined if they have been removed. */
  readonly readWal: (afterIndex: number) => CommittedReader | undefined
}

/** A position, and the bytes appended up to it. */
interface Mark {
  readonly position: AppliedPosition
  readonly offset: number
}

/**
 * Records of consecutive entries: term, revision, time, length, count and whether it is a stand-in,
 * followed by the command. The count is the number of entries that share the record.
 */
interface Chunk {
  readonly before: Mark
  readonly bytes: Buffer
  readonly view: DataView
  used: number
}

interface LogRecord extends Omit<AppliedPosition, 'index'> {
  readonly firstIndex: number
  readonly lastIndex: number
  readonly isStandIn: boolean
  readonly data: Uint8Array
}

/** The newest record, if its entries changed nothing. */
interface Tail extends Required<StandIn> {
  readonly view: DataView
  readonly countAt: number
}

const headerBytes = 32
const maxCount = 0xffff
const maxChunkBytes = 256 * 1024
/** These span at least 1 GiB of entries, which is more than the WAL retains. */
const maxMarks = 4096

/**
 * The entries that this member has applied, with the revision that each one reached. Raft's log
 * cannot serve instead: it knows no revisions, and a single member drops entries once applied.
 *
 * The newest entries are copied to memory. Older ones are read from the WAL while it has them, up
 * to a position that is still known. A slow reader therefore never holds anything back.
 * Either way, it gets an entry's stand-in, unless the entry was applied before the last restart.
 */
export class AppliedLog {
  /** The last entry that changed keys, leases, users or roles, or may have. */
  lastChangeIndex = 0
  /** The members, which have been the same since the entry `index`. */
  membership: { readonly index: number; readonly members: readonly SnapshotMember[] } = {
    index: 0,
    members: [],
  }
  /** Pending while {@link membership} lacks an appended change, because a later entry has paused. */
  membershipKnown: Promise<void> = Promise.resolve()
  /** Called when {@link membership} has changed. */
  onMembership: (() => void) | undefined
  /** The size of all appended entries, as if they had no stand-ins. */
  appendedBytes = 0
  /** Whether a segment that ends now would end with a stand-in. */
  endsWithStandIn = false
  readonly standIns = new StandIns()
  readonly #options: AppliedLogOptions
  #evicted = new EvictedStandIns()
  #tail: Tail | undefined
  #chunks: Chunk[] = []
  /** Known positions before the chunks, oldest first. */
  #marks: Mark[] = []
  #heldBytes = 0
  #offset = 0
  #index = 0
  #term = 0
  #revision = 0
  #timeMs = 0
  /** Saves the next read from scanning a WAL segment from its start. */
  #cursor: { readonly index: number; readonly reader: CommittedReader } | undefined

  constructor(options: AppliedLogOptions) {
    this.#options = options
  }

  get last(): AppliedPosition {
    return { index: this.#index, term: this.#term, revision: this.#revision, timeMs: this.#timeMs }
  }

  /** Called at startup, and when a snapshot replaces the state. */
  restart({ index, term, revision, timeMs }: AppliedPosition): void {
    this.#chunks = []
    this.#marks = []
    this.#evicted = new EvictedStandIns()
    this.#tail = undefined
    this.standIns.restart()
    this.#heldBytes = 0
    this.#cursor = undefined
    this.#index = index
    this.#term = term
    this.#revision = revision
    this.#timeMs = timeMs
    this.lastChangeIndex = index
  }

  /** Adds the next entry. `revision` is undefined if it has no command. */
  append(
    term: number,
    original: Uint8Array,
    revision: number | undefined,
    timeMs: number,
    standIn?: StandIn,
  ): void {
    this.appendedBytes += headerBytes + original.length
    const { data = original, asLast } = standIn ?? {}
    this.endsWithStandIn = (asLast ?? data) !== original
    if (asLast !== undefined && this.#extendTail(term, data, asLast)) return
    const chunk = this.#chunkFor(data)
    this.#term = term
    this.#timeMs = timeMs
    if (revision !== undefined && revision > this.#revision) {
      this.#revision = revision
      this.lastChangeIndex = this.#index + 1
    }
    this.#tail = asLast && { data, asLast, view: chunk.view, countAt: chunk.used + 28 }
    this.#addRecord(chunk, data, standIn !== undefined)
  }

  /** Called at startup, and after entries or a snapshot that may have changed the members. */
  setMembers(members: readonly SnapshotMember[]): void {
    this.membership = { index: this.#index, members }
    this.onMembership?.()
  }

  /** Frees the memory of entries before `index`. */
  release(index: number): void {
    while ((this.#chunks[1]?.before.position.index ?? index) < index) this.#dropChunk()
    this.#evicted.release(index)
  }

  /** The size of the entries after `index`, to within a chunk. Infinity if not all are in memory. */
  bytesAfter(index: number): number {
    if (index >= this.#index) return 0
    const chunk = this.#chunks.findLast(({ before }) => before.position.index <= index)
    if (chunk === undefined) return Number.POSITIVE_INFINITY
    return this.#offset - chunk.before.offset - chunk.used
  }

  /** Returns undefined unless the position is in memory. */
  positionAt(index: number): AppliedPosition | undefined {
    if (index >= this.#index) return index === this.#index ? this.last : undefined
    const chunk = this.#chunks.findLast(({ before }) => before.position.index <= index)
    if (chunk === undefined)
      return this.#marks.find(({ position }) => position.index === index)?.position
    const { position } = chunk.before
    return index === position.index
      ? position
      : this.#readMemory(index - 1, 0, this.#chunks.indexOf(chunk)).last
  }

  /**
   * Returns about `maxBytes` of the entries after `index`, which must be before the last one.
   * Returns undefined if they are gone. Calls must not overlap.
   * @throws MetastoreError `log-corrupt`; a system error
   */
  async read(index: number, maxBytes: number): Promise<AppliedEntries | undefined> {
    this.#closeTail()
    const at = this.#chunks.findLastIndex(({ before }) => before.position.index <= index)
    if (at === -1) return this.#readWal(index, maxBytes)
    this.#cursor = undefined
    return this.#readMemory(index, maxBytes, at)
  }

  /**
   * Reads the term of an applied entry from the WAL. Returns undefined if the entry is gone.
   * @throws MetastoreError `log-corrupt`; a system error
   */
  async readTerm(index: number): Promise<number | undefined> {
    const reader = index <= this.#index ? this.#options.readWal(index - 1) : undefined
    for (;;) {
      const read = await reader?.read(index)
      if (read === undefined || read.entries.length > 0) return read?.entries[0]?.term
    }
  }

  #addRecord(chunk: Chunk, data: Uint8Array, isStandIn: boolean): void {
    const { bytes, view, used } = chunk
    view.setFloat64(used, this.#term, true)
    view.setFloat64(used + 8, this.#revision, true)
    view.setFloat64(used + 16, this.#timeMs, true)
    view.setUint32(used + 24, data.length, true)
    view.setUint16(used + 28, 1, true)
    view.setUint8(used + 30, isStandIn ? 1 : 0)
    bytes.set(data, used + headerBytes)
    chunk.used += headerBytes + data.length
    this.#offset += headerBytes + data.length
    this.#index++
  }

  /** Entries that change nothing share a record, so that they push no changes out of memory. */
  #extendTail(term: number, data: Uint8Array, asLast: Uint8Array): boolean {
    const tail = this.#tail
    if (tail === undefined || term !== this.#term) return false
    const count = tail.view.getUint16(tail.countAt, true)
    if (count === maxCount || Buffer.compare(data, tail.data) !== 0) return false
    tail.view.setUint16(tail.countAt, count + 1, true)
    this.#tail = { ...tail, asLast }
    this.#index++
    return true
  }

  /** Gives the last entry its final form for good, so that every read returns the same. */
  #closeTail(): void {
    if (this.#tail === undefined) return
    const { view, countAt, asLast } = this.#tail
    this.#tail = undefined
    view.setUint16(countAt, view.getUint16(countAt, true) - 1, true)
    this.#index--
    this.#addRecord(this.#chunkFor(asLast), asLast, true)
  }

  #readMemory(afterIndex: number, maxBytes: number, firstChunk: number): AppliedEntries {
    const entries: LoggedEntry[] = []
    let size = 0
    let last: LogRecord | undefined
    scan: for (const record of recordsOf(this.#chunks.slice(firstChunk), afterIndex)) {
      const { firstIndex, lastIndex, term, data } = record
      for (let index = Math.max(firstIndex, afterIndex + 1); index <= lastIndex; index++) {
        size += headerBytes + data.length
        if (size > maxBytes && last !== undefined) break scan
        entries.push({ index, term, data })
        last = record
      }
    }
    const { term, revision, timeMs } = last as LogRecord
    return { entries, last: { index: afterIndex + entries.length, term, revision, timeMs } }
  }

  async #readWal(afterIndex: number, maxBytes: number): Promise<AppliedEntries | undefined> {
    const marks = [...this.#marks, this.#chunks[0]?.before ?? this.#end].filter(
      ({ position }) => position.index > afterIndex,
    )
    const [first] = marks
    const last =
      first && marks.findLast(({ offset }) => offset - first.offset <= maxBytes)?.position
    const cursor = this.#cursor
    this.#cursor = undefined
    const reader = cursor?.index === afterIndex ? cursor.reader : this.#options.readWal(afterIndex)
    if (last === undefined || reader === undefined) return undefined
    const entries: LoggedEntry[] = []
    let size = 0
    while (afterIndex + entries.length < last.index) {
      const read = await reader.read(last.index)
      if (read === undefined || size > Math.max(this.#options.maxBytes, maxBytes)) return undefined
      for (const entry of read.entries) {
        // A view would keep the originals around it in memory.
        const data = this.#evicted.get(entry.index) ?? Buffer.from(entry.data)
        entries.push({ ...entry, data })
        size += headerBytes + data.length
      }
    }
    this.#cursor = { index: last.index, reader }
    return { entries, last }
  }

  get #end(): Mark {
    return { position: this.last, offset: this.#offset }
  }

  #chunkFor(data: Uint8Array): Chunk {
    const size = headerBytes + data.length
    const chunk = this.#chunks[this.#chunks.length - 1]
    return chunk && chunk.used + size <= chunk.bytes.length ? chunk : this.#addChunk(size)
  }

  /** Chunks are never reused, because readers hold views of them. */
  #addChunk(leastBytes: number): Chunk {
    const { maxBytes } = this.#options
    const size = Math.max(leastBytes, Math.min(maxChunkBytes, maxBytes >> 2))
    while (this.#chunks.length > 0 && this.#heldBytes + size > maxBytes) {
      for (const record of recordsOf(this.#chunks.slice(0, 1), 0)) {
        if (record.isStandIn) this.#evicted.add(record)
      }
      this.#dropChunk()
    }
    const bytes = Buffer.allocUnsafeSlow(size)
    const chunk = { before: this.#end, bytes, view: new DataView(bytes.buffer), used: 0 }
    this.#chunks.push(chunk)
    this.#heldBytes += size
    return chunk
  }

  #dropChunk(): void {
    const { before, bytes } = this.#chunks.shift() as Chunk
    this.#heldBytes -= bytes.length
    if (this.#marks.push(before) > maxMarks) this.#marks.shift()
  }
}

/** Yields the records that have an entry after `afterIndex`. */
function* recordsOf(chunks: readonly Chunk[], afterIndex: number): Generator<LogRecord> {
  for (const { before, bytes, view, used } of chunks) {
    for (let at = 0, lastIndex = before.position.index; at < used;) {
      const firstIndex = lastIndex + 1
      lastIndex += view.getUint16(at + 28, true)
      const end = at + headerBytes + view.getUint32(at + 24, true)
      if (lastIndex >= firstIndex && lastIndex > afterIndex) {
        yield {
          firstIndex,
          lastIndex,
          term: view.getFloat64(at, true),
          revision: view.getFloat64(at + 8, true),
          timeMs: view.getFloat64(at + 16, true),
          isStandIn: view.getUint8(at + 30) === 1,
          data: bytes.subarray(at + headerBytes, end),
        }
      }
      at = end
    }
  }
}
