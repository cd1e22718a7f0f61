import { HuffmanDecoder, latin1Slice } from './huffman.js'
import {
  DynamicTable,
  defaultTableBytes,
  fieldBytes,
  type HeaderField,
  HpackError,
  staticTable,
} from './tables.js'

/** What a header block contains. */
export interface DecodedBlock {
  /** All fields in their order, or those before the one that exceeded the limit. */
  readonly fields: readonly HeaderField[]
  /** The size of the whole list as RFC 9113, 10.5.1 counts it. */
  readonly listBytes: number
  /** Some fields are left out because the list exceeds `maxListBytes`. The dynamic table has got them all the same. */
  readonly tooLarge: boolean
}

/** The first bits of a field say how it is represented (RFC 7541, section 6). */
const indexedFlag = 0x80
const incrementalFlag = 0x40
const sizeUpdateFlag = 0x20
const indexedMask = 0x7f
const incrementalMask = 0x3f
const sizeUpdateMask = 0x1f
const literalMask = 0x0f

/** Decodes the header blocks of one connection. It has to get all of them, in their order. */
export class HpackDecoder {
  readonly #maxTableBytes: number
  readonly #maxListBytes: number
  readonly #huffman = new HuffmanDecoder()
  readonly #table: DynamicTable

  /**
   * `maxTableBytes`: the SETTINGS_HEADER_TABLE_SIZE that was sent to the peer. The peer assumes 4096 until it has read
   * it, so a smaller value is safe only if the peer reads it before it sends a block.
   * `maxListBytes`: the limit for the decoded fields of a block. It stops blocks of few bytes that decode to many.
   */
  constructor(options: { readonly maxTableBytes: number; readonly maxListBytes: number }) {
    this.#maxTableBytes = options.maxTableBytes
    this.#maxListBytes = options.maxListBytes
    this.#table = new DynamicTable(Math.min(defaultTableBytes, options.maxTableBytes))
  }

  /**
   * Changes with each change of the dynamic table. As long as it stays the same, equal blocks decode to equal fields,
   * and a block that has not changed it does not need to be decoded again.
   */
  get tableVersion(): number {
    return this.#table.version
  }

  /** @throws HpackError when the block is malformed. The decoder cannot be used after that. */
  decode(block: Buffer): DecodedBlock {
    const reader = new BlockReader(block, this.#huffman)
    const fields: HeaderField[] = []
    let listBytes = 0
    while (reader.hasMore() && isSizeUpdate(reader.peek())) this.#readSizeUpdate(reader)
    while (reader.hasMore()) {
      const field = this.#readField(reader)
      listBytes += fieldBytes(field)
      if (listBytes <= this.#maxListBytes) fields.push(field)
    }
    return { fields, listBytes, tooLarge: listBytes > this.#maxListBytes }
  }

  #readSizeUpdate(reader: BlockReader): void {
    const bytes = reader.integer(sizeUpdateMask)
    if (bytes > this.#maxTableBytes) throw new HpackError('table size exceeds the limit')
    this.#table.resize(bytes)
  }

  #readField(reader: BlockReader): HeaderField {
    const first = reader.peek()
    if (first >= indexedFlag) return this.#entry(reader.integer(indexedMask))
    if (first >= incrementalFlag) {
      const field = this.#readLiteral(reader, incrementalMask)
      this.#table.insert(field)
      return field
    }
    if (isSizeUpdate(first)) throw new HpackError('table size update after a field')
    return this.#readLiteral(reader, literalMask)
  }

  #readLiteral(reader: BlockReader, indexMask: number): HeaderField {
    const index = reader.integer(indexMask)
    const name = index === 0 ? reader.string() : this.#entry(index).name
    return { name, value: reader.string() }
  }

  #entry(index: number): HeaderField {
    const entry =
      index <= staticTable.length
        ? staticTable[index - 1]
        : this.#table.at(index - staticTable.length - 1)
    if (entry === undefined) throw new HpackError('invalid table index')
    return entry
  }
}

function isSizeUpdate(first: number): boolean {
  return (first & (indexedFlag | incrementalFlag | sizeUpdateFlag)) === sizeUpdateFlag
}

const maxContinuationBytes = 5
const maxInteger = 0xffff_ffff
const huffmanFlag = 0x80
const lengthMask = 0x7f

/** Reads the integers and strings of a header block, one after another (RFC 7541, section 5). */
export class BlockReader {
  readonly #block: Buffer
  readonly #huffman: HuffmanDecoder
  #position = 0

  constructor(block: Buffer, huffman: HuffmanDecoder) {
    this.#block = block
    this.#huffman = huffman
  }

  hasMore(): boolean {
    return this.#position < this.#block.length
  }

  /** The next byte, without going on. Only if the block {@link hasMore}. */
  peek(): number {
    return this.#block[this.#position] as number
  }

  /** `prefixMask`: the bits of the first byte that belong to the integer. */
  integer(prefixMask: number): number {
    if (!this.hasMore()) throw truncated()
    const prefix = (this.#block[this.#position++] as number) & prefixMask
    return prefix < prefixMask ? prefix : this.#readContinuation(prefix)
  }

  string(): string {
    if (!this.hasMore()) throw truncated()
    const huffman = (this.peek() & huffmanFlag) !== 0
    const length = this.integer(lengthMask)
    const start = this.#position
    const end = start + length
    if (end > this.#block.length) throw truncated()
    this.#position = end
    return huffman
      ? this.#huffman.decode(this.#block, start, end)
      : latin1Slice(this.#block, start, end)
  }

  #readContinuation(prefix: number): number {
    let value = prefix
    let unit = 1
    for (let count = 0; count < maxContinuationBytes; count++) {
      if (!this.hasMore()) throw truncated()
      const byte = this.#block[this.#position++] as number
      value += (byte & 0x7f) * unit
      unit *= 128
      if (byte < 0x80) {
        if (value > maxInteger) throw new HpackError('integer too large')
        return value
      }
    }
    throw new HpackError('integer too long')
  }
}

function truncated(): HpackError {
  return new HpackError('truncated header block')
}
