// The writes that hold partitions and resume them. Each applies only if the lineage is still as it was read.

import type { CancelSignal } from '../../../base/async/cancel-signal.js'
import { essentialTopicController } from '../../../base/caller.js'
import { withOffsetsUpTo } from '../../../domain/keys/consumer-offsets.js'
import { isAtRevision, isCreatedAt, type TxnRequest } from '../../../wire/index.js'
import type { BrokerContext } from '../context.js'
import { offsetKeys, updateOffsets } from '../metadata/consumer-keys.js'
import { encodeLineage, type Lineage, lineageKey, lineagesOf } from '../metadata/lineage.js'
import type { Metadata } from '../metadata/metadata.js'
import {
  encodeLeader,
  groupIdOf,
  leaderKey,
  partitionOf,
  topicIdOf,
  topicKey,
  withReplicas,
} from '../metadata/metadata-schema.js'
import { allModifiedUpTo, put, putTopic, txn } from '../metadata/requests.js'
import type { Standing } from '../metadata/standings.js'

type Parts = Pick<BrokerContext, 'memberId' | 'store' | 'clock'> & { readonly metadata: Metadata }

export interface LineageChange {
  readonly groupId: bigint
  readonly before: Pick<Standing, 'topic' | 'modRevision'>
  readonly lineage: Lineage
}

/** Leaves proposal slots for keys. */
const maxWrites = 64

/** Returns false if a concurrent change got in the way of any. */
export function writeLineages(
  parts: Parts,
  changes: readonly LineageChange[],
  signal: CancelSignal,
): Promise<boolean> {
  return writeAll(parts, changes.map(requestFor), signal)
}

/** Continues held partitions from this member's replicas, in the last epoch of each lineage. */
export async function resumeHere(
  parts: Parts,
  changes: readonly LineageChange[],
  signal: CancelSignal,
): Promise<void> {
  const { metadata, memberId } = parts
  const ends = new Map(changes.map((each) => [each.groupId, each.lineage.epochs.at(-1)?.offset]))
  // New records reuse the offsets of lost ones, so a consumer that is ahead would skip them.
  const endOf = (topicId: number, partition: number) => ends.get(groupIdOf(topicId, partition))
  for await (const key of offsetKeys(parts, signal))
    await updateOffsets(parts, key, (value) => withOffsetsUpTo(value, endOf), signal)
  for (const topicId of new Set(changes.map(({ groupId }) => topicIdOf(groupId)))) {
    const topic = metadata.topicWithId(topicId)
    const due = changes.filter(
      ({ groupId, before }) =>
        topicIdOf(groupId) === topicId &&
        metadata.lineages.get(groupId)?.modRevision === before.modRevision,
    )
    if (topic === undefined || due.length === 0) continue
    const sole = new Map(due.map(({ groupId }) => [partitionOf(groupId), [memberId]]))
    const { compare = [], success = [] } = putTopic(withReplicas(topic, sole))
    // Another member may have resumed one of them meanwhile.
    const unchanged = allModifiedUpTo(lineagesOf(topicId), metadata.revision)
    const options = { signal, caller: essentialTopicController }
    const { succeeded, header } = await parts.store.txn(
      txn([...compare, unchanged], success),
      options,
    )
    if (!succeeded) continue
    const requests = due.map((change) => {
      const { compare = [], success = [] } = requestFor(change)
      const leader = encodeLeader({
        leaderId: memberId,
        term: change.lineage.epochs.at(-1)?.term ?? 0,
      })
      return txn(
        [...compare, isAtRevision(topicKey(topic.name), header?.revision ?? 0)],
        [...success, put(leaderKey(topic.name, partitionOf(change.groupId)), leader)],
      )
    })
    await writeAll(parts, requests, signal)
  }
}

function requestFor({ groupId, before, lineage }: LineageChange): Partial<TxnRequest> {
  const key = lineageKey(groupId)
  return txn(
    [
      isCreatedAt(topicKey(before.topic), topicIdOf(groupId)),
      isAtRevision(key, before.modRevision),
    ],
    [put(key, encodeLineage(lineage))],
  )
}

/** Returns once the cache has the writes. */
async function writeAll(
  { store, metadata }: Parts,
  requests: readonly Partial<TxnRequest>[],
  signal: CancelSignal,
): Promise<boolean> {
  const write = async (request: Partial<TxnRequest>) => {
    const { succeeded, header } = await store.txn(request, {
      signal,
      caller: essentialTopicController,
    })
    if (succeeded) await metadata.until(() => metadata.revision >= (header?.revision ?? 0), signal)
    return succeeded
  }
  for (let first = 0; first < requests.length; first += maxWrites) {
    const results = await Promise.all(requests.slice(first, first + maxWrites).map(write))
    if (results.includes(false)) return false
  }
  return true
}
