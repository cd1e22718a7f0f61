import type { Job } from '../../../base/async/jobs.js'
import { topicController } from '../../../base/caller.js'
import { invariant } from '../../../base/errors/errors.js'
import { isMajority } from '../../../base/majority.js'
import type { CallerOptions, MemberInfo, ReplicatedStore } from '../../../store/index.js'
import type { Broker } from '../../../wire/index.js'
import { logTopicError, startBrokerJob } from '../broker-jobs.js'
import type { BrokerContext } from '../context.js'
import type { Brokers } from '../metadata/brokers.js'
import type { Metadata } from '../metadata/metadata.js'
import {
  allHostsOf,
  hostsOf,
  type TopicMetadata,
  withMoves,
  withReplicas,
} from '../metadata/metadata-schema.js'
import { within } from '../within.js'
import { ReplicaLimits } from './replica-limits.js'

/** How long new brokers may take to come online. */
const onlineTimeoutMs = 1_000

export interface HealerOptions
  extends Pick<BrokerContext, 'store' | 'clock' | 'capacity' | 'warnings'> {
  readonly metadata: Metadata
  readonly brokers: Brokers
}

/** A broker that is not a cluster member. */
interface LostBroker {
  /** It was never a member: the metadata was restored from another cluster's snapshot. */
  readonly isForeign: boolean
  /** The current member with the same name, if any. */
  readonly successor: bigint | undefined
}

type LostBrokers = ReadonlyMap<bigint, LostBroker>

/** Reassigns the partitions of lost brokers. */
export function startHealer(options: HealerOptions): Job {
  return startBrokerJob('replacing a broker', options, (signal) =>
    heal(options, { signal, caller: topicController }),
  )
}

interface Losses {
  readonly lost: LostBrokers
  /** The topics with a replica on a lost broker. */
  readonly topics: readonly TopicMetadata[]
  /** The members that may take those replicas. */
  readonly living: readonly bigint[]
}

/** Returns undefined if every broker is a member. */
export async function findLosses(
  { store, metadata, brokers }: Pick<HealerOptions, 'store' | 'metadata' | 'brokers'>,
  options: CallerOptions,
): Promise<Losses | undefined> {
  const known = [...metadata.brokers]
  const members = await store.members()
  const lostIds = known.filter((id) => !members.some((member) => member.id === id))
  if (lostIds.length === 0) return undefined
  // A member leaves the list just before it is marked removed. A linearizable read closes that gap.
  const listed = await brokers.list({ linearizable: true }, options)
  // A member without a name has never started.
  const voters = members.filter(({ isLearner, name }) => !isLearner && name !== '')
  const lost = describeLost(
    listed.brokers.filter(({ brokerId }) => lostIds.includes(brokerId)),
    voters,
    store,
  )
  const topics = [...metadata.topics.values()].filter((topic) =>
    allHostsOf(topic).some((id) => lost.has(id)),
  )
  const living = brokersAfter(
    lost,
    known.filter((id) => !lostIds.includes(id)),
    voters,
    topics,
  )
  return { lost, topics, living }
}

/** Registers members as brokers, and waits briefly for them to come online and publish their limits. */
export async function addBrokers(
  { metadata, brokers, clock }: Pick<HealerOptions, 'metadata' | 'brokers' | 'clock'>,
  ids: readonly bigint[],
  options: CallerOptions,
): Promise<void> {
  for (const brokerId of ids) await brokers.register({ brokerId }, options)
  await within(clock, onlineTimeoutMs, options.signal, (signal) =>
    metadata.until(() => ids.every((id) => metadata.online.has(id)), signal),
  )
}

