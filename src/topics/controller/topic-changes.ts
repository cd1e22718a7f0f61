import { type CancelSignal, withLinkedSource } from '../../base/async/cancel-signal.js'
import { type Caller, essentialTopicController, topicController } from '../../base/caller.js'
import { excerpt } from '../../base/encoding/quoting.js'
import { hasCode, MetastoreError, messageOf } from '../../base/errors/errors.js'
import { toHexId } from '../../base/ids.js'
import { pause } from '../../base/time/clock.js'
import { defaultReplicationFactor } from '../../domain/keys/topic-names.js'
import type { CallerOptions } from '../../store/index.js'
import {
  type AlterTopicConfigRequest,
  AlterTopicConfigResponse,
  type Broker,
  type CreatePartitionsRequest,
  CreatePartitionsResponse,
  type CreateTopicRequest,
  CreateTopicResponse,
  type DeleteTopicRequest,
  DeleteTopicResponse,
  type ElectPreferredLeadersRequest,
  ElectPreferredLeadersResponse,
  isAtRevision,
  ListBrokersRequest,
  type Reassignment,
  type ReassignPartitionsRequest,
  ReassignPartitionsResponse,
  type TxnResponse,
} from '../../wire/index.js'
import type { Catalog, FoundTopic } from './catalog.js'
import type { BrokerContext } from './context.js'
import type { LocalBroker } from './local-broker.js'
import type { Brokers } from './metadata/brokers.js'
import { lineagesOf } from './metadata/lineage.js'
import {
  allHostsOf,
  deletionKey,
  encodeDeletion,
  encodeTopic,
  groupIdOf,
  hostsOf,
  leadersOf,
  type TopicMetadata,
  topicKey,
  withMoves,
} from './metadata/metadata-schema.js'
import { put, remove, removeAll, txn } from './metadata/requests.js'
import { availableBrokers, type BrokerDemand } from './placement/available-brokers.js'
import {
  checkTopic,
  isCompleteAssignment,
  placePartitions,
  type TopicSpec,
} from './placement/placement.js'
import { ReplicaLimits } from './placement/replica-limits.js'
import { readConfig } from './retention.js'
import { within } from './within.js'

/** Total time a request may wait for brokers and leaders. */
export const callTimeoutMs = 30_000
/** Partitions reject appends during a leadership transfer, so transfers are batched. */
const leadersPerBatch = 32
/** How long one batch may take. */
const moveTimeoutMs = 5_000
const moveRetryMs = 50
/** How long a deletion waits until the partitions have stopped everywhere. */
const deleteTimeoutMs = 10_000

export interface TopicChangesParts
  extends Pick<BrokerContext, 'store' | 'clock' | 'counts' | 'capacity'> {
  readonly broker: LocalBroker
  readonly brokers: Brokers
  readonly catalog: Catalog
}

/** Creates and deletes topics: first the metadata, then the partitions on every broker. */
export class TopicChanges {
  readonly #parts: TopicChangesParts
  readonly #limits: ReplicaLimits

  constructor(parts: TopicChangesParts) {
    this.#parts = parts
    const { store, capacity, broker } = parts
    this.#limits = new ReplicaLimits({ store, capacity, metadata: broker.metadata })
  }

  /**
   * Resolves when all partitions have leaders, or after 30 s. Rolls back if a partition cannot
   * start.
   * @throws MetastoreError `invalid-topic`, `topic-exists`, `too-few-brokers`,
   * `too-many-replicas`, `partition-failed`
   */
  async create(
    request: CreateTopicRequest,
    options: CallerOptions,
    deadlineMs: number,
  ): Promise<CreateTopicResponse> {
    const { catalog } = this.#parts
    const existing = await admitCreation(catalog, request, options)
    if (existing !== undefined) {
      requireSame(existing.stored, request)
      await this.#untilLed(existing.stored, deadlineMs, options)
      return this.#describe(existing.stored, options)
    }
    const isSingleCopyChosen = request.replicationFactor === 1
    const planned = { ...(await this.#plan(demandOf(request), options)), isSingleCopyChosen }
    if (request.dryRun) {
      this.#limits.requireRoom(planned, undefined, options)
      return CreateTopicResponse.create(await catalog.preview(planned, options))
    }
    const stored = await this.#addMetadata(planned, options)
    // The topic was created concurrently, or a broker was unregistered or got other replicas.
    if (stored === undefined) return this.create(request, options, deadlineMs)
    this.#parts.counts.created++
    try {
      await this.#untilLed(stored, deadlineMs, options)
    } catch (error) {
      if (hasCode(error, 'partition-failed')) await this.#delete(stored, new Map(), options)
      throw error
    }
    return this.#describe(stored, options)
  }

  /**
   * Resolves when all partitions have stopped on all their brokers, or after 10 s.
   * @throws MetastoreError `topic-not-found`
   */
  async delete(request: DeleteTopicRequest, options: CallerOptions): Promise<DeleteTopicResponse> {
    const found = await this.#parts.catalog.get(request, 'write', {
      ...options,
      linearizable: true,
    })
    await this.#parts.broker.archiveFlush.before(found.stored, options.signal)
    const response = await this.#delete(found.stored, brokersOf(found), options)
    return response ?? this.delete(request, options)
  }

