// Decides which change is at fault for a rejection. It does no I/O. Also runs in the browser.

import type { ByteString } from '../encoding/byte-string.js'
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
  /** Bad changes have overwritten each other, and the prefixes have no other change. */
  | { readonly kind: 'prefixes'; readonly prefixes: readonly string[] }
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
  const early = trails.filter(([first]) => first.revision <= failedAt)
  const replacing = replacementsOf(changes, trails, failedAt)
  const possible = [named, missing, early, replacing].find(({ length }) => length > 0) ?? trails
  // An instance names the oldest change that it has not run with.
  const untried = possible.filter((trail) => trail.some((each) => each.revision >= (cause ?? 0)))
  const guilty = untried.length > 0 ? untried : possible
  const suspects = revisionsOf(guilty.flat())
  const [revision, ...otherOrigins] = revisionsOf(guilty.map(([first]) => first))
  if (revision === undefined) return { culprit: { kind: 'unknown' }, suspects }
  if (otherOrigins.length > 0) return { culprit: { kind: 'candidates' }, suspects }
  if (guilty.some(([first]) => first.before === unknownValue && !first.isDenied)) {
    return { culprit: { kind: 'unknown' }, suspects }
  }

  // An undo that overwrites part of a later change would put the rest of that change into use.
  const involved = trails.filter((trail) => trail.some((each) => suspects.includes(each.revision)))
  const isWhole = involved.every(([first]) => first.revision <= revision)
  if (isWhole && (suspects.length === 1 || (cause ?? revision) <= revision)) {
    if (guilty.flat().some(({ isDenied }) => isDenied)) {
      return { culprit: { kind: 'denied', revision }, suspects }
    }
    const isSole = possible === named || possible === early || guilty.length === trails.length
    return { culprit: { kind: 'revision', revision, isSole }, suspects }
  }
  const prefixes = [...new Set(involved.flat().map(prefixOf))]
  const reverted = trails.flat().filter(({ prefix }) => prefixes.includes(prefix))
  const sparesOthers = reverted.every((each) => suspects.includes(each.revision) && !each.isDenied)
  return {
    culprit: sparesOthers ? { kind: 'prefixes', prefixes } : { kind: 'candidates' },
    suspects,
  }
}

/** The changes that were made to a failing prefix before what had failed there was reverted. */
function replacementsOf(
  changes: readonly SettingChange[],
  trails: readonly Trail[],
  failedAt: number,
): Trail[] {
  const failingBefore = (revision: number): string[] =>
    lastingChanges(changes.filter((each) => each.revision < revision))
      .filter((each) => each.revision <= failedAt)
      .map(prefixOf)
  const failing = new Map(revisionsOf(changes).map((each) => [each, new Set(failingBefore(each))]))
  return trails.filter(([{ prefix, revision }]) => failing.get(revision)?.has(prefix))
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
