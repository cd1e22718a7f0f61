import type { CancelSignal } from '../../base/async/cancel-signal.js'
import type { Job } from '../../base/async/jobs.js'
import type { ClientId } from '../../base/budgets/fair-queue.js'
import { MetastoreError } from '../../base/errors/errors.js'
import { pause } from '../../base/time/clock.js'
import type { Transport } from '../../consensus/driver/index.js'
import {
  type Admission,
  AppendResponse,
  BrokerDone,
  type BrokerRequest,
  CopiesResponse,
  DescribeQuorumResponse,
  type ExportRecordsRequest,
  ExportRecordsResponse,
  FollowerStatus,
  ImpairmentsResponse,
  ReadResponse,
  ReplicaStatus,
  type WaitRequest,
  WaitResponse,
} from '../../wire/index.js'
import type { PartitionGroups } from '../partitions/index.js'
import { confirmAccess, mayRead, whileRunning } from './access.js'
import type { BrokerContext } from './context.js'
import { HealthMonitor } from './health/health-monitor.js'
import { Heartbeat } from './health/heartbeat.js'
import { acceptLocalLoss, impairmentOf } from './health/impairments.js'
import { epochStartsOf } from './metadata/lineage.js'
import { Metadata } from './metadata/metadata.js'
import { partitionOf, topicIdOf } from './metadata/metadata-schema.js'
import { QuorumlessPartitions } from './placement/quorumless-partitions.js'
import { Reconciler } from './placement/reconciler.js'
import { Coordinator } from './recovery/coordinator.js'
import { HeldPartitions } from './recovery/held-partitions.js'
import { OldReplicas } from './recovery/old-replicas.js'
import type { ArchivedEnds, RecoverySources } from './recovery/sources.js'
import { startCleaner } from './retention.js'
import { ArchiveFlush, type RecordArchive } from './routing/archive-flush.js'
import { BrokerCalls, brokerCallsId, waitingReadsId } from './routing/broker-calls.js'
import { confirmCurrent, describeLogEnd } from './routing/confirm-current.js'
import { readAsLeader } from './routing/leader-reads.js'
import { indexesOf, waitAsLeader } from './routing/record-waits.js'

/** Transports to the other members. */
export interface BrokerNetwork {
  transport(groupId: bigint): Transport
  /** Whether the member is connected. A disconnect may not have been detected yet. */
  isConnected(memberId: bigint): boolean
}

export interface LocalBrokerOptions extends BrokerContext {
  readonly network: BrokerNetwork
  readonly sources: RecoverySources
  readonly archivedEnds: ArchivedEnds
  /** A broker is offline after this long without a heartbeat. */
  readonly brokerTimeoutSeconds: number
  readonly archive: () => RecordArchive | undefined
}

/** Leaves a tenth of the transport's request slots for short polls. */
const maxLongPolls = 900
const shortPollMs = 500

/** A member's topic runtime. Non-brokers also watch the metadata, to locate partition leaders. */
export class LocalBroker {
  readonly memberId: bigint
  readonly metadata: Metadata
  readonly groups: PartitionGroups
  readonly reconciler: Reconciler
  readonly health: HealthMonitor
  readonly quorumless: QuorumlessPartitions
  readonly held: HeldPartitions
  readonly coordinator: Coordinator
  readonly archiveFlush: ArchiveFlush
  readonly #context: BrokerContext
  readonly #network: BrokerNetwork
  readonly #calls: BrokerCalls
  readonly #waitingReads: BrokerCalls
  /** The number of long polls in flight, by member. */
  readonly #longPolls = new Map<bigint, number>()
  readonly #oldReplicas: OldReplicas
  readonly #heartbeat: Heartbeat
  readonly #cleaner: Job