  /**
   * Adds partitions and resolves like {@link create}. A start failure only produces a warning:
   * other partitions may already have records, and group IDs must never be reused.
   * @throws MetastoreError `topic-not-found`, `invalid-topic`, `too-few-brokers`,
   * `too-many-replicas`
   */
  async createPartitions(
    request: CreatePartitionsRequest,
    options: CallerOptions,
    deadlineMs = this.#deadlineMs(),
  ): Promise<CreatePartitionsResponse> {
    const { name, partitions: wanted } = request
    const stored = await this.#get(name, options)
    const present = stored.partitions.length
    const spec = { name, partitions: wanted, replicationFactor: stored.replicationFactor }
    checkTopic(spec)
    if (wanted < present) {
      const message = `topic ${excerpt(name)} already has ${present} partitions: the partition count cannot be reduced`
      throw new MetastoreError('invalid-topic', message)
    }
    const added = { ...spec, partitions: wanted - present, mayStartShort: true, dryRun: false }
    const { partitions } = await this.#plan(added, options)
    const larger = { ...stored, partitions: [...stored.partitions, ...partitions] }
    const modRevision = await this.#update(larger, stored, options)
    if (modRevision === undefined) return this.createPartitions(request, options, deadlineMs)
    const failures: string[] = []
    try {
      await this.#untilLed({ ...larger, modRevision }, deadlineMs, options)
    } catch (error) {
      if (!hasCode(error, 'partition-failed')) throw error
      failures.push(error.message)
    }
    const { header, topic, warnings } = await this.#describe(larger, options)
    return CreatePartitionsResponse.create({ header, topic, warnings: [...failures, ...warnings] })
  }

