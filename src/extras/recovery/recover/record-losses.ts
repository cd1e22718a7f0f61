// Which partitions a plan takes records from. It is pure.

import type { History } from '../../../archive/format/index.js'
import { namePartitions } from '../../../domain/keys/topic-names.js'
import {
  epochsAfterHold,
  epochsOf,
  type Lineage,
  partitionOf,
  sharedOffset,
  showsRestore,
  topicIdOf,
} from '../../../topics/controller/index.js'
import { hasWritesOf, sharesAncestor } from '../ancestry/compare.js'
import { copiesOf } from './copies.js'
import type { BackupFacts, LocalReplica, NamedSource, RecoveryFacts, RunningPeer } from './facts.js'
import type { LostOffsets } from './lost-offsets.js'
import { describeEnd } from './plan.js'

/** What the local replicas have that a running cluster will not take from them. */
export function joinOffsets(
  { local }: RecoveryFacts,
  peers: readonly RunningPeer[],
  hasWrites: boolean,
): LostOffsets[] {
  if (local.kind !== 'data' || local.topics === undefined) return []
  const { standings, origins } = local.topics
  const [peer] = peers
    .filter(({ lineages }) => lineages !== undefined)
    .sort((a, b) => (b.history?.end.revision ?? 0) - (a.history?.end.revision ?? 0))
  /** Undefined if nothing is lost. */
  const keptOffset = ({ groupId, epochs, endOffset, committedOffset }: LocalReplica) => {
    // Without lineages, nothing shows that the cluster takes the partition.
    if (peer?.lineages === undefined) return 0
    // A cluster that has every local write has deleted the topic since.
    if (!peer.lineages.has(groupId)) return hasWrites ? undefined : 0
    const lineage = peer.lineages.get(groupId)
    if (peer.history && mayHideCut(lineage, peer.history, local.history)) return 0
    const theirs = [
      ...epochsOf(lineage, peer.history?.origins[0] ?? ''),
      ...epochsAfterHold(lineage, standings.get(groupId)?.lineage),
    ]
    const kept = sharedOffset(theirs, epochs, origins) ?? 0
    // A quorum vouches only for the epoch that it ended, and not for one that another recovery began.
    const at = theirs.findIndex((epoch) => sharedOffset([epoch], epochs, origins) === Infinity)
    const next = at < 0 ? undefined : theirs[at + 1]
    const isVouched = next?.isComplete && next.offset === kept
    return kept < (isVouched ? committedOffset : endOffset) ? kept : undefined
  }
  return (local.replicas ?? []).flatMap((replica) => {
    const { groupId, firstOffset, endOffset } = replica
    const kept = keptOffset(replica)
    if (kept === undefined) return []
    const topic = standings.get(groupId)?.topic ?? ''
    const partition = partitionOf(groupId)
    return { topic, partition, first: Math.max(kept, firstOffset), last: endOffset - 1 }
  })
}

/** `snapshot restore` without records keeps each lineage as it was, although it empties the partition. */
function mayHideCut(lineage: Lineage | undefined, cluster: History, own: History): boolean {
  // A member never offers its copies to a cluster with another ID.
  if (cluster.clusterId !== own.clusterId) return true
  return !sharesAncestor(cluster, own) && !showsRestore(lineage)
}

export function joinLosses(lost: readonly LostOffsets[]): string[] {
  const names = namePartitions(lost.map(({ topic, partition }) => `${topic}/${partition}`))
  return lost.length > 0 ? [`the records that only the local data has in ${names}`] : []
}

/** Whether a source excludes all later records, wherever they are. */
export function isReturn({ kind, point, untilMs }: NamedSource): boolean {
  return kind === 'snapshot' || point.kind !== 'latest' || untilMs !== undefined
}

/** What a member may lose along with its writes, beyond {@link joinLosses}. */
export function forkLosses(
  { local }: RecoveryFacts,
  histories: readonly History[],
  isRunning: boolean,
): string[] {
  if (local.kind !== 'data') return []
  const held = (local.replicas ?? []).filter(({ endOffset }) => endOffset > 0)
  if (held.length === 0) return []
  const records = `any records in ${nameLocal(local, held)}`
  const own = new Set(local.history.ancestry?.map(({ id }) => id))
  const forks = histories.flatMap(({ ancestry = [] }) => ancestry)
  if (forks.some((fork) => fork.isReturn && !own.has(fork.id)))
    return [`${records} after the restored state`]
  // Only a running cluster can say which records it will take.
  return isRunning ? [] : [`${records} that depend on the local writes`]
}

