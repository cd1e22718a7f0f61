import { huffmanBytes, writeHuffman } from './huffman.js'
import { defaultTableBytes, EncoderTable, type HeaderField, HpackError } from './tables.js'

export interface OutgoingField extends HeaderField {
  /**
   * Whether to add the field to the dynamic table (RFC 7541, 6.2).
   * - `incremental` (default): add it if it fits.
   * - `none`: for values that do not repeat.
   * - `never`: intermediaries must not index it either. For secrets, which block sizes could leak.
   */
  readonly indexing?: 'incremental' | 'none' | 'never'
}

const indexedFlag = 0x80
const indexedMask = 0x7f
const incrementalFlag = 0x40
const incrementalMask = 0x3f
const sizeUpdateFlag = 0x20
const sizeUpdateMask = 0x1f
const neverIndexedFlag = 0x10
const literalMask = 0x0f

const maxSizeUpdates = 2
const maxIntegersPerField = 3
const hasWideCharacter = /[\u0100-\uffff]/

/** Encodes a connection's header blocks. They must be sent in encoding order. */
export class HpackEncoder {
  readonly #maxTableBytes: number
  readonly #table: EncoderTable
  /** The table size last announced to the peer's decoder. */
  #announcedBytes = defaultTableBytes
  /** The peer's smallest SETTINGS_HEADER_TABLE_SIZE since the last block. */
  #minPeerBytes = defaultTableBytes
  #tableVersion = 0

  /**
   * `maxTableBytes` caps the dynamic table regardless of the peer's setting. With 0, identical
   * fields encode identically on all connections, apart from size updates forced by the peer.
   */
  constructor(options: { readonly maxTableBytes: number }) {
    this.#maxTableBytes = options.maxTableBytes
    this.#table = new EncoderTable(Math.min(defaultTableBytes, options.maxTableBytes))
  }

  /**
   * Changes whenever the dynamic table does. While it is unchanged, identical fields encode
   * identically.
   */
  get tableVersion(): number {
    return this.#tableVersion
  }

  /**
   * Applies the peer's SETTINGS_HEADER_TABLE_SIZE. If the table changes, the next block starts with
   * size updates (RFC 7541, 4.2).
   */
  setPeerTableBytes(bytes: number): void {
    this.#minPeerBytes = Math.min(this.#minPeerBytes, bytes)
    this.#tableVersion++
    this.#table.resize(Math.min(bytes, this.#maxTableBytes))
  }

  /**
   * Encodes a header block, which the caller must then send.
   * @throws HpackError if a name or value has a character above 255. The dynamic table is left
   * unchanged.
   */
  encode(fields: readonly OutgoingField[]): Buffer {
    const writer = new BlockWriter(maxBlockBytes(fields))
    this.#writeSizeUpdates(writer)
    for (const field of fields) this.#writeField(writer, field)
    return writer.finish()
  }

  #writeSizeUpdates(writer: BlockWriter): void {
    const bytes = this.#table.maxBytes
    const minBytes = Math.min(this.#minPeerBytes, this.#maxTableBytes)
    const peerShrankTable = this.#minPeerBytes < this.#announcedBytes
    const tableChanged = this.#maxTableBytes > 0 && bytes !== this.#announcedBytes
    if (!peerShrankTable && !tableChanged) return
    this.#tableVersion++
    if (minBytes < bytes && peerShrankTable)
      writer.integer(sizeUpdateFlag, sizeUpdateMask, minBytes)
    writer.integer(sizeUpdateFlag, sizeUpdateMask, bytes)
    this.#announcedBytes = bytes
    this.#minPeerBytes = bytes
  }

  #writeField(writer: BlockWriter, field: OutgoingField): void {
    const { name, value, indexing = 'incremental' } = field
    const index = indexing === 'never' ? 0 : this.#table.indexOf(field)
    if (index !== 0) {
      writer.integer(indexedFlag, indexedMask, index)
      return
    }
    const isIndexed = indexing === 'incremental' && this.#table.fits(field)
    const nameIndex = this.#table.indexOfName(name)
    if (isIndexed) writer.integer(incrementalFlag, incrementalMask, nameIndex)
    else writer.integer(indexing === 'never' ? neverIndexedFlag : 0, literalMask, nameIndex)
    if (nameIndex === 0) writer.string(name)
    writer.string(value)
    if (!isIndexed) return
    this.#tableVersion++
    this.#table.insert(field)
  }
}

/** An upper bound for the length of a block. */
function maxBlockBytes(fields: readonly OutgoingField[]): number {
  let bytes = maxSizeUpdates * maxIntegerBytes
  for (const { name, value } of fields) {
    if (hasWideCharacter.test(name) || hasWideCharacter.test(value)) {
      throw new HpackError('header field contains a non-Latin-1 character')
    }
    bytes += name.length + value.length + maxIntegersPerField * maxIntegerBytes
  }
  return bytes
}

/** Maximum encoded size of a 32-bit integer. */
const maxIntegerBytes = 6

const huffmanFlag = 0x80
const lengthMask = 0x7f
/** For shorter strings, a loop is faster than `Buffer.write`. */
const longTextBytes = 32

/** Writes HPACK integers and strings (RFC 7541, section 5). */
export class BlockWriter {
  readonly #out: Buffer
  #position = 0

  /** `maxBytes` is an upper bound on the block size. */
  constructor(maxBytes: number) {
    this.#out = Buffer.allocUnsafe(maxBytes)
  }

  /**
   * `flags` fills the high bits of the first byte, and `prefixMask` selects the integer's bits in
   * it.
   */
  integer(flags: number, prefixMask: number, value: number): void {
    if (value < prefixMask) {
      this.#out[this.#position++] = flags | value
      return
    }
    this.#out[this.#position++] = flags | prefixMask
    let rest = value - prefixMask
    for (; rest >= 128; rest = Math.floor(rest / 128)) {
      this.#out[this.#position++] = 0x80 | (rest % 128)
    }
    this.#out[this.#position++] = rest
  }

  /** Uses Huffman coding if that is shorter. */
  string(text: string): void {
    const encodedBytes = huffmanBytes(text)
    if (encodedBytes < text.length) {
      this.integer(huffmanFlag, lengthMask, encodedBytes)
      this.#position = writeHuffman(text, this.#out, this.#position)
    } else {
      this.integer(0, lengthMask, text.length)
      this.#writeLatin1(text)
    }
  }

  finish(): Buffer {
    return this.#out.subarray(0, this.#position)
  }

  #writeLatin1(text: string): void {
    if (text.length >= longTextBytes) {
      this.#position += this.#out.write(text, this.#position, 'latin1')
    } else {
      for (let at = 0; at < text.length; at++) this.#out[this.#position++] = text.charCodeAt(at)
    }
  }
}
