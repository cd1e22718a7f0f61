import { type AppliedLog, mayBeSameEntry } from '../../store/index.js'
import {
  archiveFolder,
  type BaseId,
  dateOf,
  parseBaseName,
  parseRunName,
} from '../format/files/names.js'
import { isSamePosition } from '../format/files/position.js'
import {
  claimKey,
  findTip,
  type Origin,
  type RecoveryClaim,
  readClaim,
  type Tip,
  timelineOf,
} from '../format/index.js'
import type { Target } from '../target/index.js'
import type { LogReader } from './log-reader.js'

/** Identifies a cluster's history. */
export interface Bootstrap {
  readonly clusterId: bigint
  /** Data directories of present and former members. New timelines are named after the first. */
  readonly directories: Iterable<readonly [memberId: bigint, directoryId: bigint]>
}

export interface TimelineTip {
  readonly timeline: string
  readonly tip: Tip
}

export interface OwnTimelines {
  /** Newest first. */
  readonly existing: readonly TimelineTip[]
  /** The ID for a new timeline. */
  readonly next: string
  /** The IDs of every cluster's timelines. */
  readonly listed: ReadonlySet<string>
  /** Oldest first. */
  readonly bases: readonly BaseId[]
  /** The latest recovery of any cluster. */
  readonly claim?: RecoveryClaim | undefined
}

/**
 * - `continue`: this member's log has the archive's last entry.
 * - `gap`: the log has moved on since.
 * - `new`: the archive has nothing of this member's history, except in a timeline that has forked.
 */
export type StartingPoint =
  | ({ readonly kind: 'continue' | 'gap' } & TimelineTip)
  | { readonly kind: 'new'; readonly timeline: string }

/** Timelines may have been deleted, so the search goes this far past the last one found. */
const generationsAhead = 16

/**
 * Finds the timelines of a bootstrap. Each is named after one of its data directories, which all
 * members recognize and no other bootstrap has, and a generation, which grows when history forks.
 */
export async function findOwnTimelines(
  target: Target,
  bootstrap: Bootstrap,
  writer: string,
  signal: AbortSignal,
  isOfOtherFork?: (timeline: string) => Promise<boolean>,
): Promise<OwnTimelines> {
  const files = await target.list(archiveFolder, { signal })
  const listed = new Set(
    files.flatMap((name) => (parseRunName(name) ?? parseBaseName(name))?.timeline ?? []),
  )
  const generations = await findGenerations(bootstrap, async (timeline) => {
    if (!listed.has(timeline)) return undefined
    const tip = await findTip(target, timeline, signal)
    if (tip !== undefined) return [{ timeline, tip }]
    // Even an empty run of another history would make a fork of it.
    return (await isOfOtherFork?.(timeline)) ? [] : undefined
  })
  const { firstName } = generations
  const existing = generations.found.flat()
  let { next } = generations
  // Both sides of a fork may leave it at once, and would fork the next generation too.
  const randomDigit = Number.parseInt(writer.charAt((next + 1) % writer.length), 16)
  if (existing[0]?.tip.isForked) next += randomDigit % 4
  const hasClaim = files.some((name) => `${archiveFolder}/${name}` === claimKey)
  const claim = hasClaim ? await readClaim(target, signal) : undefined
  const bases = await ownBasesAmong(files, bootstrap)
  return {
    existing,
    listed,
    bases,
    claim,
    next: timelineOf(bootstrap.clusterId, `${firstName}:${next}`),
  }
}

/** Returns the bases of a bootstrap's timelines, oldest first. */
export async function findOwnBases(
  target: Target,
  bootstrap: Bootstrap,
  signal: AbortSignal,
): Promise<BaseId[]> {
  return ownBasesAmong(await target.list(archiveFolder, { signal }), bootstrap)
}

async function ownBasesAmong(files: readonly string[], bootstrap: Bootstrap): Promise<BaseId[]> {
  const bases = files.flatMap((name) => parseBaseName(name) ?? [])
  const { found } = await findGenerations(bootstrap, async (id) => {
    const own = bases.filter(({ timeline }) => timeline === id)
    return own.length > 0 ? own : undefined
  })
  return found.flat().sort((a, b) => dateOf(a) - dateOf(b))
}

/** Calls `look` with the IDs that a bootstrap's timelines can have. Returns what it finds, newest first. */
export async function findGenerations<Found>(
  { clusterId, directories }: Bootstrap,
  look: (timeline: string) => Promise<Found | undefined>,
): Promise<{ found: Found[]; next: number; firstName: string | undefined }> {
  const names = [...new Set([...directories].map((ids) => ids.join(':')))]
  const found: Found[] = []
  let next = 0
  for (let generation = 0; generation < next + generationsAhead; generation++) {
    for (const name of names) {
      const each = await look(timelineOf(clusterId, `${name}:${generation}`))
      if (each === undefined) continue
      found.unshift(each)
      next = generation + 1
    }
  }
  return { found, next, firstName: names[0] }
}

/** Only `continue` can be trusted unless `log` has caught up since the timelines were read. */
export async function chooseStartingPoint(
  { existing, next }: OwnTimelines,
  log: AppliedLog,
  reader: LogReader,
): Promise<StartingPoint> {
  let interrupted: TimelineTip | undefined
  let mayLeaveGap = true
  for (const each of existing) {
    const { isForked, first } = each.tip
    if (isForked) {
      // A cluster that has written to this timeline has left the earlier ones for good.
      const isOwn =
        first && (await hasSameHistory({ position: first, entry: undefined }, log, reader))
      if (isOwn === true) break
      if (isOwn === undefined) mayLeaveGap = false
      continue
    }
    const isSame = await hasSameHistory(each.tip, log, reader)
    if (isSame === true) return { kind: 'continue', ...each }
    if (isSame === undefined && mayLeaveGap) interrupted ??= each
  }
  return interrupted ? { kind: 'gap', ...interrupted } : { kind: 'new', timeline: next }
}

/** Whether another writer has continued the timeline at the entry `index`, or later. */
export async function isContinuedByOther(
  target: Target,
  { timeline, writer }: Origin,
  index: number,
  signal: AbortSignal,
): Promise<boolean> {
  return (await target.list(archiveFolder, { signal }))
    .flatMap((name) => parseRunName(name) ?? [])
    .some((run) => run.timeline === timeline && run.writer !== writer && run.afterIndex >= index)
}

/** Returns undefined if the log no longer reaches back to the tip. */
export async function hasSameHistory(
  { position, entry }: Pick<Tip, 'position' | 'entry'>,
  log: AppliedLog,
  reader: LogReader,
): Promise<boolean | undefined> {
  const { index, term, revision } = position
  const { last } = log
  if (index > last.index || term > last.term || revision > last.revision) return false
  const known = log.positionAt(index)
  if (known !== undefined && !isSamePosition(known, position)) return false
  const own = index === 0 ? undefined : await reader.read(index - 1, 0)
  const [first] = own?.entries ?? []
  if (first === undefined) return known === undefined ? undefined : true
  if (first.term !== term) return false
  return entry === undefined || mayBeSameEntry(entry.data, first.data)
}