  /** @throws MetastoreError `topic-not-found`, `invalid-topic` */
  async alterConfig(
    request: AlterTopicConfigRequest,
    options: CallerOptions,
  ): Promise<AlterTopicConfigResponse> {
    const stored = await this.#get(request.name, options)
    const config = new Map(stored.config)
    for (const { name, value } of request.config) {
      const number = readConfig(name, value)
      if (number === undefined) config.delete(name)
      else config.set(name, number)
    }
    const altered = { ...stored, config }
    const modRevision = await this.#update(altered, stored, options, essentialTopicController)
    if (modRevision === undefined) return this.alterConfig(request, options)
    const { header, topic } = await this.#parts.catalog.get(
      { name: stored.name, topicId: stored.id },
      'write',
      options,
    )
    return AlterTopicConfigResponse.create({ header, topic })
  }

  /** @throws MetastoreError `topic-not-found`, `invalid-topic`, `too-many-replicas` */
  async reassign(
    request: ReassignPartitionsRequest,
    options: CallerOptions,
  ): Promise<ReassignPartitionsResponse> {
    const { brokers, store } = this.#parts
    const stored = await this.#get(request.name, options)
    const known = await brokers.list(ListBrokersRequest.create({ linearizable: true }), options)
    const voters = (await brokers.voters(options)).length
    const targets = new Map(
      request.reassignments.map((each) => [
        each.partition,
        targetOf(stored, each, known.brokers, voters),
      ]),
    )
    const modRevision = await this.#update(withMoves(stored, targets), stored, options)
    if (modRevision === undefined) return this.reassign(request, options)
    return ReassignPartitionsResponse.create({ header: store.header() })
  }

  /** @throws MetastoreError `topic-not-found` */
  async electPreferred(
    { name }: ElectPreferredLeadersRequest,
    options: CallerOptions,
  ): Promise<ElectPreferredLeadersResponse> {
    const stored = await this.#get(name, options)
    await this.#untilPreferred(stored, this.#deadlineMs(), options)
    return ElectPreferredLeadersResponse.create(await this.#describe(stored, options))
  }

  /** @throws MetastoreError `topic-not-found` */
  async #get(name: string, options: CallerOptions): Promise<TopicMetadata> {
    const wanted = { name, topicId: 0 }
    const found = await this.#parts.catalog.get(wanted, 'write', { ...options, linearizable: true })
    return found.stored
  }

  /** @throws MetastoreError `too-few-brokers`, `too-many-replicas` */
  async #plan(demand: TopicSpec & BrokerDemand, options: CallerOptions): Promise<TopicMetadata> {
    const { metadata } = this.#parts.broker
    const { name, replicationFactor } = demand
    const brokers = await availableBrokers(demand, this.#parts, options)
    const spec = { ...demand, replicationFactor: Math.min(replicationFactor, brokers.length) }
    const candidateOf = (id: bigint) => {
      return { id, preferred: metadata.loadOf(id).preferred, room: this.#limits.roomOn(id) }
    }
    const place = () => placePartitions(spec, brokers.map(candidateOf))
    // Only a write is checked against current metadata, so a dry run or a rejection catches up first.
    let partitions = spec.dryRun ? undefined : place()
    if (partitions === undefined) {
      await metadata.catchUp(options)
      partitions = place()
    }
    if (partitions === undefined)
      throw this.#limits.exceeded(name, spec.partitions * spec.replicationFactor, brokers)
    const empty = { id: 0, modRevision: 0, moves: new Map(), leaving: new Map(), config: new Map() }
    return { ...empty, name, replicationFactor, partitions }
  }

  /** Like {@link ReplicaLimits.write}, but a request that changes nothing takes no space. */
  async #update(
    topic: TopicMetadata,
    stored: TopicMetadata,
    options: CallerOptions,
    writer?: Caller,
  ): Promise<number | undefined> {
    if (encodeTopic(topic).equals(encodeTopic(stored))) return stored.modRevision
    return this.#limits.write(topic, stored, options, writer)
  }

  /** Returns the stored metadata, or undefined if it changed concurrently. */
  async #addMetadata(
    planned: TopicMetadata,
    options: CallerOptions,
  ): Promise<TopicMetadata | undefined> {
    const id = await this.#limits.write(planned, undefined, options)
    return id === undefined ? undefined : { ...planned, id, modRevision: id }
  }

  async #describe(stored: TopicMetadata, options: CallerOptions): Promise<CreateTopicResponse> {
    const name = { name: stored.name, topicId: stored.id }
    const { header, topic } = await this.#parts.catalog.get(name, 'write', options)
    const warnings = topic.partitions
      .filter(({ leaderId }) => leaderId === 0n)
      .map(({ partition }) => `partition ${partition} has no leader yet`)
    return CreateTopicResponse.create({ header, topic, warnings })
  }

  /**
   * Waits until every partition has a leader, if possible the preferred one.
   * @throws MetastoreError `partition-failed`
   */
  async #untilLed(
    stored: TopicMetadata,
    deadlineMs: number,
    options: CallerOptions,
  ): Promise<void> {
    const { broker, clock } = this.#parts
    const { metadata } = broker
    const { name, partitions, id, modRevision } = stored
    const isGone = () => metadata.revision >= modRevision && metadata.topics.get(name)?.id !== id
    let led = 0
    const areAllLed = () => {
      while (led < partitions.length && metadata.leaderOf(name, led) !== undefined) led++
      return led === partitions.length
    }
    const startedMs = clock.nowMs()
    await within(clock, Math.max(0, deadlineMs - startedMs), options.signal, async (signal) => {
      await withLinkedSource(signal, async (source) => {
        const areLed = metadata.until(() => isGone() || areAllLed(), source)
        await Promise.race([areLed, this.#startFailure(stored, source)])
        source.abort(undefined)
      })
    })
    this.#parts.counts.leaderWaits.add((clock.nowMs() - startedMs) / 1000)
    await this.#untilPreferred(stored, deadlineMs, options)
  }

  async #untilPreferred(
    stored: TopicMetadata,
    deadlineMs: number,
    options: CallerOptions,
  ): Promise<void> {
    const { broker, clock } = this.#parts
    const { name, partitions } = stored
    const misplaced = [...partitions.keys()].filter(
      (each) => broker.metadata.leaderOf(name, each)?.leaderId !== partitions[each]?.[0],
    )
    while (misplaced.length > 0 && clock.nowMs() < deadlineMs) {
      const batch = misplaced.splice(0, leadersPerBatch)
      const timeoutMs = Math.min(moveTimeoutMs, deadlineMs - clock.nowMs())
      await within(clock, timeoutMs, options.signal, async (signal) => {
        await Promise.all(batch.map((each) => this.#moveToPreferred(stored, each, signal)))
      })
    }
  }

  #deadlineMs(): number {
    return this.#parts.clock.nowMs() + callTimeoutMs
  }

  /** Rejects if a broker cannot start its partitions. Unreachable brokers may start them later. */
  #startFailure(
    { id, modRevision, name, partitions }: TopicMetadata,
    signal: CancelSignal,
  ): Promise<never> {
    const started = { topicId: id, revision: modRevision }
    return new Promise((_resolve, reject) => {
      for (const broker of new Set(partitions.flat())) {
        this.#parts.broker.ask(broker, { started }, signal).catch((error: unknown) => {
          if (signal.aborted || isDeliveryFailure(error)) return
          const message = `topic ${excerpt(name)}: broker ${toHexId(broker)} cannot start its partitions: ${messageOf(error)}`
          reject(new MetastoreError('partition-failed', message, { cause: error }))
        })
      }
    })
  }

  /** Does nothing when the preferred leader is offline. */
  async #moveToPreferred(
    { id, name, partitions }: TopicMetadata,
    partition: number,
    signal: CancelSignal,
  ): Promise<void> {
    const { broker, clock } = this.#parts
    const { metadata } = broker
    const targetId = partitions[partition]?.[0] ?? 0n
    const groupId = groupIdOf(id, partition)
    while (!signal.aborted && metadata.online.has(targetId)) {
      const leader = metadata.leaderOf(name, partition)?.leaderId
      if (leader === undefined || leader === targetId) return
      try {
        await broker.ask(leader, { targetId, groupId }, signal)
        await metadata.until(() => metadata.leaderOf(name, partition)?.leaderId !== leader, signal)
      } catch {
        // The leader has already changed, or the preferred leader has not started yet.
        await pause(clock, moveRetryMs, signal)
      }
    }
  }

  /** Returns undefined if the metadata changed concurrently. */
  async #delete(
    stored: TopicMetadata,
    names: ReadonlyMap<bigint, string>,
    options: CallerOptions,
  ): Promise<DeleteTopicResponse | undefined> {
    const { name, id: topicId, partitions } = stored
    const { succeeded, header } = await this.#removeMetadata(stored, options)
    if (!succeeded) return undefined
    const { counts } = this.#parts
    counts.deleted++
    counts.partitionsDeleted += partitions.length
    const failures = await this.#untilStopped(stored, header?.revision ?? 0, options)
    const isStopped = (_: unknown, partition: number) =>
      !hostsOf(stored, partition).some((id) => failures.has(id))
    return DeleteTopicResponse.create({
      header,
      name,
      topicId,
      partitionsDeleted: partitions.length,
      raftGroupsStopped: partitions.filter(isStopped).length,
      failures: [...failures].map(([id, error]) => {
        const broker = `broker ${excerpt(names.get(id) ?? '')} (${toHexId(id)})`
        return `${broker} has not stopped its partitions yet: ${messageOf(error)}`
      }),
    })
  }

  /** A deletion frees space, so it goes ahead even if there is none for its record. */
  async #removeMetadata(
    { name, id, modRevision }: TopicMetadata,
    options: CallerOptions,
  ): Promise<TxnResponse> {
    const { store } = this.#parts
    const conditions = [isAtRevision(topicKey(name), modRevision)]
    const removals = [remove(topicKey(name)), removeAll(leadersOf(name)), removeAll(lineagesOf(id))]
    const record = put(deletionKey(id), encodeDeletion({ name, isSwept: false }))
    try {
      const essential = { ...options, caller: essentialTopicController }
      return await store.txn(txn(conditions, [...removals, record]), essential)
    } catch (error) {
      if (!hasCode(error, 'no-space')) throw error
      return store.txn(txn(conditions, removals), { ...options, caller: topicController })
    }
  }

  /**
   * Queries the topic's brokers in parallel. Returns an error for each that has not stopped its
   * partitions.
   */
  async #untilStopped(
    stored: TopicMetadata,
    revision: number,
    options: CallerOptions,
  ): Promise<Map<bigint, unknown>> {
    const { broker, clock } = this.#parts
    const failures = new Map<bigint, unknown>()
    const waits = allHostsOf(stored).map(async (id) => {
      const ask = async (signal: CancelSignal): Promise<void> => {
        await broker.ask(id, { stopped: { topicId: stored.id, revision } }, signal)
      }
      try {
        if (!broker.reaches(id)) throw new MetastoreError('unreachable', 'broker is unreachable')
        const isDone = await within(clock, deleteTimeoutMs, options.signal, ask)
        if (!isDone) throw new MetastoreError('request-timed-out')
      } catch (error) {
        failures.set(id, error)
      }
    })
    await Promise.all(waits)
    return failures
  }
}

