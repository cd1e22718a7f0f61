import { dateOf } from '../files/names.js'

interface Snapshot {
  /** The file name. */
  readonly snapshot: string
}

/** `--backup-keep` */
interface CountRule {
  readonly count: number
}

/** `--backup-retention` */
interface AgeRule<Each> {
  readonly retentionMs: number
  /** The interval between scheduled snapshots. */
  readonly everyMs: number
  readonly nowMs: number
  /** Asked of the snapshots that are old enough, newest first, until one is. */
  readonly isIntact: (snapshot: Each) => Promise<boolean>
}

export interface ExpiryOptions<Each> {
  readonly rule: CountRule | AgeRule<Each>
  /** The files at the target's top level. */
  readonly files: ReadonlySet<string>
  /** Whether the last snapshot with topic records stays, even if the rule does not need it. */
  readonly keepsLastRecords: boolean
}

export interface Expiry<Each> {
  /** The oldest snapshot that the rule keeps. */
  readonly anchor: Each | undefined
  /** Oldest first. */
  readonly expired: readonly Each[]
}

/** Decides which of a cluster's own snapshots to keep, in every mode. They are given oldest first. */
export async function findExpired<Each extends Snapshot>(
  snapshots: readonly Each[],
  { rule, files, keepsLastRecords }: ExpiryOptions<Each>,
): Promise<Expiry<Each>> {
  const firstKept =
    'count' in rule ? Math.max(0, snapshots.length - rule.count) : await firstByAge(snapshots, rule)
  const lastRecords = snapshots.findLast(
    ({ snapshot }) => keepsLastRecords && files.has(snapshot) && files.has(recordsName(snapshot)),
  )
  return {
    anchor: firstKept === undefined ? undefined : snapshots[firstKept],
    expired: snapshots.slice(0, firstKept ?? 0).filter((each) => each !== lastRecords),
  }
}

/** The file with a snapshot's topic records. */
export function recordsName(snapshot: string): string {
  return `${snapshot}.records`
}

/**
 * A snapshot must be old by the clock, and also by the snapshots that followed it, each of which
 * counts for at most one interval. A clock that jumps ahead, or a long outage, therefore ages the
 * archive by one interval at most.
 */
async function firstByAge<Each extends Snapshot>(
  snapshots: readonly Each[],
  { retentionMs, everyMs, nowMs, isIntact }: AgeRule<Each>,
): Promise<number | undefined> {
  let ageMs = 0
  let laterMs: number | undefined
  for (const [at, each] of [...snapshots.entries()].reverse()) {
    const dateMs = dateOf(each)
    ageMs += Math.min(Math.max((laterMs ?? dateMs) - dateMs, 0), everyMs)
    laterMs = dateMs
    if (Math.min(ageMs, nowMs - dateMs) >= retentionMs && (await isIntact(each))) return at
  }
  return undefined
}
