// Which copies of a held partition count, which is the best, and whether a better one may come. It is pure.

import { isMajority } from '../../../base/majority.js'
import type { PartitionCopy } from '../../../wire/index.js'
import type { ReplicaCopy } from '../../partitions/index.js'
import { historyOf, historyStartOf, isBehind } from '../../partitions/recovery/rebuild-plan.js'
import {
  type Epoch,
  epochIdOf,
  epochsAfterHold,
  epochsOf,
  holdAt,
  type Lineage,
  type Placement,
  sharedOffset,
} from '../metadata/lineage.js'
import type { Standing } from '../metadata/standings.js'
import type { ArchivedEnd, StoppedDisk } from './sources.js'

/** A new or restored replica stays in this term until it has had a leader. */
export const leaderlessTerm = 1

export interface Usable {
  /** The copy's records are the partition's up to here. */
  readonly offset: number
  /** Whether it is an intact Raft log of the group that served last. */
  readonly isWitness: boolean
}

/** The epochs of a replica, which its member's metadata may have left behind. */
export function epochsOfCopy(
  { last }: Pick<ReplicaCopy, 'last'>,
  own: Standing | undefined,
  origin: string,
): readonly Epoch[] {
  const epochs = epochsOf(own?.lineage, origin)
  // Terms start again after a restore that recorded no epoch.
  const isReached = ({ term }: Epoch) => term <= last.term || term > (own?.placement.term ?? 0)
  return last.term === leaderlessTerm
    ? epochs
    : epochs.slice(0, epochs.findLastIndex(isReached) + 1)
}

/** Whether a restore has recorded where it cut the partition, or has held it. */
export function showsRestore(lineage: Lineage | undefined): boolean {
  const { epochs = [], hold } = lineage ?? {}
  return hold?.isRestored === true || epochs.some(({ term }) => term === leaderlessTerm)
}

/** Returns undefined for a copy of another topic, or of a history that was given up. */
export function judgeCopy(
  copy: Pick<ReplicaCopy, 'last' | 'isIntact'>,
  disk: Pick<StoppedDisk, 'memberId' | 'origins' | 'standings'>,
  groupId: bigint,
  { topic, placement, lineage }: Standing,
  origin: string,
): Usable | undefined {
  const { term } = copy.last
  const isHost = placement.hosts.some(({ id }) => id === disk.memberId)
  const ahead = historyOf(term) - historyOf(placement.term)
  const whole = { offset: Number.POSITIVE_INFINITY, isWitness: false }
  if (disk.standings === undefined) {
    // A restore keeps member IDs and starts terms again, so only the keys could tell its epoch from the last.
    const isAmbiguous = lineage?.epochs.at(-1)?.term === leaderlessTerm
    return isHost && ahead === 0 && !isAmbiguous ? whole : undefined
  }
  const own = disk.standings.get(groupId)
  if (own?.topic !== topic) return undefined
  const epochs = epochsOfCopy(copy, own, disk.origins[0] ?? '')
  const offset = sharedOffset(epochsOf(lineage, origin), epochs, disk.origins)
  if (offset === undefined) return undefined
  if (offset !== whole.offset) return { offset, isWitness: false }
  // A broker that the partition has left may have records whose loss was accepted.
  if (!isHost && own.placement.revision < placement.revision) return undefined
  if (term === leaderlessTerm && own.lineage?.hold !== undefined) return whole
  return ahead < 0 && term !== leaderlessTerm
    ? undefined
    : { offset, isWitness: copy.isIntact && term > leaderlessTerm }
}

/** Whether a replica lacks archived records. Those of another epoch, or of an earlier history, were given up. */
export function endsBeforeArchive(
  replica: { readonly term: number; readonly endOffset: number },
  lineage: Lineage | undefined,
  archived: ArchivedEnd | undefined,
): boolean {
  return (
    archived?.epoch === epochIdOf(lineage) &&
    historyStartOf(replica.term) <= archived.term &&
    replica.endOffset < archived.endOffset
  )
}

