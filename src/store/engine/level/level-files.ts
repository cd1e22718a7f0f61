/**
 * Parsers for LevelDB's file formats. They verify no checksums, and throw a RangeError on malformed input.
 */

export class Cursor {
  offset: number
  readonly bytes: Buffer

  constructor(bytes: Buffer, offset = 0) {
    this.bytes = bytes
    this.offset = offset
  }

  get isAtEnd(): boolean {
    return this.offset >= this.bytes.length
  }

  byte(): number {
    const byte = this.bytes[this.offset++]
    if (byte === undefined) throw new RangeError('unexpected end of data')
    return byte
  }

  varint(): number {
    let value = 0
    for (let scale = 1; scale < 2 ** 64; scale *= 128) {
      const byte = this.byte()
      value += (byte & 127) * scale
      if (byte < 128) return value
    }
    throw new RangeError('varint is too long')
  }

  /** Without `length`, a varint length comes first. */
  slice(length = this.varint()): Buffer {
    const start = this.offset
    this.offset += length
    if (this.offset > this.bytes.length) throw new RangeError('unexpected end of data')
    return this.bytes.subarray(start, this.offset)
  }
}

const logBlockBytes = 32 * 1024
const fragmentHeaderBytes = 7
const fragmentType = { full: 1, first: 2, middle: 3, last: 4 } as const

/** The complete records of a log or manifest. A record is split into fragments at block boundaries. */
export function* logRecords(file: Buffer): Generator<Buffer, void> {
  let fragments: Buffer[] = []
  for (let block = 0; block < file.length; block += logBlockBytes) {
    const blockEnd = Math.min(block + logBlockBytes, file.length)
    for (let at = block; at + fragmentHeaderBytes <= blockEnd;) {
      const type = file[at + 6]
      const start = at + fragmentHeaderBytes
      at = start + file.readUInt16LE(at + 4)
      if (at > blockEnd) break
      const fragment = file.subarray(start, at)
      if (type === fragmentType.full) yield fragment
      else if (type === fragmentType.first) fragments = [fragment]
      else if (type === fragmentType.middle) fragments.push(fragment)
      else if (type === fragmentType.last) yield Buffer.concat([...fragments.splice(0), fragment])
    }
  }
}

/** Keys in tables end with eight bytes: the type (0 for a deletion) and the sequence number. */
export const keyTrailerBytes = 8

export function userKeyOf(internalKey: Buffer): Buffer {
  return internalKey.subarray(0, -keyTrailerBytes)
}

export interface TableRange {
  readonly smallest: Buffer
  readonly largest: Buffer
}

const editTag = { comparator: 1, compactPointer: 5, deletedTable: 6, newTable: 7 } as const

/** The key ranges of the live tables, by file number. */
export function liveTables(manifest: Buffer): Map<number, TableRange> {
  const tables = new Map<number, TableRange>()
  for (const record of logRecords(manifest)) {
    const edit = new Cursor(record)
    while (!edit.isAtEnd) {
      const tag = edit.varint()
      // Every field begins with a number: a length, a level or a counter.
      const first = edit.varint()
      if (tag === editTag.comparator) edit.slice(first)
      else if (tag === editTag.compactPointer) edit.slice()
      else if (tag === editTag.deletedTable) tables.delete(edit.varint())
      else if (tag === editTag.newTable) {
        const number = edit.varint()
        edit.varint() // The file size.
        tables.set(number, { smallest: userKeyOf(edit.slice()), largest: userKeyOf(edit.slice()) })
      }
    }
  }
  return tables
}

export interface BlockEntry {
  readonly key: Buffer
  readonly value: Buffer
}

/** The first entry of a table block whose user key is `key` or greater. */
export function seekInBlock(block: Buffer, key: Buffer): BlockEntry | undefined {
  const restarts = block.readUInt32LE(block.length - 4)
  const entries = new Cursor(block.subarray(0, Math.max(0, block.length - 4 - 4 * restarts)))
  let entryKey = Buffer.alloc(0)
  while (!entries.isAtEnd) {
    const sharedBytes = entries.varint()
    const ownBytes = entries.varint()
    const valueBytes = entries.varint()
    entryKey = Buffer.concat([entryKey.subarray(0, sharedBytes), entries.slice(ownBytes)])
    const value = entries.slice(valueBytes)
    if (userKeyOf(entryKey).compare(key) >= 0) return { key: entryKey, value }
  }
  return undefined
}

/** No Snappy element expands by more than this. */
const maxExpansion = 32

export function decompressSnappy(compressed: Buffer): Buffer {
  const input = new Cursor(compressed)
  const size = input.varint()
  if (size > maxExpansion * compressed.length) throw new RangeError('invalid block size')
  const output = Buffer.alloc(size)
  const integer = (bytes: number): number => input.slice(bytes).readUIntLE(0, bytes)
  for (let at = 0; !input.isAtEnd;) {
    const tag = input.byte()
    const kind = tag & 3
    const upper = tag >> 2
    if (kind === 0) {
      at += input.slice(1 + (upper < 60 ? upper : integer(upper - 59))).copy(output, at)
      continue
    }
    const end = at + (kind === 1 ? 4 + (upper & 7) : 1 + upper)
    const distance = kind === 1 ? (tag >> 5) * 256 + input.byte() : integer(kind === 2 ? 2 : 4)
    for (; at < end; at++) output.writeUInt8(output.readUInt8(at - distance), at)
  }
  return output
}
