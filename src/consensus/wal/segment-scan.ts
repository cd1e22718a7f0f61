import { type FileSystem, readingFile } from '../../base/disk/file-system.js'
import { BufferedFileReader } from './disk-io.js'
import {
  frameBytes,
  frameHeaderBytes,
  frameMarkBytes,
  framePayload,
  parseFrameHeader,
} from './format.js'
import { LogCorruptError, readSegmentHeader } from './recovery.js'
import { headerUnitBytes, type WalSegment } from './segment.js'

/** The salt's position in a segment header. */
const saltPosition = 52

/**
 * Verifies a segment's header and its frames up to `end`. Calls `onRead` with each frame's size,
 * and stops if that resolves with false.
 * @throws LogCorruptError; a system error
 */
export async function verifySegment(
  fileSystem: FileSystem,
  { path, header, headerBytes }: WalSegment,
  end: number,
  onRead: (bytes: number) => Promise<boolean>,
): Promise<void> {
  await readSegmentHeader(fileSystem, path)
  await readingFile(fileSystem, path, async (handle) => {
    const file = new BufferedFileReader(handle, end)
    for (let at = headerBytes; at < end;) {
      const found = parseFrameHeader(await file.read(at, frameHeaderBytes), header.salt)
      const bytes = frameBytes(found?.payloadBytes ?? 0)
      const isValid =
        found?.position === at &&
        framePayload(await file.read(at, bytes), found, header.salt) !== undefined
      if (!isValid) throw new LogCorruptError(path, at, 'invalid frame in synced data')
      at += bytes
      if (!(await onRead(bytes))) return
    }
  })
}

/** Returns the payloads of all intact frames of a damaged segment. */
export function intactFramesIn(file: Buffer): Buffer[] {
  const payloads: Buffer[] = []
  if (file.length < headerUnitBytes) return payloads
  // The frame checksums confirm the salt, even if the header's own checksum fails.
  const salt = file.readUInt32LE(saltPosition)
  for (let at = file.indexOf(frameMarkBytes); at >= 0;) {
    const header = parseFrameHeader(file.subarray(at, at + frameHeaderBytes), salt)
    const end = at + frameBytes(header?.payloadBytes ?? 0)
    const payload =
      header?.position === at ? framePayload(file.subarray(at, end), header, salt) : undefined
    if (payload !== undefined) payloads.push(payload)
    at = file.indexOf(frameMarkBytes, payload === undefined ? at + 1 : end)
  }
  return payloads
}
