import { HpackError } from './tables.js'

/** The EOS symbol, which must not appear in a string. A prefix of its code is used as padding. */
export const endOfString = 256

/** The length in bits of each symbol's code (RFC 7541, appendix B). */
export const codeBits = Uint8Array.from([
  13, 23, 28, 28, 28, 28, 28, 28, 28, 24, 30, 28, 28, 30, 28, 28, 28, 28, 28, 28, 28, 28, 30, 28,
  28, 28, 28, 28, 28, 28, 28, 28, 6, 10, 10, 12, 13, 6, 8, 11, 10, 10, 8, 11, 8, 6, 6, 6, 5, 5, 5,
  6, 6, 6, 6, 6, 6, 6, 7, 8, 15, 6, 12, 10, 13, 6, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7,
  7, 7, 7, 7, 7, 7, 8, 7, 8, 13, 19, 13, 14, 6, 15, 5, 6, 5, 6, 5, 6, 6, 6, 5, 7, 7, 6, 6, 6, 5, 6,
  7, 6, 5, 5, 6, 7, 7, 7, 7, 7, 15, 11, 14, 13, 28, 20, 22, 20, 20, 22, 22, 22, 23, 22, 23, 23, 23,
  23, 23, 24, 23, 24, 24, 22, 23, 24, 23, 23, 23, 23, 21, 22, 23, 22, 23, 23, 24, 22, 21, 20, 22,
  22, 23, 23, 21, 23, 22, 22, 24, 21, 22, 23, 23, 21, 21, 22, 21, 23, 22, 23, 23, 20, 22, 22, 22,
  23, 22, 22, 23, 26, 26, 20, 19, 22, 23, 22, 25, 26, 26, 26, 27, 27, 26, 24, 25, 19, 21, 26, 27,
  27, 26, 27, 24, 21, 21, 26, 26, 28, 27, 27, 27, 20, 24, 20, 21, 22, 21, 21, 23, 22, 22, 25, 25,
  24, 24, 26, 23, 26, 27, 26, 26, 27, 27, 27, 27, 27, 28, 27, 27, 27, 27, 27, 26, 30,
])

/**
 * Each symbol's code, right-aligned. HPACK's Huffman code is canonical, so the codes can be derived
 * from their lengths: sorted by length and symbol, each is the previous one plus one.
 */
export const codes = assignCodes()

function assignCodes(): Uint32Array {
  const assigned = new Uint32Array(codeBits.length)
  const symbols = Array.from(codeBits.keys())
  symbols.sort((one, other) => bitsOf(one) - bitsOf(other) || one - other)
  let next = 0
  let bits = 0
  for (const symbol of symbols) {
    next <<= bitsOf(symbol) - bits
    bits = bitsOf(symbol)
    assigned[symbol] = next++
  }
  return assigned
}

function bitsOf(symbol: number): number {
  return codeBits[symbol] as number
}

/** Returns the Huffman-encoded length of `text`. */
export function huffmanBytes(text: string): number {
  let bits = 0
  for (let at = 0; at < text.length; at++) bits += codeBits[text.charCodeAt(at)] as number
  return (bits + 7) >>> 3
}

/**
 * Writes `text` to `out` at `start`, padded with ones to a byte boundary. Returns the end offset.
 */
export function writeHuffman(text: string, out: Buffer, start: number): number {
  let position = start
  let partial = 0
  let freeBits = 8
  for (let at = 0; at < text.length; at++) {
    const symbol = text.charCodeAt(at)
    const code = codes[symbol] as number
    let bits = codeBits[symbol] as number
    while (bits >= freeBits) {
      bits -= freeBits
      out[position++] = (partial << freeBits) | (code >>> bits)
      partial = 0
      freeBits = 8
    }
    partial = (partial << bits) | (code & ((1 << bits) - 1))
    freeBits -= bits
  }
  if (freeBits < 8) out[position++] = (partial << freeBits) | ((1 << freeBits) - 1)
  return position
}

