import type { FileHandle } from '../../base/disk/file-system.js'
import { crc32c } from '../../base/encoding/crc32c.js'
import { knownFormats } from '../../base/formats.js'
import { segmentMagic } from '../wal/segment.js'
import { frameHeaderBytes, snapshotMagic } from './snapshots/snapshot-store.js'

/**
 * Reads version information from WAL segments and snapshot files, whichever release wrote them. Every format keeps the
 * magic number and the version after it in place; nothing else is assumed of a newer one.
 */

const headerReadBytes = 4096

/** Returns undefined if the file is not a WAL segment. */
export async function peekSegmentFormat(file: FileHandle): Promise<number | undefined> {
  const header = await file.read(headerReadBytes, 0)
  if (header.length < 20 || !header.subarray(0, 8).equals(segmentMagic)) return undefined
  return formatAt(header, 8, knownFormats('wal'), () => {
    return crc32c(header, crc32c(header, 0, 0, 16), 20) === header.readUInt32LE(16)
  })
}

/** Returns undefined if the file is not a snapshot. */
export async function peekSnapshotFormat(file: FileHandle): Promise<number | undefined> {
  const start = await file.read(headerReadBytes, 0)
  if (start.length < 20 || !start.subarray(8, 16).equals(snapshotMagic)) return undefined
  const frame = start.subarray(0, frameHeaderBytes + start.readUInt32LE(0))
  return formatAt(start, 16, knownFormats('snapshot'), () => isIntact(frame, 0))
}

/**
 * An unknown version counts as damage only if the checksum matches with a known version in its place. A mismatch alone
 * proves nothing, because a newer format may compute its checksum differently. Overwrites the version in `header`.
 */
function formatAt(
  header: Buffer,
  offset: number,
  known: readonly number[],
  checksumMatches: () => boolean,
): number {
  const found = header.readUInt32LE(offset)
  if (known.includes(found)) return found
  const original = known.find((version) => {
    header.writeUInt32LE(version, offset)
    return checksumMatches()
  })
  return original ?? found
}

/**
 * Yields the chunks of a current-format snapshot in reverse order. Stops at the first corrupt
 * chunk.
 */
export async function* snapshotChunksFromEnd(file: FileHandle): AsyncGenerator<Buffer, void> {
  const size = await file.size()
  const frames: { readonly at: number; readonly bytes: number; readonly seed: number }[] = []
  for (let at = 0, seed = 0; at + frameHeaderBytes <= size;) {
    const header = await file.read(frameHeaderBytes, at)
    const bytes = frameHeaderBytes + header.readUInt32LE(0)
    if (bytes === frameHeaderBytes || at + bytes > size) break
    frames.push({ at, bytes, seed })
    seed = header.readUInt32LE(4)
    at += bytes
  }
  for (const { at, bytes, seed } of frames.slice(1).reverse()) {
    const frame = await file.read(bytes, at)
    if (!isIntact(frame, seed)) return
    yield frame.subarray(frameHeaderBytes)
  }
}

function isIntact(frame: Buffer, seed: number): boolean {
  return crc32c(frame, crc32c(frame, seed, 0, 4), frameHeaderBytes) === frame.readUInt32LE(4)
}
