// How far a member's own history goes in the archive, as far as the archive leaves no doubt.

import { type Ancestry, readCurrent, type Tip } from '../format/index.js'
import type { Target } from '../target/index.js'
import { isOfOtherFork } from './record-lineage.js'
import { type Bootstrap, findOwnTimelines, type TimelineTip } from './starting-point.js'

export interface OwnHistory extends Bootstrap {
  readonly ancestry: Ancestry
  /** False while the member may have yet to apply its cluster's last fork. */
  readonly knowsAncestry: boolean
  readonly memberName: string
  /** Where this member has run. A run under its name from any other place is a copy's. */
  readonly places: readonly string[]
}

/**
 * Returns the end of the member's newest timeline, or undefined if a copy of the cluster may have written that end.
 * @throws an error of the target
 */
export async function findUndisputedEnd(
  target: Target,
  own: OwnHistory,
  signal: AbortSignal,
): Promise<TimelineTip | undefined> {
  // The writer ID only affects the name of the next timeline.
  const [{ existing }, current] = await Promise.all([
    findOwnTimelines(target, own, '0', signal),
    readCurrent(target, signal),
  ])
  for (const { timeline, tip } of existing) {
    if (isOfCopy(tip, own)) continue
    if (await isOfOtherFork(target, timeline, own.ancestry, signal)) {
      if (own.knowsAncestry) continue
      return undefined
    }
    const isCurrent = (current?.timeline ?? timeline) === timeline
    return isCurrent && !tip.isForked ? { timeline, tip } : undefined
  }
  return undefined
}

function isOfCopy({ manifests, writer }: Tip, { memberName, places }: OwnHistory): boolean {
  const { member, place } = manifests.find((each) => each.writer === writer) ?? {}
  return member === memberName && place !== undefined && !places.includes(place)
}