/** What a seed gives up. Only the local data shows which partitions there are. @param source is undefined if it is named */
export function seedLosses(facts: RecoveryFacts, source: History | undefined): string[] {
  const { local, named, name, backup } = facts
  if (!showsTopics(facts)) return []
  const standings = local.kind === 'data' ? [...(local.topics?.standings ?? [])] : []
  const naming = (some: typeof standings) =>
    nameLocal(
      local,
      some.map(([groupId]) => ({ groupId })),
    )
  if (named !== undefined && isReturn(named))
    return returnLosses(named, standings.length > 0 ? ` in ${naming(standings)}` : '')
  if (local.kind !== 'data') {
    const dropsHistory =
      source && copiesOf(facts).some(({ history }) => !hasWritesOf(source, history))
    return dropsHistory ? ['any topic records that belong to a timeline that is given up'] : []
  }
  const revision = (source?.end ?? named?.position)?.revision ?? 0
  const lacksWrites = !source || !hasWritesOf(source, local.history)
  const newer = standings.filter(
    ([id, { modRevision }]) => lacksWrites && Math.max(topicIdOf(id), modRevision) > revision,
  )
  const losses =
    newer.length > 0 ? [`the records in ${naming(newer)} that are newer than the source`] : []
  if (facts.from === 'backup' && lacksWrites && standings.length > 0)
    losses.push(`any records in ${naming(standings)} at offsets at which the backup has others`)
  // Nothing returns from a history that is given up, even what it had copied from an earlier one.
  const forkId = backup?.hasRecords ? lastForkId(backup) : undefined
  if (forkId && source && !source.ancestry?.some(({ id }) => id === forkId) && standings.length > 0)
    losses.push(
      `any records in ${naming(standings)} that reached the backup only after its last recovery`,
    )
  // `snapshot restore` changes the cluster ID, and does not record which records it kept.
  const saver = backup?.kind === 'data' && backup.hasRecords ? backup.history : undefined
  if (saver && source && saver.clusterId !== source.clusterId && standings.length > 0)
    losses.push(
      `any records in ${naming(standings)} that the backup has only from another cluster, such as the one before a snapshot restore`,
    )
  const othersOf = ([, { placement }]: (typeof standings)[number]) =>
    placement.hosts.flatMap((host) =>
      host.id === local.memberId || host.name === name ? [] : host.name,
    )
  const elsewhere = standings.filter((each) => othersOf(each).length > 0)
  if (elsewhere.length === 0) return losses
  const machines = [...new Set(elsewhere.flatMap(othersOf))].sort().join(', ')
  const saved = backup?.hasRecords ? ' and not in the backup' : ''
  return [
    ...losses,
    `any records in ${naming(elsewhere)} that are only on ${machines}${saved}, unless you recover those machines too. The partitions wait for them`,
  ]
}

/** A backup or a snapshot shows its topics only once it is read. */
export function showsTopics(facts: RecoveryFacts): boolean {
  return copiesOf(facts).some(({ history }) => history.hasTopics)
}

export function returnLosses(named: NamedSource, where = ''): string[] {
  if (named.kind === 'backup') {
    const end = named.untilMs ? new Date(named.untilMs).toISOString() : describeEnd(named)
    return [`any topic records after ${end}${where}`]
  }
  return [
    named.hasRecords
      ? `the topic records since the last restored snapshot that includes records`
      : `all topic records: the snapshot has none, so every partition starts empty`,
    ...(where ? [`any later records${where}`] : []),
  ]
}

/** A backup without one usable history still records its recoveries. */
function lastForkId(backup: BackupFacts): string | undefined {
  return backup.kind === 'data' ? backup.history.forkId : backup.recovered?.at(-1)?.id
}

function nameLocal(
  local: RecoveryFacts['local'],
  replicas: readonly Pick<LocalReplica, 'groupId'>[],
): string {
  const standings = local.kind === 'data' ? local.topics?.standings : undefined
  return namePartitions(
    replicas.map(({ groupId }) => `${standings?.get(groupId)?.topic}/${partitionOf(groupId)}`),
  )
}
