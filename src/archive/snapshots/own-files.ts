// Which files of a target are one cluster's, including those from before its restores.

import {
  hasFollowed,
  listBaseSnapshots,
  mayHaveBase,
  readCatalogue,
  recordsName,
  type Timeline,
  unforkedId,
} from '../format/index.js'
import { listBackups, listOwnedAlike, type SharedTarget } from './ownership.js'

interface Split {
  readonly own: readonly string[]
  readonly others: readonly string[]
}

/** @param timeline is the cluster's, if it has a continuous backup */
export async function findOtherTimelines(
  shared: SharedTarget,
  timeline: string | undefined,
): Promise<readonly string[]> {
  return (await splitTimelines(shared, timeline)).others
}

/** Returns a test for object names. A file that was added since, or that clusters share, is not one's own. */
export async function findOwnFiles(
  shared: SharedTarget,
  timeline: string | undefined,
): Promise<(name: string) => boolean> {
  const { target, signal } = shared
  const { own, others } = await splitTimelines(shared, timeline)
  const saved = (await listBackups(shared)).filter(({ state }) => state === 'saved')
  const snapshots = new Set(saved.map(({ snapshot }) => snapshot))
  for (const id of own) {
    for (const base of await listBaseSnapshots(target, signal, id)) {
      if (snapshots.has(base)) continue
      for (const name of [base, ...(await listOwnedAlike(target, base, signal))])
        snapshots.add(name)
    }
  }
  // A copy of a data directory has the same owner as the original.
  for (const id of others) {
    for (const base of await listBaseSnapshots(target, signal, id)) snapshots.delete(base)
  }
  const files = new Set([...snapshots].flatMap((name) => [name, recordsName(name)]))
  const isAlone = timeline !== undefined && others.length === 0
  return (name) => {
    if (!name.includes('/')) return files.has(name)
    return isAlone || own.some((id) => name.startsWith(`continuous/${id}-`))
  }
}

/** A cluster owns its timeline, and those that it has replaced and that have been silent since. */
async function splitTimelines(
  { target, signal }: SharedTarget,
  timeline: string | undefined,
): Promise<Split> {
  const { timelines, current } = await readCatalogue(target, signal)
  // Becoming current has settled what a timeline contested.
  const settled = ({ lineage, ...later }: Timeline): Timeline => ({
    ...later,
    lineage: lineage && current?.timeline === timeline ? { ...lineage, contests: [] } : lineage,
  })
  const own = new Set(timelines.filter((each) => unforkedId(each) === timeline))
  // The iteration also visits what it adds.
  for (const later of own) {
    for (const earlier of timelines) if (hasFollowed(settled(later), earlier)) own.add(earlier)
  }
  const others = timelines.filter((each) => !own.has(each) && mayHaveBase(each))
  return { own: [...own].map(unforkedId), others: [...new Set(others.map(unforkedId))] }
}