/**
 * Validates and authorizes the request. Returns the topic if it already exists.
 * @throws MetastoreError `invalid-topic`, or any error from {@link Catalog.require}
 */
export async function admitCreation(
  catalog: Catalog,
  request: CreateTopicRequest,
  options: CallerOptions,
): Promise<FoundTopic | undefined> {
  checkTopic(demandOf(request))
  const existing = await catalog.find({ name: request.name, topicId: 0 }, true, options)
  catalog.requireCurrent('write', request.name, options)
  return existing
}

/** A replication factor of 0 selects the default. */
function demandOf(request: CreateTopicRequest): TopicSpec & BrokerDemand {
  const { name, partitions, replicationFactor: given, dryRun } = request
  const replicationFactor = given || defaultReplicationFactor
  return { name, partitions, replicationFactor, mayStartShort: given === 0, dryRun }
}

/** @throws MetastoreError `topic-exists` */
function requireSame(
  { name, partitions, replicationFactor }: TopicMetadata,
  spec: TopicSpec,
): void {
  const hasSameFactor = spec.replicationFactor === 0 || spec.replicationFactor === replicationFactor
  if (partitions.length === spec.partitions && hasSameFactor) return
  const count = partitions.length === 1 ? '1 partition' : `${partitions.length} partitions`
  const message = `topic ${excerpt(name)} already exists with ${count} and replication factor ${replicationFactor}: give the same counts, or first change them with --partitions or --replicas of topic alter`
  throw new MetastoreError('topic-exists', message)
}

