import { MetastoreError } from '../../base/errors/errors.js'
import type { KeyValueState } from '../../store/mvcc/index.js'
import { specOf } from '../../store/mvcc/index.js'
import type { Command } from '../../wire/index.js'
import type { ArchiveSegment } from '../format/index.js'
import { commandOf, type Replayer } from './replayer.js'

/** Entries that wait for a later one are kept up to this size. Beyond it, they are read again. */
const maxHeldBytes = 16 * 1024 * 1024
/** An estimate of the memory that an entry takes beyond its data. */
const entryBytes = 200

/**
 * Replays up to the last revision at or before a time.
 *
 * Writes have a time, and so do stamped lease grants and changes to users and roles. Any other entry
 * is applied only if a command from before the time follows it. Times in the log are not quite
 * ordered, so a later command may be in between. It ends the replay if it creates a revision.
 *
 * @param read returns all segments after the base, each time it is called
 * @param trustsStepBack whether the time is in the archive only if a step back of the clock was right
 * @throws MetastoreError `time-not-recorded` if the time cannot be resolved
 */
export async function replayToTime(
  replayer: Replayer,
  read: () => AsyncIterable<ArchiveSegment>,
  timeMs: number,
  trustsStepBack: boolean,
): Promise<void> {
  const isBeyond = ({ stamp }: Command) => (stamp?.timeMs ?? 0) > timeMs
  let held: ArchiveSegment[] = []
  let heldBytes = 0
  for await (const segment of read()) {
    const { lastIndex, glitchIndex } = scan(segment, timeMs, trustsStepBack)
    if (heldBytes <= maxHeldBytes) held.push(segment)
    if (lastIndex === 0) {
      for (const { data } of segment.entries) heldBytes += entryBytes + data.length
      continue
    }
    for await (const each of heldBytes <= maxHeldBytes ? held : read()) {
      // The times before a glitch were wrong, so they cannot end the replay.
      await replayer.apply(each, { lastIndex: glitchIndex })
      if (!(await replayer.apply(each, { lastIndex, isBeyond }))) break
      if (each.last.index >= lastIndex) break
    }
    if (replayer.state.appliedIndex < lastIndex) break
    held = [segment]
    heldBytes = 0
  }
  requireResolved(replayer.state, timeMs)
}

/** Finds the last command, and the last report of a clock glitch, at or before the time. */
function scan(
  { entries }: ArchiveSegment,
  timeMs: number,
  trustsStepBack: boolean,
): { lastIndex: number; glitchIndex: number } {
  let lastIndex = 0
  let glitchIndex = 0
  for (const entry of entries) {
    const command = commandOf(entry)
    if (command === undefined) continue
    const { timeMs: stampMs = 0, glitch } = command.stamp ?? {}
    if (stampMs === 0 && specOf(command).revision === undefined) continue
    const isUndone = trustsStepBack && glitch?.replacesPrevious
    if (
      glitch &&
      (isUndone || glitch.afterMs <= timeMs) &&
      timeMs < Math.max(stampMs, glitch.untilMs)
    ) {
      throw uncertainError(timeMs, glitch.firstRevision - 1)
    }
    if (stampMs > timeMs) continue
    lastIndex = entry.index
    if (glitch) glitchIndex = entry.index
  }
  return { lastIndex, glitchIndex }
}

function requireResolved(state: KeyValueState, timeMs: number): void {
  const found = state.revisionTimes.revisionAt(timeMs)
  if (typeof found === 'object') throw uncertainError(timeMs, found.before)
  if (found === state.revision) return
  const message = `no revision is known for ${new Date(timeMs).toISOString()}, because times were not recorded then; use a revision instead`
  throw new MetastoreError('time-not-recorded', message)
}

function uncertainError(timeMs: number, before: number): MetastoreError {
  const message = `cannot resolve ${new Date(timeMs).toISOString()} to a revision, because the cluster's clock jumped around then; use a revision instead, such as ${before} (the last before the jump)`
  return new MetastoreError('time-not-recorded', message)
}
