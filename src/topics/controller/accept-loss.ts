import { type CancelSignal, CancelSource } from '../../base/async/cancel-signal.js'
import { program } from '../../base/caller.js'
import { excerpt } from '../../base/encoding/quoting.js'
import { hasCode, MetastoreError } from '../../base/errors/errors.js'
import { type Clock, pause } from '../../base/time/clock.js'
import type { CallerOptions, ReplicatedStore } from '../../store/index.js'
import {
  AcceptDataLossResponse,
  type ImpairedReplica,
  ReadRequest,
  type ReadResponse,
} from '../../wire/index.js'
import type { LocalBroker } from './local-broker.js'
import { groupIdOf, hostsOf, type TopicMetadata } from './metadata/metadata-schema.js'
import type { PartitionCalls } from './routing/partition-calls.js'
import { within } from './within.js'

/** How long the restarted partition may take to get its records, and to elect a leader. */
const timeoutMs = 30_000
const retryDelayMs = 100

interface AcceptLossParts {
  readonly broker: LocalBroker
  readonly partitions: PartitionCalls
  readonly clock: Clock
  readonly store: Pick<ReplicatedStore, 'status'>
}

/**
 * Has one of its brokers restart the partition from the best replica, and waits for its leader. It
 * restarts empty only if all its brokers were removed, and no other copy is found.
 * @throws MetastoreError `topic-not-found`, `partition-not-lost`, `partition-leaderless`
 */
export async function acceptLoss(
  topic: TopicMetadata,
  partition: number,
  parts: AcceptLossParts,
  { signal = new CancelSource() }: CallerOptions,
): Promise<AcceptDataLossResponse> {
  const { broker } = parts
  const what = `partition ${partition} of topic ${excerpt(topic.name)}`
  if (topic.partitions[partition] === undefined) {
    throw new MetastoreError('topic-not-found', `${what} does not exist`)
  }
  const hosts = hostsOf(topic, partition)
  await broker.metadata.until(() => broker.metadata.revision >= topic.modRevision, signal)
  const groupId = groupIdOf(topic.id, partition)
  const { held } = broker
  const lost = held.has(groupId) ? [] : await broker.health.lostReplicas(topic, partition, signal)
  // The backup, or data that a recovery has set aside, may have more than the survivors.
  // Only a restart merges several damaged replicas.
  const hasNothingToMerge =
    hosts.length === 1 || lost.every(({ brokerId }) => parts.store.status.wasRemoved(brokerId))
  if (lost.length > 0 && hasNothingToMerge && held.mayHaveCopies(groupId))
    await held.hold(await held.standingsOf([groupId], signal), signal)
  const accept = (limited: CancelSignal) => held.accept(groupId, limited)
  if (!held.has(groupId)) await restart(topic, partition, lost, parts, what, signal)
  else if (!(await within(parts.clock, timeoutMs, signal, accept))) {
    const message = `the loss was accepted, but ${what} is still waiting for its remaining records: see \`metastore status\`; if the backup can no longer be read, repeat this command to do without it`
    throw new MetastoreError('partition-leaderless', message)
  }
  const found = await readWhenLed(topic.name, partition, parts, signal)
  if (found === undefined) {
    const message = `the loss was accepted, but ${what} has no leader yet`
    throw new MetastoreError('partition-leaderless', message)
  }
  await broker.health.refresh(hosts, signal)
  const { firstOffset, endOffset } = found
  return AcceptDataLossResponse.create({ lost, firstOffset, endOffset })
}

async function restart(
  topic: TopicMetadata,
  partition: number,
  lost: readonly ImpairedReplica[],
  parts: AcceptLossParts,
  what: string,
  signal: CancelSignal,
): Promise<void> {
  const { broker } = parts
  const hosts = hostsOf(topic, partition)
  const survivors = broker.quorumless.survivorsOf(topic, partition)
  const running = survivors.filter((id) => broker.reaches(id))
  const damaged = lost.find(({ brokerId }) => survivors.includes(brokerId))?.brokerId
  // Only the Raft logs of the survivors show for certain whether they can do without the others.
  const asked = damaged ?? (survivors.length < hosts.length ? running[0] : undefined)
  if (survivors.length === 0) {
    await broker.quorumless.restartFrom(emptiestBroker(parts, what), topic, partition, signal)
  } else if (asked === undefined || !(await accepts(asked, topic, partition, broker, signal))) {
    const advice =
      running.length === survivors.length
        ? ''
        : '; start its brokers that are down, or remove them from the cluster'
    const message = `${what} is not lost, so there is no loss to accept${advice}`
    throw new MetastoreError('partition-not-lost', message)
  }
}

async function accepts(
  brokerId: bigint,
  { id: topicId, modRevision: revision }: TopicMetadata,
  partition: number,
  broker: LocalBroker,
  signal: CancelSignal,
): Promise<boolean> {
  const request = { groupId: groupIdOf(topicId, partition), acceptLoss: { topicId, revision } }
  try {
    await broker.ask(brokerId, request, signal)
    return true
  } catch (error) {
    if (hasCode(error, 'partition-not-lost')) return false
    throw error
  }
}

/** @throws MetastoreError `too-few-brokers` */
function emptiestBroker({ broker, store }: AcceptLossParts, what: string): bigint {
  const { metadata } = broker
  const [emptiest] = [...metadata.online.keys()]
    .filter((id) => !store.status.wasRemoved(id) && broker.reaches(id))
    .sort((one, other) => metadata.loadOf(one).replicas - metadata.loadOf(other).replicas)
  if (emptiest !== undefined) return emptiest
  throw new MetastoreError('too-few-brokers', `no broker is online to restart ${what}: try again`)
}

/** Other replicas stay lost until they notice the restart. Undefined on timeout. */
async function readWhenLed(
  topic: string,
  partition: number,
  { partitions, clock }: AcceptLossParts,
  signal: CancelSignal,
): Promise<ReadResponse | undefined> {
  const request = ReadRequest.create({ topic, partition, earliest: true, maxRecords: 1 })
  let found: ReadResponse | undefined
  await within(clock, timeoutMs, signal, async (limited) => {
    while (found === undefined) {
      try {
        found = await partitions.read(request, {
          signal: limited,
          caller: program,
          admission: undefined,
        })
      } catch (error) {
        if (!hasCode(error, 'partition-data-lost', 'partition-leaderless')) throw error
        await pause(clock, retryDelayMs, limited)
        if (limited.aborted) throw limited.reason
      }
    }
  })
  return found
}
