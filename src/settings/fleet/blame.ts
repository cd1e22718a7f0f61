// Decides which change is at fault for a rejection. It does no I/O. Also runs in the browser.

import type { ByteString } from '../../base/encoding/byte-string.js'
import { type SettingChange, unknownValue } from './settings-changes.js'

export interface Evidence {
  /** Those after the newest state that some instance ran well with, oldest first. */
  readonly changes: readonly SettingChange[]
  /** The revision of the first state that failed. */
  readonly failedAt: number
  /** What an instance says is at fault. */
  readonly key?: ByteString | undefined
  readonly cause?: number | undefined
  /** The prefixes that have lost all their keys, which is a reason to reject them. */
  readonly emptied?: readonly string[]
}

export type Culprit =
  /** With `isSole`, nothing else can be at fault. */
  | { readonly kind: 'revision'; readonly revision: number; readonly isSole: boolean }
  /** It is in a prefix that may not be read, so the revision is an estimate. */
  | { readonly kind: 'denied'; readonly revision: number }
  /** A bad change has overwritten all other changes of its prefix. */
  | { readonly kind: 'prefix'; readonly prefix: string }
  | { readonly kind: 'candidates' }
  | { readonly kind: 'unknown' }

export interface Blame {
  readonly culprit: Culprit
  /** The revisions that may be at fault, in order. */
  readonly suspects: readonly number[]
}

/** The changes of one key, since it last had its good value. */
type Trail = readonly [SettingChange, ...SettingChange[]]

export function blame({ changes, failedAt, key, cause, emptied = [] }: Evidence): Blame {
  const trails = trailsOf(changes)
  const named = trails.filter(([first]) => key !== undefined && first.key === key)
  const missing = trails.filter(([first]) => emptied.includes(first.prefix))
  // Once part of what failed first is reverted, that failure says nothing against the rest.
  const tried = trailsOf(changes.filter(({ revision }) => revision <= failedAt))
  const isReverted = tried.some(([first]) => trails.every((trail) => trail[0] !== first))
  const early = trails.filter(([first]) => !isReverted && first.revision <= failedAt)
  const possible = [named, missing, early].find(({ length }) => length > 0) ?? trails
  // An instance names the oldest change that it has not run with.
  const untried = possible.filter((trail) => trail.some((each) => each.revision >= (cause ?? 0)))
  const guilty = untried.length > 0 ? untried : possible
  const isSole = possible === named || possible === early || guilty.length === trails.length
  return judge({ trails, guilty, isNamed: possible === named, isSole, failedAt, cause })
}

interface Case extends Pick<Evidence, 'failedAt' | 'cause'> {
  readonly trails: readonly Trail[]
  readonly guilty: readonly Trail[]
  readonly isNamed: boolean
  readonly isSole: boolean
}

function judge({ trails, guilty, isNamed, isSole, failedAt, cause }: Case): Blame {
  const suspects = revisionsOf(guilty.flat())
  const [revision, next] = suspects
  const verdict = (culprit: Culprit): Blame => ({ culprit, suspects })
  if (revision === undefined) return verdict({ kind: 'unknown' })
  const involved = trails.filter((trail) => trail.some((each) => suspects.includes(each.revision)))
  const prefixes = [...new Set(involved.flat().map(prefixOf))]
  const neighbors = revisionsOf(trails.flat().filter(({ prefix }) => prefixes.includes(prefix)))
  const hasNeighbors = neighbors.length > suspects.length
  // If what failed has been overwritten, that may have mended it, and another change may be at fault.
  const isOverwritten = guilty.some((trail) =>
    trail.slice(1).some((each) => each.revision > failedAt),
  )
  const isElsewhere = trails.some(([first]) => !prefixes.includes(first.prefix))
  if (isOverwritten && (hasNeighbors || isElsewhere) && !isNamed) {
    return { culprit: { kind: 'candidates' }, suspects: neighbors }
  }
  const wasTriedAlone =
    next === undefined || (revision <= failedAt && failedAt < next) || cause !== undefined
  if (!wasTriedAlone || guilty.some(([first]) => first.revision !== revision)) {
    return verdict({ kind: 'candidates' })
  }
  if (guilty.flat().some(({ isDenied }) => isDenied)) return verdict({ kind: 'denied', revision })
  if (guilty.some(([first]) => first.before === unknownValue)) return verdict({ kind: 'unknown' })
  // An undo that overwrites part of a later change would put the rest of that change into use.
  const isWhole = involved.every(([first]) => first.revision <= revision)
  // If a command would remove the values of several revisions, one of those may be good.
  const removesOne = revisionsOf(involved.flatMap((trail) => trail.slice(-1))).length === 1
  if (
    isWhole &&
    (next === undefined || (cause ?? revision) <= revision) &&
    (removesOne || isNamed)
  ) {
    return verdict({ kind: 'revision', revision, isSole })
  }
  const [prefix = ''] = prefixes
  const isContained = removesOne && !hasNeighbors && prefixes.length === 1
  return verdict(isContained ? { kind: 'prefix', prefix } : { kind: 'candidates' })
}

/** Leaves out the changes that have been reverted. */
export function lastingChanges(changes: readonly SettingChange[]): SettingChange[] {
  return trailsOf(changes)
    .flat()
    .sort((a, b) => a.revision - b.revision)
}

export function revisionsOf(changes: readonly SettingChange[]): number[] {
  return [...new Set(changes.map(({ revision }) => revision))].sort((a, b) => a - b)
}

function trailsOf(changes: readonly SettingChange[]): Trail[] {
  const trails = new Map<ByteString | SettingChange, Trail>()
  const seen = new Map<ByteString | SettingChange, number>()
  for (const change of changes) {
    const id = change.key ?? change
    // Nested prefixes have the same change twice.
    if (seen.get(id) === change.revision) continue
    seen.set(id, change.revision)
    const trail = trails.get(id)
    if (trail === undefined) trails.set(id, [change])
    else if (trail[0].before === change.after) trails.delete(id)
    else trails.set(id, [...trail, change])
  }
  return [...trails.values()]
}

function prefixOf({ prefix }: SettingChange): string {
  return prefix
}
