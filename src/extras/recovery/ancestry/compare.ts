// How two copies of a cluster's data relate. ../README.md has the argument.

import type { Ancestry, Extent, Fork, History } from '../../../archive/format/index.js'
import type { AuthContents } from '../../../store/mvcc/index.js'
import { isRelated, logContains } from './infer.js'

/** Forgetting older ones only makes `recover` ask. */
const maxForks = 16
const maxTerms = 16

/** Whether `holder` has every write of `other` that may have been acknowledged, apart from topic records. False if in doubt. */
export function hasWritesOf(holder: History, other: Extent): boolean {
  // A cluster that came back empty must not hide the one before it.
  if (!isRelated(holder, other) && other.end.revision <= 1 && holder.end.revision > 1) return true
  const parents = (holder.ancestry ?? []).map(({ parent }) => parent)
  return [holder, ...parents].some((each) => isSameHistory(each, other) && logContains(each, other))
}

/** Whether the operator has given up all of `other` in one of these forks. */
export function isGivenUp(ancestry: Ancestry | undefined, other: Extent): boolean {
  return (ancestry ?? []).some(({ givenUp }) => givenUp.some((each) => hasWritesOf(each, other)))
}

/** Whether continuing from `source` loses nothing of `other`, except what the operator has given up. */
export function covers(source: History, other: Extent): boolean {
  return hasWritesOf(source, other) || isGivenUp(source.ancestry, other)
}

export function isSameHistory(a: Extent, b: Extent): boolean {
  const isKnown = a.forkId !== undefined && b.forkId !== undefined
  return isRelated(a, b) && (!isKnown || a.forkId === b.forkId)
}

/** Whether only recorded forks lie between two histories. A restore that records none separates them. */
export function sharesAncestor(a: History, b: History): boolean {
  const lineOf = (each: History) => [each, ...(each.ancestry ?? []).map(({ parent }) => parent)]
  return lineOf(a).some((one) => lineOf(b).some((other) => isRelated(one, other)))
}

export type AuthVersion = Pick<AuthContents, 'revision' | 'isEnabled'>

/** Within one history. Enabling authentication is the one change that keeps the auth revision. */
export function isLaterAuth(a: AuthVersion, b: AuthVersion): boolean {
  return a.revision === b.revision ? a.isEnabled && !b.isEnabled : a.revision > b.revision
}

/** @param ancestry is undefined if it is unknown */
export function withAncestry(extent: Extent, ancestry: Ancestry | undefined): History {
  return { ...extent, ancestry, forkId: ancestry && (ancestry.at(-1)?.id ?? '') }
}

/** What a fork stores of a copy. */
export function extentOf({ ancestry: _, ...extent }: History): Extent {
  return { ...extent, terms: extent.terms?.slice(-maxTerms) }
}

/** The ancestry of the history that `fork` begins. */
export function ancestryAfter({ ancestry = [] }: Pick<History, 'ancestry'>, fork: Fork): Ancestry {
  return [...ancestry, fork].slice(-maxForks)
}
