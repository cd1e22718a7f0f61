import type { Job } from '../../base/async/jobs.js'
import { anonymous } from '../../base/caller.js'
import { emptyBuffer } from '../../base/encoding/bytes.js'
import { hasCode, MetastoreError } from '../../base/errors/errors.js'
import { type Logger, RateLimitedLogger } from '../../base/logging/logger.js'
import type { Clock } from '../../base/time/clock.js'
import type { CallerOptions, ReplicatedStore } from '../../store/index.js'
import type {
  AcceptDataLossRequest,
  AlterReplicasRequest,
  AppendManyRequest,
  AppendRequest,
  AppendResponse,
  CreateTopicRequest,
  CreateTopicResponse,
  DescribeQuorumRequest,
  DescribeTopicRequest,
  DescribeTopicResponse,
  ExportRecordsRequest,
  ExportRecordsResponse,
  ReadRequest,
  ReadResponse,
  WaitRequest,
  WaitResponse,
} from '../../wire/index.js'
import type { PartitionGroups } from '../partitions/index.js'
import { acceptLoss } from './accept-loss.js'
import type { AdmittedOptions } from './access.js'
import { logTopicError } from './broker-jobs.js'
import { Catalog } from './catalog.js'
import { startSweeper } from './deletions.js'
import { Readiness } from './health/readiness.js'
import type { TopicCounts } from './health/topic-counts.js'
import { type BrokerNetwork, LocalBroker } from './local-broker.js'
import { Brokers } from './metadata/brokers.js'
import { type BackupDatabase, startMetadataBackup } from './metadata/metadata-backup.js'
import { groupIdOf } from './metadata/metadata-schema.js'
import { startHealer } from './placement/healer.js'
import { type ReplicaCapacity, replicaCapacity } from './placement/replica-capacity.js'
import { alterReplicas } from './placement/replica-count.js'
import { Resizer } from './placement/resizer.js'
import { describeQuorum } from './quorum.js'
import type { RecoverySources } from './recovery/sources.js'
import { AppendOrder, type OrderOptions } from './routing/append-order.js'
import type { RecordArchive } from './routing/archive-flush.js'
import { BackupFeed } from './routing/backup-feed.js'
import { PartitionCalls } from './routing/partition-calls.js'
import { chargeBatches, chargePoll } from './routing/pending-memory.js'
import { indexesOf } from './routing/record-waits.js'
import { admitCreation, callTimeoutMs, TopicChanges } from './topic-changes.js'

export interface TopicsOptions {
  readonly store: ReplicatedStore
  readonly network: BrokerNetwork
  readonly sources: RecoverySources
  /** Called once topics or brokers exist. */
  readonly openGroups: () => Promise<PartitionGroups>
  /** Opens the database for {@link startMetadataBackup}. Undefined disables the backup. */
  readonly openBackup?: (() => Promise<BackupDatabase>) | undefined
  readonly clock: Clock
  readonly logger: Logger
  readonly counts: TopicCounts
  /** See {@link replicaCapacity}. */
  readonly heapBytes?: number | undefined
  readonly memoryBytes?: number | undefined
  readonly maxReplicas?: number | undefined
  /** A broker is offline after this long without a heartbeat. */
  readonly brokerTimeoutSeconds: number
}

export type AppendOptions = CallerOptions & OrderOptions

const maxBatchesPerRequest = 1000

type Handler<Request, Response> = (request: Request, options: CallerOptions) => Promise<Response>

type TopicRequest = { readonly name: string; readonly topicId?: number }

/** Components that run once topic metadata exists. */
interface Work {
  readonly broker: LocalBroker
  readonly capacity: ReplicaCapacity
  readonly backup: Job | undefined
  readonly healer: Job
  readonly sweeper: Job
  readonly resizer: Resizer
  readonly readiness: Readiness
  readonly changes: TopicChanges
  readonly partitions: PartitionCalls
}

/** Serves brokers, topics and records on one member. Inactive until topics are used. */
export class Topics {
  readonly brokers: Brokers
  readonly catalog: Catalog
  /** Undefined until topics are in use. */
  feed: BackupFeed | undefined
  /** Set by a continuous backup that includes records. */
  archive: RecordArchive | undefined
  readonly delete = this.#change((changes) => changes.delete)
  readonly createPartitions = this.#change((changes) => changes.createPartitions)
  readonly alterConfig = this.#change((changes) => changes.alterConfig)
  readonly reassign = this.#change((changes) => changes.reassign)
  readonly electPreferred = this.#change((changes) => changes.electPreferred)
  readonly #options: TopicsOptions
  readonly #warnings: RateLimitedLogger
  readonly #appendOrder: AppendOrder
  #work: Promise<Work> | undefined
  #isClosed = false

