const polynomial = 0x82f63b78
const stepBytes = 8
/** Slicing-by-8 lookup tables, 256 entries each. */
const tables = buildTables()

/**
 * Computes the CRC-32C (Castagnoli) of `bytes`, continuing from the checksum `seed`. Processes
 * eight bytes per step and does not allocate, because most inputs are a single short row.
 */
export function crc32c(bytes: Uint8Array, seed = 0, start = 0, end = bytes.length): number {
  const all = tables
  let crc = ~seed
  let at = start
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

/** Looks up the low byte of `index` in a table. */
function look(all: Int32Array, table: number, index: number): number {
  return all[(table << 8) | (index & 255)] as number
}

function buildTables(): Int32Array {
  const all = new Int32Array(stepBytes * 256)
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
