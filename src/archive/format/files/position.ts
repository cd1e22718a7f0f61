import * as v from 'valibot'

/** The state right after a log entry. It is the same on every member. */
export interface Position {
  readonly index: number
  readonly term: number
  readonly revision: number
  /** The recorded time of `revision`, or 0 if it has none. */
  readonly timeMs: number
}

/** A hash that a member computed of its state as of the entry `index`. */
export interface RecordedHash {
  /** HashKV, the hash of a compaction, or the hash of all replicated state. */
  readonly kind: 'keys' | 'compaction' | 'all'
  readonly index: number
  readonly revision: number
  readonly compactRevision: number
  readonly hash: number
}

const integer = v.pipe(v.number(), v.safeInteger())

export const countSchema = v.pipe(integer, v.minValue(0))

export const positionSchema = v.object({
  index: countSchema,
  term: countSchema,
  revision: countSchema,
  timeMs: countSchema,
})

export const hashesSchema = v.array(
  v.object({
    kind: v.picklist(['keys', 'compaction', 'all']),
    index: countSchema,
    revision: countSchema,
    compactRevision: integer,
    hash: integer,
  }),
)

/** Whether one history can contain both positions. Times may step back, so they prove no order. */
export function areCompatible(a: Position, b: Position): boolean {
  if (a.index > b.index) return areCompatible(b, a)
  if (a.index < b.index) return a.term <= b.term && a.revision <= b.revision
  return a.term === b.term && a.revision === b.revision && a.timeMs === b.timeMs
}

export function isSamePosition(a: Position, b: Position): boolean {
  return a.index === b.index && areCompatible(a, b)
}

export function describePosition({
  revision,
  timeMs,
}: Pick<Position, 'revision' | 'timeMs'>): string {
  const time = timeMs === 0 ? '' : ` (${describeTime(timeMs)})`
  return `revision ${revision}${time}`
}

export function describeTime(timeMs: number): string {
  return new Date(timeMs).toJSON() ?? `${timeMs} ms`
}
