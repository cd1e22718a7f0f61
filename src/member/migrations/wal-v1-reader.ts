import { crc32 } from 'node:zlib'
import type { FileSystem } from '../../base/disk/file-system.js'
import { crc32c } from '../../base/encoding/crc32c.js'
import { hasCode } from '../../base/errors/errors.js'
import { classifyDamage, frameBytes, frameHeaderBytes, isZero } from '../../consensus/wal/format.js'
import { corruptAt } from '../../consensus/wal/recovery.js'
import { decodeSegmentHeader, segmentMagic, type WalSegment } from '../../consensus/wal/segment.js'

// WAL format 1 differs from format 2 in its frame checksums only: CRC-32C instead of CRC-32.

const frameMark = Buffer.from('MSWL', 'latin1')
const endMark = 0xe5d1_c0a7
const versionAt = 8
const headerLengthAt = 12
const headerChecksumAt = 16
const headerFieldsAt = 20
const headerBlockBytes = 4096

export interface VersionedSegment extends WalSegment {
  readonly isFormat1: boolean
}

/** Whether a segment has an intact header of format 1. Anything else is left to the current reader. */
export async function isFormat1Segment(fileSystem: FileSystem, path: string): Promise<boolean> {
  return isFormat1Header(await readHeaderBytes(fileSystem, path))
}

/** Reads the header of a segment of format 1 or 2. @throws MetastoreError `log-corrupt` */
export async function readSegment(fileSystem: FileSystem, path: string): Promise<VersionedSegment> {
  const bytes = await readHeaderBytes(fileSystem, path)
  const isFormat1 = isFormat1Header(bytes)
  if (isFormat1) {
    bytes.writeUInt32LE(2, versionAt)
    bytes.writeUInt32LE(headerChecksum(bytes), headerChecksumAt)
  }
  try {
    return { path, header: decodeSegmentHeader(bytes), headerBytes: bytes.length, isFormat1 }
  } catch (error) {
    if (!hasCode(error, 'log-corrupt')) throw error
    throw corruptAt(path, 0, 'segment header checksum mismatch')
  }
}

async function readHeaderBytes(fileSystem: FileSystem, path: string): Promise<Buffer> {
  await using handle = await fileSystem.open(path, 'read')
  const start = await handle.read(headerBlockBytes, 0)
  if (start.length < headerBlockBytes) return start
  const length = start.readUInt32LE(headerLengthAt)
  const isLonger = length > start.length && length <= (await handle.size())
  return isLonger ? await handle.read(length, 0) : start
}

function isFormat1Header(bytes: Buffer): boolean {
  return (
    bytes.length >= headerBlockBytes &&
    bytes.subarray(0, segmentMagic.length).equals(segmentMagic) &&
    bytes.readUInt32LE(versionAt) === 1 &&
    bytes.readUInt32LE(headerChecksumAt) === headerChecksum(bytes)
  )
}

function headerChecksum(bytes: Buffer): number {
  return crc32c(bytes, crc32c(bytes, 0, 0, headerChecksumAt), headerFieldsAt)
}

/**
 * Yields the frame payloads of the format 1 segment in `file`. `end` is the end offset recorded in
 * the next segment's header. The last segment has none and may end in a torn write, which is
 * reported and dropped.
 * @throws MetastoreError `log-corrupt`
 */
export function* readPayloads(
  { path, header, headerBytes }: WalSegment,
  file: Buffer,
  end: number | undefined,
  onTornTail: (offset: number) => void,
): Generator<Buffer> {
  if (file.length !== header.segmentBytes) {
    const reason = `file has ${file.length} bytes, expected ${header.segmentBytes}`
    throw corruptAt(path, Math.min(file.length, header.segmentBytes), reason)
  }
  let position = headerBytes
  while (position < (end ?? file.length)) {
    const payload = payloadAt(file, position, header.salt)
    if (payload === undefined) break
    yield payload
    position += frameBytes(payload.length)
  }
  if (end !== undefined) {
    if (position === end) return
    throw corruptAt(path, position, `invalid frame in data that was synced up to offset ${end}`)
  }
  if (isZero(file.subarray(position))) return
  upgradeFrameHeaders(file, position, header.salt)
  const damage = classifyDamage(file.subarray(position), position, header.salt)
  if (damage.kind === 'corrupt') throw corruptAt(path, position, damage.reason)
  onTornTail(position)
}

function hasFrameHeader(file: Buffer, position: number, salt: number): boolean {
  return (
    position + frameHeaderBytes <= file.length &&
    frameMark.compare(file, position, position + frameMark.length) === 0 &&
    file.readUInt32LE(position + 4) === position &&
    file.readUInt32LE(position + 20) === crc32c(file, salt, position, position + 20)
  )
}

function payloadAt(file: Buffer, position: number, salt: number): Buffer | undefined {
  if (!hasFrameHeader(file, position, salt)) return undefined
  const length = file.readUInt32LE(position + 12)
  const start = position + frameHeaderBytes
  const endMarkAt = position + frameBytes(length) - 4
  if (endMarkAt + 4 > file.length || file.readUInt32LE(endMarkAt) !== endMark) return undefined
  if (crc32c(file, salt, start, endMarkAt) !== file.readUInt32LE(position + 16)) return undefined
  return file.subarray(start, start + length)
}

/**
 * Rewrites intact frame headers after `start` in memory with format 2 checksums, so that
 * `classifyDamage` finds them.
 */
function upgradeFrameHeaders(file: Buffer, start: number, salt: number): void {
  for (let at = file.indexOf(frameMark, start); at !== -1; at = file.indexOf(frameMark, at + 1)) {
    if (!hasFrameHeader(file, at, salt)) continue
    file.writeUInt32LE(crc32(file.subarray(at, at + 20), salt), at + 20)
  }
}