/**
 * Returns the target broker IDs, or the current replicas if none are given.
 * @throws MetastoreError `invalid-topic`
 */
function targetOf(
  { name, partitions, replicationFactor }: TopicMetadata,
  { partition, replicas }: Reassignment,
  brokers: readonly Broker[],
  voters: number,
): readonly bigint[] {
  const what = `partition ${partition} of topic ${excerpt(name)}`
  if (partitions[partition] === undefined) {
    throw new MetastoreError('topic-not-found', `${what} does not exist`)
  }
  if (replicas.length === 0) return partitions[partition]
  const ids = replicas.map(({ brokerId, name: broker }) => {
    const known = brokers.find((each) =>
      brokerId === 0n ? each.name === broker : each.brokerId === brokerId,
    )
    if (known !== undefined) return known.brokerId
    const message = `cannot move ${what} to ${excerpt(broker) || toHexId(brokerId)}: not a registered broker`
    throw new MetastoreError('invalid-topic', message)
  })
  if (isCompleteAssignment(ids, replicationFactor, voters)) return ids
  const message = `${what} needs exactly ${Math.min(replicationFactor, voters)} distinct brokers, one per replica`
  throw new MetastoreError('invalid-topic', message)
}

function brokersOf({ topic }: FoundTopic): ReadonlyMap<bigint, string> {
  const replicas = topic.partitions.flatMap((each) => [...each.replicas, ...each.movingTo])
  return new Map(replicas.map(({ brokerId, name }) => [brokerId, name]))
}

/** Whether the error says nothing about the broker's partitions, unlike `partition-failed`. */
function isDeliveryFailure(error: unknown): boolean {
  return hasCode(error, 'no-leader', 'server-stopped', 'context-canceled', 'too-many-requests')
}
