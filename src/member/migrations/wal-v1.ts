import { basename, join } from 'node:path'
import { type FileHandle, type FileSystem, readWholeFile } from '../../base/disk/file-system.js'
import { proposalIdBytes } from '../../consensus/driver/index.js'
import type { Entry } from '../../consensus/raft/index.js'
import {
  ByteReader,
  ByteWriter,
  beginFrame,
  endFrame,
  frameBytes,
  parseFrameHeader,
  readRecords,
  writeConfiguration,
  writeEntry,
  writeHardState,
  writeSnapshot,
} from '../../consensus/wal/format.js'
import { corruptAt } from '../../consensus/wal/recovery.js'
import {
  encodeSegmentHeader,
  segmentSequence,
  type WalSegment,
} from '../../consensus/wal/segment.js'
import { Command, CommandHeader } from '../../wire/index.js'
import type { MigrationContext, StagedFile } from './context.js'
import { readPayloads, readSegment, type VersionedSegment } from './wal-v1-reader.js'

const blockBytes = 4096
const writeBytes = 1024 * 1024

/** The segment files of a log, oldest first. */
export async function segmentPaths(fileSystem: FileSystem, folder: string): Promise<string[]> {
  const names = await fileSystem.list(folder)
  return names
    .filter((name) => segmentSequence(name) !== undefined)
    .map((name) => join(folder, name))
}

/**
 * Converts the segments of WAL format 1 frame by frame, with one segment in memory at a time. The result is oldest first,
 * and must be installed in that order: a segment's end is recorded in the header of the next one.
 * @throws MetastoreError `log-corrupt`
 */
export async function stageLog(
  paths: readonly string[],
  context: MigrationContext,
): Promise<StagedFile[]> {
  const { fileSystem } = context
  const segments: VersionedSegment[] = []
  for (const path of paths) {
    const segment = await readSegment(fileSystem, path)
    const expected = (segments.at(-1)?.header.sequence ?? segment.header.sequence - 1) + 1
    if (segment.header.sequence !== expected) {
      throw corruptAt(path, 0, `segment ${expected} is missing`)
    }
    segments.push(segment)
  }
  const files: StagedFile[] = []
  let previousEnd = 0
  for (const [at, segment] of segments.entries()) {
    if (!segment.isFormat1) {
      previousEnd = endOfFrames(segment, await readWholeFile(fileSystem, segment.path))
      continue
    }
    const staged = join(context.stagingFolder, basename(segment.path))
    const output = await fileSystem.open(staged, 'create')
    try {
      const end = segments[at + 1]?.header.previousEnd
      previousEnd = await convertSegment({ segment, end, previousEnd, output }, context)
    } finally {
      await output.close()
    }
    files.push({ staged, target: segment.path })
  }
  return files
}

interface SegmentConversion {
  readonly segment: WalSegment
  /** End offset of the old frames. Undefined for the last segment. */
  readonly end: number | undefined
  /** End offset of the previous segment's converted frames. */
  readonly previousEnd: number
  readonly output: FileHandle
}

/** Returns the end offset of the converted frames. */
async function convertSegment(
  { segment, end, previousEnd, output }: SegmentConversion,
  { fileSystem, logger, advance }: MigrationContext,
): Promise<number> {
  const { path, header } = segment
  const payloads = readPayloads(segment, await readWholeFile(fileSystem, path), end, (offset) => {
    logger.warn('dropping a torn write at the end of the log', { file: path, offset })
  })
  const frame = new ByteWriter()
  const pending = new ByteWriter()
  let written = segment.headerBytes
  const flush = async (): Promise<void> => {
    await output.write(pending.view(), written)
    written += pending.length
    pending.reset()
  }
  for (const payload of payloads) {
    advance(payload.length)
    const position = written + pending.length
    beginFrame(frame)
    convertRecords(payload, frame)
    endFrame(frame, header.salt, position, position)
    pending.bytes(frame.view())
    if (pending.length >= writeBytes) await flush()
  }
  const framesEnd = written + pending.length
  const usedBytes = Math.ceil(framesEnd / blockBytes) * blockBytes
  // Only the last segment is appended to, so only it keeps its free space.
  const segmentBytes = end === undefined ? Math.max(usedBytes, header.segmentBytes) : usedBytes
  do {
    pending.zeros(Math.min(writeBytes, segmentBytes - written - pending.length))
    await flush()
  } while (written < segmentBytes)
  await output.write(encodeSegmentHeader({ ...header, segmentBytes, previousEnd }), 0)
  await output.sync()
  return framesEnd
}

function convertRecords(payload: Buffer, frame: ByteWriter): void {
  readRecords(new ByteReader(payload), {
    entry: (entry) => writeEntry(frame, convertEntry(entry)),
    hardState: (hardState) => writeHardState(frame, hardState),
    snapshot: (snapshot) => writeSnapshot(frame, snapshot),
    configuration: (configuration) => writeConfiguration(frame, configuration),
  })
}

/**
 * No key prefix was reserved when these entries were written, and some members may have applied them already. The
 * result depends on the entry alone, so the logs of all members still match.
 */
function convertEntry(entry: Entry): Entry {
  if (entry.kind !== 'normal' || entry.data.length <= proposalIdBytes) return entry
  const data = Buffer.from(entry.data.buffer, entry.data.byteOffset, entry.data.length)
  const command = Command.decode(data.subarray(proposalIdBytes))
  if ((command.put ?? command.deleteRange ?? command.txn) === undefined) return entry
  const header = CommandHeader.create({ ...command.header, mayUseReservedPrefix: true })
  const converted = Command.encode({ ...command, header })
  return { ...entry, data: Buffer.concat([data.subarray(0, proposalIdBytes), converted]) }
}

/** Finds the end offset in a segment already installed by an interrupted migration. */
function endOfFrames({ header, headerBytes }: WalSegment, file: Buffer): number {
  for (let position = headerBytes; ;) {
    const frame = parseFrameHeader(file.subarray(position), header.salt)
    if (frame === undefined) return position
    position += frameBytes(frame.payloadBytes)
  }
}
