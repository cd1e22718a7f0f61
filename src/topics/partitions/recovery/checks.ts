import type { FileSystem } from '../../../base/disk/file-system.js'
import { LogCorruptError } from '../../../consensus/wal/recovery.js'
import { verifySegment } from '../../../consensus/wal/segment-scan.js'
import type { SharedLog } from '../../../consensus/wal/shared-log.js'
import { DamageError, type ReplicaDamage, unreadableReason } from '../damage.js'
import { RecordFiles } from '../records/record-files.js'
import { Records } from '../records/records.js'
import { type Pace, scrubFileBytes, scrubStepBytes } from './scrub.js'

/** Checks, without reading them all, that the files have the records of a checkpoint's `state`. */
export async function findMissingRecords(
  fileSystem: FileSystem,
  folder: string,
  state: Buffer,
): Promise<ReplicaDamage | undefined> {
  const files = new RecordFiles(fileSystem, folder)
  try {
    await files.requireFrom(new Records(files, state).firstOffset)
    return undefined
  } catch (error) {
    if (error instanceof DamageError) return error.damage
    throw error
  }
}

/**
 * Reads all checkpointed records. `currentState` returns the state of the latest checkpoint, or
 * undefined once the replica has been removed or replaced.
 */
export async function scrubRecords(
  fileSystem: FileSystem,
  folder: string,
  currentState: () => Buffer | undefined,
  pace: Pace,
): Promise<ReplicaDamage | undefined> {
  const recordsOf = (state: Buffer | undefined) => {
    return new Records(new RecordFiles(fileSystem, folder), state)
  }
  const records = recordsOf(currentState())
  const { firstOffset, endOffset } = records
  try {
    for await (const batches of records.batches(firstOffset, endOffset, scrubStepBytes)) {
      const bytes = batches.reduce((sum, { length }) => sum + length, 0)
      if (!(await pace(Math.max(bytes, scrubFileBytes))) || currentState() === undefined) break
    }
    return undefined
  } catch (error) {
    const state = currentState()
    if (!(error instanceof DamageError) || state === undefined) throw error
    // Retention may have deleted the file since the scrub began.
    return error.offset < recordsOf(state).firstOffset ? undefined : error.damage
  }
}

/** Reads the whole log, and returns the first damage in it. */
export async function scrubLog(
  fileSystem: FileSystem,
  log: SharedLog,
  pace: Pace,
): Promise<ReplicaDamage | undefined> {
  for (const { segment, end } of log.segments) {
    try {
      await verifySegment(fileSystem, segment, end, pace)
      if (!(await pace(scrubFileBytes))) return undefined
    } catch (error) {
      const isReclaimed = segment.header.sequence < log.firstNeeded
      if (isReclaimed) continue
      if (error instanceof LogCorruptError) return { file: error.file, reason: error.reason }
      const reason = unreadableReason(error)
      if (reason === undefined) throw error
      return { file: segment.path, reason }
    }
  }
  return undefined
}
