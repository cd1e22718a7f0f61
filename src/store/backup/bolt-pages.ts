/**
 * The bbolt page format, version 2. All numbers are little-endian; sizes are in bytes.
 *
 * - Page header: ID (8), flags (2), element count (2), overflow page count (4).
 * - Leaf element: flags (4), key offset from the element (4), key length (4), value length (4). The
 * value follows the key.
 * - Bucket value: root page ID (8), sequence (8). If the ID is 0, the root page follows inline.
 * - Branch element: key offset (4), key length (4), child page ID (8).
 * - Pages 0 and 1 are meta pages (see {@link encodeMetaPages}). The valid one with the higher
 * transaction ID wins.
 */
export const pageBytes = 4096
export const pageHeaderBytes = 16
export const elementBytes = 16
export const bucketHeaderBytes = 16
export const metaBytes = 64

export const branchFlag = 1
export const leafFlag = 2
const metaFlag = 4
export const freelistFlag = 16
export const bucketElementFlag = 1

const magic = 0xed0cdaed
const formatVersion = 2

export interface Layout {
  /** The page that lists the buckets. */
  readonly rootPage: number
  readonly freelistPage: number
  readonly pageCount: number
}

export interface Meta extends Omit<Layout, 'freelistPage'> {
  readonly pageBytes: number
  readonly transaction: bigint
}

export function writePageHeader(
  page: Buffer,
  id: number,
  flags: number,
  count: number,
  overflow = 0,
): void {
  writeUInt64(page, id, 0)
  page.writeUInt16LE(flags, 8)
  page.writeUInt16LE(count, 10)
  page.writeUInt32LE(overflow, 12)
}

export function encodeMetaPages(layout: Layout): Buffer {
  const pages = Buffer.alloc(2 * pageBytes)
  for (const id of [0, 1]) {
    const page = pages.subarray(id * pageBytes, (id + 1) * pageBytes)
    writePageHeader(page, id, metaFlag, 0)
    const meta = page.subarray(pageHeaderBytes, pageHeaderBytes + metaBytes)
    meta.writeUInt32LE(magic, 0)
    meta.writeUInt32LE(formatVersion, 4)
    meta.writeUInt32LE(pageBytes, 8)
    writeUInt64(meta, layout.rootPage, 16)
    writeUInt64(meta, layout.freelistPage, 32)
    writeUInt64(meta, layout.pageCount, 40)
    writeUInt64(meta, id, 48)
    meta.writeBigUInt64LE(checksum(meta), 56)
  }
  return pages
}

/** Decodes the bytes after a meta page's header. Returns undefined if they are invalid. */
export function decodeMeta(meta: Buffer): Meta | undefined {
  if (meta.length < metaBytes || meta.readUInt32LE(0) !== magic) return undefined
  if (meta.readUInt32LE(4) !== formatVersion) return undefined
  if (meta.readBigUInt64LE(56) !== checksum(meta)) return undefined
  return {
    pageBytes: meta.readUInt32LE(8),
    rootPage: readUInt64(meta, 16),
    pageCount: readUInt64(meta, 40),
    transaction: meta.readBigUInt64LE(48),
  }
}

/** `value`: 0 to 2^53 - 1. */
export function writeUInt64(bytes: Buffer, value: number, at: number): void {
  bytes.writeBigUInt64LE(BigInt(value), at)
}

/** Inexact above 2^53, which exceeds any file size. */
export function readUInt64(bytes: Buffer, at: number): number {
  return Number(bytes.readBigUInt64LE(at))
}

/** 64-bit FNV-1a. */
function checksum(meta: Buffer): bigint {
  let hash = 0xcbf29ce484222325n
  for (const byte of meta.subarray(0, metaBytes - 8)) {
    hash = BigInt.asUintN(64, (hash ^ BigInt(byte)) * 0x100000001b3n)
  }
  return hash
}