const charBufferBytes = 256
const states = 256
const maxPaddingBits = 7

// Each decoder step consumes four bits. A step packs the next state into its low byte and the
// decoded symbol into the next byte, followed by two flags: symbol present, and EOS.
const symbolShift = 8
const hasSymbolShift = 16
const endOfStringFlag = 1 << 17

const children = buildTree()
const steps = buildSteps()
const mayEnd = findEnds()

/**
 * Decodes strings with a 16 KiB transition table indexed by state and nibble. Codes are at least
 * five bits long, so each step emits at most one symbol.
 */
export class HuffmanDecoder {
  readonly #chars = Buffer.allocUnsafe(charBufferBytes)

  /** @throws HpackError if the padding is invalid or the string contains EOS */
  decode(block: Buffer, start: number, end: number): string {
    const chars = this.#chars
    let text = ''
    let length = 0
    let state = 0
    let allSteps = 0
    for (let at = start; at < end; at++) {
      const byte = block[at] as number
      const high = steps[(state << 4) | (byte >>> 4)] as number
      chars[length] = high >>> symbolShift
      length += (high >>> hasSymbolShift) & 1
      const low = steps[((high & 255) << 4) | (byte & 15)] as number
      chars[length] = low >>> symbolShift
      length += (low >>> hasSymbolShift) & 1
      state = low & 255
      allSteps |= high | low
      if (length > charBufferBytes - 2) {
        text += latin1Slice(chars, 0, length)
        length = 0
      }
    }
    if ((allSteps & endOfStringFlag) !== 0)
      throw new HpackError('end-of-string symbol inside a string')
    if (mayEnd[state] !== 1) throw new HpackError('invalid Huffman padding')
    return text === '' ? latin1Slice(chars, 0, length) : text + latin1Slice(chars, 0, length)
  }
}

/**
 * Builds the code tree. Each state has an entry for bit 0 and bit 1, containing either the next
 * state or, for a leaf, the (negative) complement of its symbol.
 */
function buildTree(): Int16Array {
  const tree = new Int16Array(states * 2)
  let used = 1
  for (let symbol = 0; symbol <= endOfString; symbol++) {
    const code = codes[symbol] as number
    let state = 0
    for (let bit = (codeBits[symbol] as number) - 1; bit > 0; bit--) {
      const edge = state * 2 + ((code >>> bit) & 1)
      if (tree[edge] === 0) tree[edge] = used++
      state = tree[edge] as number
    }
    tree[state * 2 + (code & 1)] = ~symbol
  }
  return tree
}

function buildSteps(): Uint32Array {
  const built = new Uint32Array(states * 16)
  for (let state = 0; state < states; state++) {
    for (let nibble = 0; nibble < 16; nibble++) built[state * 16 + nibble] = stepFrom(state, nibble)
  }
  return built
}

function stepFrom(start: number, nibble: number): number {
  let state = start
  let symbol = 0
  for (let bit = 3; bit >= 0; bit--) {
    const child = children[state * 2 + ((nibble >>> bit) & 1)] as number
    state = Math.max(child, 0)
    if (child === ~endOfString) return endOfStringFlag
    if (child < 0) symbol = (1 << hasSymbolShift) | (~child << symbolShift)
  }
  return symbol | state
}

/** Finds the valid final states: after a symbol, followed by up to seven 1-bits of padding. */
function findEnds(): Uint8Array {
  const ends = new Uint8Array(states)
  let state = 0
  for (let bits = 0; bits <= maxPaddingBits; bits++) {
    ends[state] = 1
    state = children[state * 2 + 1] as number
  }
  return ends
}

/** A Buffer method that Node's type declarations omit. */
interface Latin1Buffer {
  latin1Slice(start: number, end: number): string
}

/** Equivalent to `toString('latin1')`, but skips the encoding lookup. */
export function latin1Slice(bytes: Buffer, start: number, end: number): string {
  return (bytes as unknown as Latin1Buffer).latin1Slice(start, end)
}