  /** Starts as soon as metadata exists, which another member may write first. */
  constructor(options: TopicsOptions) {
    this.#options = options
    const { store, clock } = options
    const logger = options.logger.with({ caller: 'topics/controller/topics.ts' })
    this.#warnings = new RateLimitedLogger(logger, clock)
    this.#appendOrder = new AppendOrder(clock, store.budget.requests)
    this.brokers = new Brokers(store)
    this.catalog = new Catalog(store)
    store.cluster.beforeRemoval(async (id, signal) => {
      if (store.status.isPrefixReserved) await (await this.#begin()).resizer.drain(id, signal)
    })
    options.counts.awaitedReplicas = () => this.#awaitedReplicas()
    store.onTopics(() => this.#beginSoon())
    if (store.status.isPrefixReserved) this.#beginSoon()
  }

  /** See {@link TopicChanges.create}. */
  async create(request: CreateTopicRequest, options: CallerOptions): Promise<CreateTopicResponse> {
    const deadlineMs = this.#options.clock.nowMs() + callTimeoutMs
    const { changes } = await this.#beginAfter(() => admitCreation(this.catalog, request, options))
    return changes.create(request, options, deadlineMs)
  }

  /** Like {@link Catalog.describe}, with each partition's health. */
  async describe(
    request: DescribeTopicRequest,
    options: CallerOptions,
  ): Promise<DescribeTopicResponse> {
    const { header, topic } = await this.catalog.describe(request, options)
    // Until the partitions are open, their health is unknown, and would read as good.
    const work = await this.#work?.catch(() => undefined)
    return { header, topic: topic && (work?.broker.health.annotate(topic) ?? topic) }
  }

  /** See {@link acceptLoss}. */
  async acceptLoss({ name, partition }: AcceptDataLossRequest, options: CallerOptions) {
    const wanted = { name, topicId: 0 }
    const { stored } = await this.catalog.get(wanted, 'write', { ...options, linearizable: true })
    const { clock, store } = this.#options
    const { broker, partitions } = await this.#begin()
    const parts = { broker, partitions, clock, store }
    return { ...(await acceptLoss(stored, partition, parts, options)), header: store.header() }
  }

  /** See {@link alterReplicas}. */
  async alterReplicas(request: AlterReplicasRequest, options: CallerOptions) {
    const { clock, store } = this.#options
    const { catalog, brokers } = this
    const { broker, capacity } = await this.#beginToChange(request, options)
    return alterReplicas(request, { store, clock, capacity, broker, brokers, catalog }, options)
  }

  /** See {@link describeQuorum}. */
  async quorum(request: DescribeQuorumRequest, options: CallerOptions) {
    const wanted = { name: request.name, topicId: 0 }
    const { stored } = await this.catalog.get(wanted, 'read', options)
    const admitted = await this.#admit('read', [stored.name], options)
    const { broker } = await this.#begin()
    const { clock, store } = this.#options
    const quorum = await describeQuorum(stored, broker, clock, admitted)
    return { ...quorum, header: store.header() }
  }

  /** See {@link PartitionCalls.append}. */
  async append(request: AppendRequest, options: AppendOptions): Promise<AppendResponse> {
    const admitted = await this.#admit('write', [request.topic], options)
    const { partitions } = await this.#begin()
    return this.#appendOrder.append(request, () => partitions.append(request, admitted), options)
  }

  /**
   * Starts one append per batch, and returns their outcomes in the same order. None waits for a
   * leader, because a thousand that poll for one would keep the member busy.
   */
  async appendMany(
    { topic, topicId, batches }: AppendManyRequest,
    options: AppendOptions,
  ): Promise<Promise<AppendResponse>[]> {
    const admitted = { ...(await this.#admit('write', [topic], options)), skipsLeaderWait: true }
    if (batches.length > maxBatchesPerRequest) {
      const message = `the request has ${batches.length} batches, but the limit is ${maxBatchesPerRequest}: split it`
      throw new MetastoreError('request-too-large', message)
    }
    const { partitions } = await this.#begin()
    const memory = chargeBatches(this.#options.store.budget, batches.length, options)
    const outcomes = batches.map(({ partition, records, producerId, sequence }) => {
      const request = { topic, topicId, partition, records, producerId, sequence }
      return this.#appendOrder.append(request, () => partitions.append(request, admitted), options)
    })
    void Promise.allSettled(outcomes).then(() => memory[Symbol.dispose]())
    return outcomes
  }

  /** See {@link PartitionCalls.read}. */
  async read(request: ReadRequest, options: CallerOptions): Promise<ReadResponse> {
    const admitted = await this.#admit('read', [request.topic], options)
    const { budget } = this.#options.store
    using _ = request.waitMs > 0 ? chargePoll(budget, 1, options) : undefined
    const found = await (await this.#begin()).partitions.read(request, admitted)
    this.#requireStillReadable(request.topic, options)
    return found
  }

  /** See {@link PartitionCalls.follow}. */
  async *follow(request: ReadRequest, options: CallerOptions): AsyncGenerator<ReadResponse, void> {
    const admitted = await this.#admit('read', [request.topic], options)
    for await (const found of (await this.#begin()).partitions.follow(request, admitted)) {
      this.#requireStillReadable(request.topic, options)
      if (found.records.length > 0) yield found
    }
  }

  /** See {@link PartitionCalls.wait}. A forbidden topic is ready, so it fails only its own reader. */
  async wait(request: WaitRequest, options: CallerOptions): Promise<WaitResponse> {
    const names = new Set(request.partitions.map(({ topic }) => topic))
    if (names.size === 0) return { ready: [] }
    let admitted: AdmittedOptions
    try {
      admitted = await this.#admit('read', names, options)
    } catch (error) {
      if (!hasCode(error, 'permission-denied')) throw error
      const denied = this.#forbidden(names, options)
      return { ready: indexesOf(request.partitions, ({ topic }) => denied.has(topic)) }
    }
    using _ = chargePoll(this.#options.store.budget, request.partitions.length, options)
    return { ready: await (await this.#begin()).partitions.wait(request, admitted) }
  }

  #forbidden(names: Iterable<string>, options: CallerOptions): Set<string> {
    const denied = new Set<string>()
    for (const name of names) {
      try {
        this.catalog.require('read', name, options)
      } catch (error) {
        if (!hasCode(error, 'permission-denied')) throw error
        denied.add(name)
      }
    }
    return denied
  }

  /**
   * See {@link PartitionCalls.exportRecords}. As for a snapshot, the API requires the root role.
   * @param skipsHeld returns nothing for a partition that a recovery holds. A continuous backup still has it in the timeline before.
   */
  async exportRecords(
    request: ExportRecordsRequest,
    options: CallerOptions,
    skipsHeld = false,
  ): Promise<ExportRecordsResponse> {
    const admitted = this.#admitted(options)
    const { broker, partitions } = await this.#begin()
    await broker.metadata.until(() => true, options.signal)
    if (
      skipsHeld &&
      request.endOffset === 0 &&
      broker.held.has(groupIdOf(request.topicId, request.partition))
    )
      return {
        offset: 0,
        endOffset: 0,
        nextOffset: 0,
        batches: [],
        summary: emptyBuffer,
        topicDeleted: false,
      }
    return partitions.exportRecords(request, admitted)
  }

  /** Whether a forced start has yet to claim or hold this member's partitions. */
  async isForcing(): Promise<boolean> {
    const work = await this.#work?.catch(() => undefined)
    return work?.broker.quorumless.isForcing === true || work?.broker.held.isSeeding === true
  }

  /** Takes this broker offline and stops its partitions. Idempotent. */
  async close(): Promise<void> {
    this.#isClosed = true
    const work = await this.#work?.catch(() => undefined)
    await work?.healer.close()
    await work?.sweeper.close()
    await work?.resizer.close()
    await work?.backup?.close()
    await work?.broker.close()
  }

  /** Exposes a method of {@link TopicChanges}, which exists only once topics are in use. */
  #change<Request extends TopicRequest, Response>(
    methodOf: (changes: TopicChanges) => Handler<Request, Response>,
  ): Handler<Request, Response> {
    return async (request, options) => {
      const { changes } = await this.#beginToChange(request, options)
      return methodOf(changes).call(changes, request, options)
    }
  }

  #admit(
    access: 'read' | 'write',
    names: Iterable<string>,
    options: CallerOptions,
  ): AdmittedOptions | Promise<AdmittedOptions> {
    return this.#options.store.auth.authorize(options, (current) => {
      for (const name of names) this.catalog.require(access, name, current)
      return this.#admitted(current)
    })
  }

  /** Call this right after authorizing the caller: it records which users and roles decided. */
  #admitted(options: CallerOptions): AdmittedOptions {
    return { ...options, admission: this.#options.store.auth.admissionOf(options.caller) }
  }

  /** Like a watch, a running request outlives its token but still requires read permission. */
  #requireStillReadable(topic: string, { caller }: CallerOptions): void {
    if (caller.bypassesAuth === true) return
    this.catalog.require('read', topic, { caller: { ...anonymous, user: caller.user } })
  }

  /** Waiting does not repair partition storage that cannot be opened. */
  async #awaitedReplicas(): Promise<string | undefined> {
    const work = await this.#work?.catch(() => undefined)
    return work?.readiness.obstacle()
  }

  #beginSoon(): void {
    if (this.#work !== undefined || this.#isClosed) return
    this.#begin().catch((error: unknown) =>
      logTopicError(this.#warnings, 'opening partition storage', error),
    )
  }

  #beginToChange({ name, topicId = 0 }: TopicRequest, options: CallerOptions): Promise<Work> {
    const current = { ...options, linearizable: true }
    return this.#beginAfter(() => this.catalog.get({ name, topicId }, 'write', current))
  }

  /** For a handler that begins with `check` itself: runs it early if there is anything to start. */
  async #beginAfter(check: () => Promise<unknown>): Promise<Work> {
    if (this.#work === undefined && !this.#isClosed) await check()
    return this.#begin()
  }

  /** Creates directories and starts jobs, so authorize the caller first. */
  #begin(): Promise<Work> {
    if (this.#isClosed) return Promise.reject(new MetastoreError('server-stopped'))
    this.#work ??= this.#open().catch((error: unknown) => {
      this.#work = undefined
      this.#options.counts.isStorageFailing = true
      throw error
    })
    return this.#work
  }