/** Moves a hold to the latest epoch that has followed it on any of these disks, if one has. */
export function advanceHold(
  groupId: bigint,
  { lineage }: Standing,
  disks: readonly Pick<StoppedDisk, 'standings'>[],
): Lineage | undefined {
  const advanced = disks.flatMap(({ standings }) => {
    const own = standings?.get(groupId)
    const later = epochsAfterHold(lineage, own?.lineage)
    if (!lineage || !own || later.length === 0) return []
    return {
      epochs: [...lineage.epochs, ...later],
      hold: { ...lineage.hold, ...holdAt(own.placement) },
    }
  })
  return advanced.sort((a, b) => b.epochs.length - a.epochs.length)[0]
}

function bestWitness<Copy extends PartitionCopy>(copies: readonly Copy[]): Copy | undefined {
  const endOf = ({ lastIndex: index, term }: Copy) => ({ index, term })
  let best: Copy | undefined
  for (const copy of copies)
    if (copy.isWitness && (!best || isBehind(endOf(best), endOf(copy)))) best = copy
  return best
}

function voterSetsOf(
  placement: Placement,
  copies: readonly PartitionCopy[],
): (readonly bigint[])[] {
  return [
    placement.replicas,
    ...(bestWitness(copies)?.voterSets ?? []).map(({ voters }) =>
      voters.map(({ brokerId }) => brokerId),
    ),
  ]
}

/** Whether the witnesses intersect every quorum, so that the best of them has every acknowledged record. */
export function isVouched(placement: Placement, copies: readonly PartitionCopy[]): boolean {
  const isUnheard = (id: bigint) => !copies.some((each) => each.isWitness && each.ownerId === id)
  return (
    bestCopy(copies)?.missing === 0 &&
    voterSetsOf(placement, copies).every(
      (ids) => !isMajority(ids.filter(isUnheard).length, ids.length),
    )
  )
}

/** Those of the `absent` machines that may have a better copy, given that none is vouched for. */
export function awaitedMachines(
  placement: Placement,
  copies: readonly PartitionCopy[],
  absent: readonly string[],
): readonly string[] {
  const { hosts } = placement
  const named = absent.filter((name) => hosts.some((host) => host.name === name))
  const isNamed = (id: bigint) => hosts.some((host) => host.id === id && host.name !== '')
  // Otherwise, the partition may have moved after the last write that the keys have kept.
  const isPlaced =
    voterSetsOf(placement, copies).flat().every(isNamed) &&
    (named.length > 0 || bestWitness(copies) !== undefined)
  return isPlaced ? named : absent
}

/** Of equal copies, one that is already in place comes first. */
export function bestCopy<Copy extends PartitionCopy>(copies: readonly Copy[]): Copy | undefined {
  const witness = bestWitness(copies)
  let best = witness
  for (const copy of copies) {
    if (witness && historyOf(copy.term) < historyOf(witness.term)) continue
    // Raft has decided between two witnesses, unless the files of one are damaged.
    if (witness && copy.isWitness && copy.missing >= witness.missing) continue
    if (best === undefined || isBetter(copy, best)) best = copy
  }
  const fields = ['endOffset', 'missing', 'lastMs'] as const
  const isEqual = (copy: Copy) =>
    fields.every((field) => copy[field] === best?.[field]) &&
    copy.firstOffset <= (best?.firstOffset ?? 0)
  return copies.find((copy) => copy.source === '' && isEqual(copy)) ?? best
}

function isBetter(copy: PartitionCopy, other: PartitionCopy): boolean {
  // Appends that never committed may have made `other` the longer one.
  const overwrites = copy.committedOffset > other.committedOffset && copy.lastMs > other.lastMs
  if (overwrites && copy.missing <= other.missing) return true
  return copy.endOffset - copy.missing > other.endOffset - other.missing
}