async function heal(healer: HealerOptions, options: CallerOptions): Promise<void> {
  const { store, metadata, brokers, warnings } = healer
  const known = [...metadata.brokers]
  const losses = await findLosses(healer, options)
  if (losses === undefined) return
  const { lost, topics, living } = losses
  const added = living.filter((id) => !known.includes(id))
  await addBrokers(healer, added, options)
  const limits = new ReplicaLimits({ store, metadata, capacity: healer.capacity })
  for (const topic of topics) {
    const room = new Map(living.map((id) => [id, limits.roomOn(id)]))
    const healed = healTopic(topic, lost, room, metadata.online)
    if (healed !== undefined) {
      const revision = (await limits.write(healed, topic, options)) ?? 0
      await metadata.until(() => metadata.revision >= revision, options.signal)
    } else if (topic.moves.size === 0) {
      logTopicError(
        warnings,
        'replacing a broker',
        `cannot replace the lost replicas of topic ${topic.name}: too few replicas or brokers remain${[...room.values()].includes(0) ? ' below their replica limit' : ''}`,
      )
    }
  }
  const used = new Set(topics.flatMap(allHostsOf))
  for (const brokerId of lost.keys())
    if (!used.has(brokerId)) await brokers.unregister({ brokerId }, options)
}

function describeLost(
  lost: readonly Broker[],
  voters: readonly MemberInfo[],
  store: ReplicatedStore,
): LostBrokers {
  return new Map(
    lost.map(({ brokerId, name }) => {
      const successor = voters.find((voter) => voter.name === name)?.id
      return [brokerId, { isForeign: !store.status.wasRemoved(brokerId), successor }]
    }),
  )
}

/** Returns the remaining brokers and successors, plus all voters if those are too few. */
function brokersAfter(
  lost: LostBrokers,
  left: readonly bigint[],
  voters: readonly MemberInfo[],
  topics: readonly TopicMetadata[],
): bigint[] {
  const ids = new Set([...left, ...[...lost.values()].flatMap(({ successor }) => successor ?? [])])
  if (ids.size === 0 || topics.some(({ replicationFactor }) => replicationFactor > ids.size)) {
    for (const { id } of voters) ids.add(id)
  }
  return [...ids]
}

/**
 * Returns undefined if nothing can be done yet.
 * @param room how many more replicas each living broker can take; reduced by those assigned here
 */
export function healTopic(
  topic: TopicMetadata,
  lost: LostBrokers,
  room: Map<bigint, number>,
  online: Pick<ReadonlySet<bigint>, 'has'>,
): TopicMetadata | undefined {
  const living = [...room.keys()]
  const placed = new Map<number, readonly bigint[]>()
  const targets = new Map<number, readonly bigint[]>()
  for (const [partition, replicas] of topic.partitions.entries()) {
    const before = topic.moves.get(partition) ?? replicas
    const hosts = hostsOf(topic, partition)
    const turn = topic.id + partition
    const open = living.filter((id) => hosts.includes(id) || (room.get(id) ?? 0) > 0)
    const after = substitute(before, lost, open, online, turn)
    // Waiting for room is better than dropping a replica for good.
    if (after.length < substitute(before, lost, living, online, turn).length) continue
    if (hosts.some((id) => lost.get(id)?.isForeign)) {
      // A partition that was restored from another cluster has no records here, so any broker can take it.
      if (after.length > 0) placed.set(partition, after)
    } else if (after.length === before.length && before.some((id) => lost.has(id))) {
      const hasMajority = isMajority(replicas.filter((id) => !lost.has(id)).length, replicas.length)
      if (hasMajority || topic.moves.has(partition)) targets.set(partition, after)
    }
    if (!placed.has(partition) && !targets.has(partition)) continue
    for (const id of after.filter((each) => !hosts.includes(each))) {
      const left = (room.get(id) ?? 0) - 1
      invariant(left >= 0, 'a replacement broker has room for the replica')
      room.set(id, left)
    }
  }
  if (placed.size === 0 && targets.size === 0) return undefined
  return withMoves(withReplicas(topic, placed), targets)
}

/** Replaces lost brokers where possible. `turn` spreads partitions across the candidates. */
export function substitute(
  replicas: readonly bigint[],
  lost: LostBrokers,
  living: readonly bigint[],
  online: Pick<ReadonlySet<bigint>, 'has'>,
  turn: number,
): bigint[] {
  const free = living.filter((id) => !replicas.includes(id))
  return replicas.flatMap((id) => {
    if (!lost.has(id)) return [id]
    if (free.length === 0) return []
    const successors = free.filter((each) => each === lost.get(id)?.successor)
    const running = free.filter((each) => online.has(each))
    const best = [successors, running].find(({ length }) => length > 0) ?? free
    return free.splice(free.indexOf(best[turn % best.length] as bigint), 1)
  })
}