  async #open(): Promise<Work> {
    const { store, network, clock, logger, counts, brokerTimeoutSeconds } = this.#options
    const { openGroups, openBackup: open, heapBytes, maxReplicas, memoryBytes } = this.#options
    const capacity = replicaCapacity(heapBytes, maxReplicas, memoryBytes)
    const { sources } = this.#options
    const [groups, archivedEnds] = await Promise.all([openGroups(), sources.archivedEnds])
    const warnings = this.#warnings
    const broker = new LocalBroker({
      memberId: store.getRaftStatus().nodeId,
      store,
      groups,
      network,
      sources,
      archivedEnds,
      archive: () => this.archive,
      capacity,
      counts,
      clock,
      logger,
      brokerTimeoutSeconds,
      warnings,
    })
    counts.isStorageFailing = false
    this.feed = new BackupFeed(broker, clock)
    counts.waiting = () => broker.coordinator.waiting
    counts.unhealthy = () => broker.health.summary().totals
    counts.findings = () => broker.health.summary().findings
    const { catalog, brokers } = this
    const { metadata, health } = broker
    const refresh = async (name: string, options: CallerOptions): Promise<void> => {
      const found = await catalog.find({ name, topicId: 0 }, true, options)
      const revision = found?.stored.modRevision ?? 0
      await broker.metadata.until(() => broker.metadata.revision >= revision, options.signal)
    }
    return {
      broker,
      capacity,
      backup: open && startMetadataBackup({ store, clock, counts, warnings, open }),
      healer: startHealer({ store, clock, capacity, warnings, brokers, metadata: broker.metadata }),
      sweeper: startSweeper({ store, clock, warnings, metadata }),
      resizer: new Resizer({ store, clock, capacity, warnings, brokers, metadata, health }),
      readiness: new Readiness({ store, clock, capacity, broker, brokers, sources }),
      changes: new TopicChanges({ store, clock, counts, capacity, broker, brokers, catalog }),
      partitions: new PartitionCalls({ broker, clock, refresh, memory: store.budget.responses }),
    }
  }
}
