const polynomial = 0x82f63b78
const stepBytes = 8
const longStepBytes = 16
/** From this length, reading whole words saves more than a DataView costs to create. */
const longInputBytes = 512
/** Slicing-by-16 lookup tables, 256 entries each. Slicing-by-8 uses the first half. */
const tables = buildTables()

/**
 * Computes the CRC-32C (Castagnoli) of `bytes`, continuing from the checksum `seed`. Does not
 * allocate for short inputs, because most are a single short row.
 */
export function crc32c(bytes: Uint8Array, seed = 0, start = 0, end = bytes.length): number {
  const all = tables
  let crc = ~seed
  let at = start
  if (end - start >= longInputBytes) {
    at = end - ((end - start) % longStepBytes)
    crc = updateByWords(crc, new DataView(bytes.buffer, bytes.byteOffset, at), start, at)
  }
  for (; at + stepBytes <= end; at += stepBytes) {
    crc =
      look(all, 7, (bytes[at] as number) ^ crc) ^
      look(all, 6, (bytes[at + 1] as number) ^ (crc >>> 8)) ^
      look(all, 5, (bytes[at + 2] as number) ^ (crc >>> 16)) ^
      look(all, 4, (bytes[at + 3] as number) ^ (crc >>> 24)) ^
      look(all, 3, bytes[at + 4] as number) ^
      look(all, 2, bytes[at + 5] as number) ^
      look(all, 1, bytes[at + 6] as number) ^
      look(all, 0, bytes[at + 7] as number)
  }
  for (; at < end; at++) crc = look(all, 0, (bytes[at] as number) ^ crc) ^ (crc >>> 8)
  return ~crc >>> 0
}

/** Like {@link crc32c}, and faster for short inputs if the caller reuses its view. */
export function crc32cOfView(view: DataView, start: number, end: number): number {
  let at = end - ((end - start) % longStepBytes)
  let crc = updateByWords(~0, view, start, at)
  for (; at < end; at++) crc = look(tables, 0, view.getUint8(at) ^ crc) ^ (crc >>> 8)
  return ~crc >>> 0
}

/** The length of the input must be a multiple of {@link longStepBytes}. */
function updateByWords(initial: number, words: DataView, start: number, end: number): number {
  const all = tables
  let crc = initial
  for (let at = start; at < end; at += longStepBytes) {
    // The first word comes last, because only it has to wait for the previous step.
    crc =
      lookWord(all, 0, words.getInt32(at + 12, true)) ^
      lookWord(all, 1024, words.getInt32(at + 8, true)) ^
      lookWord(all, 2048, words.getInt32(at + 4, true)) ^
      lookWord(all, 3072, words.getInt32(at, true) ^ crc)
  }
  return crc
}

/** Looks up a word in the four tables from `offset`. V8 would not inline 16 calls of {@link look}. */
function lookWord(all: Int32Array, offset: number, word: number): number {
  return (
    (all[offset + (word >>> 24)] as number) ^
    (all[offset + 256 + ((word >>> 16) & 255)] as number) ^
    (all[offset + 512 + ((word >>> 8) & 255)] as number) ^
    (all[offset + 768 + (word & 255)] as number)
  )
}

/** Looks up the low byte of `index` in a table. */
function look(all: Int32Array, table: number, index: number): number {
  return all[(table << 8) | (index & 255)] as number
}

function buildTables(): Int32Array {
  const all = new Int32Array(longStepBytes * 256)
  for (let index = 0; index < 256; index++) {
    let crc = index
    for (let bit = 0; bit < 8; bit++) crc = crc & 1 ? (crc >>> 1) ^ polynomial : crc >>> 1
    all[index] = crc
  }
  for (let index = 256; index < all.length; index++) {
    const crc = all[index - 256] as number
    all[index] = (crc >>> 8) ^ look(all, 0, crc)
  }
  return all
}
