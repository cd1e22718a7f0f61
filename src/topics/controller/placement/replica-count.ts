import type { CallerOptions } from '../../../store/index.js'
import { type AlterReplicasRequest, AlterReplicasResponse } from '../../../wire/index.js'
import { hasUnconfirmedSingleCopy, withMoves } from '../metadata/metadata-schema.js'
import type { TopicChangesParts } from '../topic-changes.js'
import { addBrokers } from './healer.js'
import { checkTopic } from './placement.js'
import { ReplicaLimits } from './replica-limits.js'
import { planReplicaCount } from './resize-plan.js'

/**
 * Stores a new replication factor together with the moves that reach it, so that a crash leaves
 * nothing to plan. The partitions' leaders carry them out like any other moves.
 * @throws MetastoreError `topic-not-found`, `invalid-topic`, `too-few-brokers`, `too-many-replicas`
 */
export async function alterReplicas(
  request: AlterReplicasRequest,
  parts: Omit<TopicChangesParts, 'counts'>,
  options: CallerOptions,
): Promise<AlterReplicasResponse> {
  const { name, replicationFactor, dryRun } = request
  const { store, catalog, broker, brokers } = parts
  const { metadata, health } = broker
  const current = { ...options, linearizable: true }
  const { stored } = await catalog.get({ name, topicId: 0 }, 'write', current)
  checkTopic({ name, partitions: stored.partitions.length, replicationFactor })
  await metadata.catchUp(options)

  const registered = [...metadata.brokers].filter((id) => !store.status.wasRemoved(id))
  // Members that joined after the first topic was created are not brokers yet.
  const voters = replicationFactor > registered.length ? await brokers.voters(options) : []
  const running = [...new Set([...registered, ...voters])].filter(
    (id) => broker.reaches(id) && (metadata.online.has(id) || !registered.includes(id)),
  )
  await health.refresh(
    running.filter((id) => registered.includes(id)),
    options.signal,
  )
  // An interrupted refresh forgets impairments.
  if (options.signal?.aborted) throw options.signal.reason

  const limits = new ReplicaLimits({ ...parts, metadata })
  const room = new Map(running.map((id) => [id, limits.roomOn(id)]))
  const altered = { ...stored, replicationFactor, isSingleCopyChosen: replicationFactor === 1 }
  const targets = planReplicaCount(
    altered,
    room,
    (partition, id) => room.has(id) && health.seemsIntact(stored, partition, id),
  )
  const placed = [...targets.values()].flat()
  const missing = targets.size * replicationFactor - placed.length
  if (missing > 0) throw limits.exceeded(name, missing, running)

  const moving = withMoves(altered, targets)
  if (dryRun) limits.requireRoom(moving, stored, options)
  const isChanged =
    targets.size > 0 ||
    replicationFactor !== stored.replicationFactor ||
    hasUnconfirmedSingleCopy(stored)
  if (!dryRun && isChanged) {
    const added = [...new Set(placed)].filter((id) => !registered.includes(id))
    await addBrokers({ ...parts, metadata }, added, options)
    const revision = await limits.write(moving, stored, options)
    if (revision === undefined) return alterReplicas(request, parts, options)
  }
  return AlterReplicasResponse.create({ header: store.header() })
}
