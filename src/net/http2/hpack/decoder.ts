import { HuffmanDecoder, latin1Slice } from './huffman.js'
import {
  DynamicTable,
  defaultTableBytes,
  fieldBytes,
  type HeaderField,
  HpackError,
  staticTable,
} from './tables.js'

export interface DecodedBlock {
  /** The fields in order, up to the size limit. */
  readonly fields: readonly HeaderField[]
  /** Size of the full header list, as defined in RFC 9113, 10.5.1. */
  readonly listBytes: number
  /** Whether fields were dropped because of `maxListBytes`. They still update the dynamic table. */
  readonly tooLarge: boolean
}

/** The leading bits of a field select its representation (RFC 7541, section 6). */
const indexedFlag = 0x80
const incrementalFlag = 0x40
const sizeUpdateFlag = 0x20
const indexedMask = 0x7f
const incrementalMask = 0x3f
const sizeUpdateMask = 0x1f
const literalMask = 0x0f

/** Decodes a connection's header blocks. It must receive every block, in order. */
export class HpackDecoder {
  readonly #maxTableBytes: number
  readonly #maxListBytes: number
  readonly #huffman = new HuffmanDecoder()
  readonly #table: DynamicTable

  /**
   * `maxTableBytes` is the SETTINGS_HEADER_TABLE_SIZE sent to the peer. The peer assumes 4096 until
   * it reads the setting, so a smaller value is safe only if it does so before sending a block.
   * `maxListBytes` limits the decoded size of a block, which guards against compression bombs.
   */
  constructor(options: { readonly maxTableBytes: number; readonly maxListBytes: number }) {
    this.#maxTableBytes = options.maxTableBytes
    this.#maxListBytes = options.maxListBytes
    this.#table = new DynamicTable(Math.min(defaultTableBytes, options.maxTableBytes))
  }

  /**
   * Changes whenever the dynamic table does. While it is unchanged, identical blocks decode to
   * identical fields, so results can be cached.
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

/** Reads HPACK integers and strings (RFC 7541, section 5). */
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

  /** Returns the next byte without consuming it. Requires {@link hasMore}. */
  peek(): number {
    return this.#block[this.#position] as number
  }

  /** `prefixMask` selects the integer's bits in the first byte. */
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