  /** Starts immediately and takes ownership of `groups`. */
  constructor(options: LocalBrokerOptions) {
    const { memberId, store, groups, network, clock, logger, counts, capacity, warnings } = options
    this.memberId = memberId
    this.groups = groups
    this.#context = options
    this.#network = network
    const metadata = new Metadata({ store, clock, warnings })
    this.metadata = metadata
    const ask = this.ask.bind(this)
    const reaches = this.reaches.bind(this)
    const held = new HeldPartitions({
      ...options,
      metadata,
      logger: logger.with({ caller: 'topics/controller/local-broker.ts' }),
      settled: (revision, signal) => this.reconciler.compared(revision, signal),
    })
    this.held = held
    this.archiveFlush = new ArchiveFlush({ ...options, metadata, reaches, ask })
    const isHeld = (id: bigint) => held.has(id)
    this.quorumless = new QuorumlessPartitions({ ...options, metadata, isHeld })
    this.health = new HealthMonitor({
      quorumless: this.quorumless,
      memberId,
      store,
      groups,
      metadata,
      clock,
      logger,
      reaches,
      ask,
    })
    this.reconciler = new Reconciler({
      memberId,
      store,
      groups,
      metadata,
      capacity,
      counts,
      clock,
      logger,
      ask,
      warnings,
      isHeld,
    })
    this.coordinator = new Coordinator({
      ...options,
      metadata,
      held,
      quorumless: this.quorumless,
      reaches,
      ask,
      onSeeded: () => this.reconciler.compareHeld(),
    })
    this.#oldReplicas = new OldReplicas({ ...options, metadata, held })
    this.#heartbeat = new Heartbeat({
      memberId,
      store,
      metadata,
      capacity,
      clock,
      warnings,
      leaseSeconds: options.brokerTimeoutSeconds,
    })
    this.#cleaner = startCleaner({ store, groups, metadata, clock, warnings })
    const callsOf = (id: bigint) =>
      new BrokerCalls(network.transport(id), (request, signal) => this.#handle(request, signal))
    this.#calls = callsOf(brokerCallsId)
    this.#waitingReads = callsOf(waitingReadsId)
  }

  /** Whether a request would reach the member now. */
  reaches(memberId: bigint): boolean {
    return memberId === this.memberId || this.#network.isConnected(memberId)
  }

  /** Sends a request to a broker, possibly this member. See {@link BrokerCalls.ask}. */
  ask(
    memberId: bigint,
    request: Partial<BrokerRequest>,
    signal: CancelSignal,
    client?: ClientId,
  ): Promise<Buffer> {
    if (memberId === this.memberId) return this.#handle(request, signal)
    const waitMs = (request.read ?? request.wait)?.waitMs ?? 0
    return waitMs > 0
      ? this.#askLongPoll(memberId, request, waitMs, signal, client)
      : this.#calls.ask(memberId, request, signal, client)
  }

  /** Waiting for a slot could take as long as another reader's poll, so the excess polls briefly. */
  async #askLongPoll(
    memberId: bigint,
    request: Partial<BrokerRequest>,
    waitMs: number,
    signal: CancelSignal,
    client: ClientId | undefined,
  ): Promise<Buffer> {
    const polls = this.#longPolls
    const count = polls.get(memberId) ?? 0
    if (count >= maxLongPolls) {
      await pause(this.#context.clock, Math.min(waitMs, shortPollMs), signal)
      const read = request.read && { ...request.read, waitMs: 1 }
      const wait = request.wait && { ...request.wait, waitMs: 1 }
      return this.#waitingReads.ask(memberId, { ...request, read, wait }, signal, client)
    }
    polls.set(memberId, count + 1)
    try {
      return await this.#waitingReads.ask(memberId, request, signal, client)
    } finally {
      polls.set(memberId, (polls.get(memberId) ?? 1) - 1)
    }
  }

  /** Goes offline and stops all partitions, keeping their data. Idempotent. */
  async close(): Promise<void> {
    await this.health.close()
    await this.quorumless.close()
    await this.coordinator.close()
    await this.#oldReplicas.close()
    await this.held.close()
    await this.#heartbeat.close()
    await this.#calls.close()
    await this.#waitingReads.close()
    await this.#cleaner.close()
    await this.reconciler.close()
    await this.groups.close()
    this.metadata.close()
  }

  #quorumOf(topicId: number): DescribeQuorumResponse {
    const ids = this.groups.list().filter((id) => topicIdOf(id) === topicId)
    const replicas = ids.flatMap((id) => {
      const status = this.groups.status(id)
      if (status === undefined) return []
      const { role, leaderId, term, commit, applied, endOffset, firstOffset, sizeBytes } = status
      const followers = status.followers.map(({ id: brokerId, match: matchIndex, lag }) => {
        return FollowerStatus.create({ brokerId, matchIndex, lag })
      })
      return ReplicaStatus.create({
        partition: partitionOf(id),
        brokerId: this.memberId,
        state: role,
        leaderId,
        term,
        commit,
        applied,
        endOffset,
        firstOffset,
        sizeBytes,
        followers,
        impaired: impairmentOf(this.memberId, status),
      })
    })
    return DescribeQuorumResponse.create({ replicas })
  }

  async #export(
    groupId: bigint,
    request: ExportRecordsRequest,
    signal: CancelSignal,
  ): Promise<Buffer> {
    const { groups } = this
    // As for a read, a backup has every append that was acknowledged before it.
    await confirmCurrent(this, this.#context.clock, groupId, signal)
    const page = await groups.exportRecords(groupId, request)
    return ExportRecordsResponse.encode(ExportRecordsResponse.create(page))
  }

  /** A forbidden topic is ready, so that its reader gets the error from a Read. */
  async #wait(
    wait: WaitRequest,
    admission: Admission | undefined,
    signal: CancelSignal,
  ): Promise<Buffer> {
    const { store, clock } = this.#context
    const denied = indexesOf(wait.partitions, ({ topic }) => !mayRead(store.auth, admission, topic))
    const ready = denied.length > 0 ? denied : await waitAsLeader(this.groups, clock, wait, signal)
    return WaitResponse.encode({ ready })
  }

  async #handle(request: Partial<BrokerRequest>, signal: CancelSignal): Promise<Buffer> {
    const { append, read, targetId, started, stopped, admission, groupId = 0n } = request
    const { groups, reconciler } = this
    const { auth } = this.#context.store
    if (request.wait !== undefined) return this.#wait(request.wait, admission, signal)
    confirmAccess(auth, request)
    if (append ?? read ?? request.exportRecords) this.#oldReplicas.requireCurrent(groupId)
    if (append !== undefined) {
      const { records, producerId, sequence } = append
      const origin = { producerId, sequence }
      const { baseOffset } = await groups.append(groupId, records, { signal, origin })
      return AppendResponse.encode({ baseOffset })
    }
    if (read !== undefined) {
      const { roomBytes = 0 } = request
      await confirmCurrent(this, this.#context.clock, groupId, signal)
      const found = await readAsLeader(groups, { groupId, read, roomBytes }, signal)
      // Access may have ended while the read waited.
      confirmAccess(auth, { ...request, admission: whileRunning(admission) })
      // Unlike the member that forwards a read, the leader knows the epoch that it serves.
      const lineage = read.withEpochs
        ? { epochs: epochStartsOf(this.metadata.lineages.get(groupId)) }
        : undefined
      return ReadResponse.encode({ ...found, lineage })
    }
    if (request.exportRecords !== undefined)
      return this.#export(groupId, request.exportRecords, signal)
    if (request.logEnd !== undefined) return describeLogEnd(groups, groupId)
    if (request.quorum !== undefined) {
      return DescribeQuorumResponse.encode(this.#quorumOf(request.quorum.topicId))
    }
    if (request.impairments !== undefined) {
      const { local } = this.health
      const { digest } = request.impairments
      return ImpairmentsResponse.encode(
        groupId === 0n ? local.report(digest) : local.reportOne(groupId),
      )
    }
    if (request.copies !== undefined)
      return CopiesResponse.encode({ copies: await this.held.describe(request.copies, signal) })
    if (targetId !== undefined) await groups.transferLeadership(groupId, targetId, { signal })
    else if (request.resume !== undefined) await this.held.resume(request.resume, signal)
    else if (request.archive !== undefined) await this.archiveFlush.here(request.archive, signal)
    else if (request.acceptLoss !== undefined) {
      await acceptLocalLoss(this.#context, groupId, () =>
        this.quorumless.acceptLoss(groupId, signal),
      )
    } else if (started !== undefined) {
      await reconciler.started(started.topicId, started.revision, signal)
    } else if (stopped !== undefined) {
      await reconciler.stopped(stopped.topicId, stopped.revision, signal)
    } else throw new MetastoreError('unimplemented')
    return BrokerDone.encode({})
  }
}
