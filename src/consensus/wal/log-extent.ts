import { LogCorruptError, type ReplayedSegments } from './recovery.js'
import { segmentPath, type WalSegment } from './segment.js'

/** The durable part of a shared log. Stored outside the log, it shows whether any is missing. */
export interface LogExtent {
  readonly firstSegment: number
  readonly lastSegment: number
  /** The last segment's salt, which tells it from a segment of another log. */
  readonly salt: number
  /** End offset of the last segment's frames. */
  readonly end: number
  /** The log was closed here, so any later frames are from a release that records no extent. */
  readonly isClosed: boolean
}

/**
 * `previous.index` in the headers of segments whose writer announces segment removals in the log.
 * Other segments have 0.
 */
export const announcingWriter = 1

/**
 * Checks that a log has all that it had at `known`. `announcedFirst` is the oldest segment that the
 * log itself claims to need. Pass no `read` for a log without segments.
 * @throws LogCorruptError
 */
export function requireExtent(
  directory: string,
  known: LogExtent,
  read: ReplayedSegments | undefined,
  announcedFirst: number,
): void {
  if (read === undefined) throw new LogCorruptError(directory, 0, 'all segments are missing')
  const { segments } = read
  const first = (segments[0] as WalSegment).header.sequence
  const last = (segments.at(-1) as WalSegment).header
  if (last.sequence < known.lastSegment) throw missing(directory, last.sequence + 1)
  const marked = segments[known.lastSegment - first]
  const end = segments[known.lastSegment - first + 1]?.header.previousEnd ?? read.end
  if (marked !== undefined && marked.header.salt !== known.salt) {
    throw new LogCorruptError(marked.path, 0, 'the segment was replaced')
  }
  if (marked !== undefined && end < known.end) {
    const reason = `the log ends early: data was synced up to offset ${known.end}`
    throw new LogCorruptError(marked.path, end, reason)
  }
  const hasGrown = last.sequence > known.lastSegment || end > known.end
  const hadOlderWriter =
    (known.isClosed && hasGrown) ||
    (last.sequence > known.lastSegment && last.previous.index !== announcingWriter)
  if (!hadOlderWriter && first > Math.max(known.firstSegment, announcedFirst)) {
    throw missing(directory, first - 1)
  }
}

function missing(directory: string, sequence: number): LogCorruptError {
  return new LogCorruptError(segmentPath(directory, sequence), 0, 'the segment is missing')
}
