import { type CancelSignal, CancelSource } from '../../base/cancel-signal.js'
import { excerpt } from '../../base/encoding/quoting.js'
import { hasCode, MetastoreError } from '../../base/errors/errors.js'
import { type Clock, pause } from '../../base/time/clock.js'
import type { CallOptions } from '../../store/index.js'
import { AcceptDataLossResponse, ReadRequest, type ReadResponse } from '../../wire/index.js'
import type { LocalBroker } from './local-broker.js'
import { groupIdOf, hostsOf, type TopicMetadata } from './metadata/metadata-schema.js'
import type { PartitionCalls } from './routing/partition-calls.js'
import { within } from './within.js'

/** How long the restarted partition may take to elect a leader. */
const timeoutMs = 30_000
const retryDelayMs = 100

interface AcceptLossParts {
  readonly broker: LocalBroker
  readonly partitions: PartitionCalls
  readonly clock: Clock
}

/**
 * Has the first broker whose replica is lost restart the partition, and waits for its leader.
 * @throws MetastoreError `topic-not-found`, `partition-not-lost`, `partition-leaderless`
 */
export async function acceptLoss(
  topic: TopicMetadata,
  partition: number,
  parts: AcceptLossParts,
  { signal }: CallOptions,
): Promise<AcceptDataLossResponse> {
  const { broker } = parts
  const what = `partition ${partition} of topic ${excerpt(topic.name)}`
  if (topic.partitions[partition] === undefined) {
    throw new MetastoreError('topic-not-found', `${what} does not exist`)
  }
  const hosts = hostsOf(topic, partition)
  const lost = await broker.health.lostReplicas(topic, partition, signal)
  const [first] = lost
  if (first === undefined) {
    const advice = hosts.every((id) => broker.reaches(id))
      ? ''
      : '; start its brokers that are down'
    const message = `${what} is not lost, so there is no loss to accept${advice}`
    throw new MetastoreError('partition-not-lost', message)
  }
  const request = {
    groupId: groupIdOf(topic.id, partition),
    acceptLoss: { topicId: topic.id, revision: topic.modRevision },
  }
  await broker.ask(first.brokerId, request, signal ?? new CancelSource())
  const found = await readWhenLed(topic.name, partition, parts, signal)
  if (found === undefined) {
    const message = `the loss was accepted, but ${what} has no leader yet`
    throw new MetastoreError('partition-leaderless', message)
  }
  await broker.health.refresh(hosts, signal)
  const { firstOffset, endOffset } = found
  return AcceptDataLossResponse.create({ lost, firstOffset, endOffset })
}

/** Other replicas stay lost until they notice the restart. Undefined on timeout. */
async function readWhenLed(
  topic: string,
  partition: number,
  { partitions, clock }: AcceptLossParts,
  signal: CancelSignal | undefined,
): Promise<ReadResponse | undefined> {
  const request = ReadRequest.create({ topic, partition, earliest: true, maxRecords: 1 })
  let found: ReadResponse | undefined
  await within(clock, timeoutMs, signal, async (limited) => {
    while (found === undefined) {
      try {
        found = await partitions.read(request, { signal: limited })
      } catch (error) {
        if (!hasCode(error, 'partition-data-lost', 'partition-leaderless')) throw error
        await pause(clock, retryDelayMs, limited)
        if (limited.aborted) throw limited.reason
      }
    }
  })
  return found
}
