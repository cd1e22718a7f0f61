// Which offsets of each topic a source lacks. It is pure.

import {
  epochsOf,
  type Lineage,
  partitionOf,
  sharedOffset,
} from '../../../topics/controller/index.js'
import type { Contents } from './facts.js'
import { lacksWrites } from './lost-revisions.js'

export interface LostOffsets {
  readonly topic: string
  readonly partition: number
  readonly first: number
  readonly last: number
}

/**
 * Other machines may have more. Of several copies of a partition, the one that loses most counts.
 * @param source has `spans` only if it excludes all later records, and else takes those of any copy
 */
export function lostOffsets(source: Contents, copies: readonly Contents[]): LostOffsets[] {
  const lost = new Map<string, LostOffsets>()
  for (const copy of copies) {
    for (const [groupId, { firstOffset, endOffset }] of copy.spans ?? []) {
      const topic = copy.standings?.get(groupId)?.topic
      const first = Math.max(firstOffset, keptOffset(source, copy, groupId))
      const key = `${topic} ${groupId}`
      const known = lost.get(key)
      if (topic !== undefined && endOffset - first > (known ? sizeOf(known) : 0))
        lost.set(key, { topic, partition: partitionOf(groupId), first, last: endOffset - 1 })
    }
  }
  return [...lost.values()]
}

export function sizeOf({ first, last }: LostOffsets): number {
  return last - first + 1
}

function keptOffset(source: Contents, copy: Contents, groupId: bigint): number {
  if (source.standings === undefined) return Number.POSITIVE_INFINITY
  const [own, other] = [source, copy].map(({ standings }) => standings?.get(groupId))
  const shared = own && own.topic === other?.topic ? partingOffset(own.lineage, other.lineage) : 0
  // The source has deleted the topic since, or an earlier recovery has given these records up.
  if (Number.isFinite(shared) && !lacksWrites(source, copy)) return Number.POSITIVE_INFINITY
  return source.spans ? Math.min(shared, source.spans.get(groupId)?.endOffset ?? 0) : shared
}

/** Two copies of one partition have the same first epoch, whatever they call it. */
function partingOffset(one: Lineage | undefined, other: Lineage | undefined): number {
  const a = epochsOf(one, '')
  const b = epochsOf(other, '')
  const first = [...a, ...b].flatMap(({ id, term }) => (term === 0 ? id : []))
  return sharedOffset(a, b, first) ?? 0
}
