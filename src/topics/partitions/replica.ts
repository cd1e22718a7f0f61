import { maxWaitingRequests } from '../../base/budgets/fair-budget.js'
import type { CancelSignal } from '../../base/cancel-signal.js'
import { asBuffer } from '../../base/encoding/bytes.js'
import { invariant, MetastoreError } from '../../base/errors/errors.js'
import type { PeerMessage, SnapshotRequest, WaitOptions } from '../../consensus/driver/index.js'
import { PendingRequest, PendingRequests } from '../../consensus/driver/pending-requests.js'
import { type ReadyHost, ReadyLoop } from '../../consensus/driver/ready-loop.js'
import { isNodeMessage } from '../../consensus/driver/transport.js'
import {
  defaultRaftLimits,
  type Entry,
  type LogPosition,
  type MemberId,
  type Message,
  noMember,
  Raft,
  type ReadState,
  type Ready,
  type SnapshotMetadata,
  type SoftState,
} from '../../consensus/raft/index.js'
import { invalidSequence, invalidSize, noOrigin, PendingAppend, PendingAppends } from './appends.js'
import { Campaigns } from './campaigns.js'
import { handleReplicaRequest, RecordSender, receiveRecords } from './catch-up.js'
import { DamageError } from './damage.js'
import { Idleness } from './idleness.js'
import { defaultTimeoutMs, PartitionLeader } from './partition-leader.js'
import { RecordAges } from './records/record-ages.js'
import {
  type AppendOrigin,
  encodedBytes,
  encodeRecords,
  encodeRemoval,
} from './records/record-batch.js'
import { type ExportedPage, type ExportRange, exportPage } from './records/record-export.js'
import type { ReadLimits, Retention } from './records/record-store.js'
import type { ReadRecords } from './records/records.js'
import { decodeBatchRequest, serveBatches } from './recovery/batch-requests.js'
import { abandonedHistory, Integrity, lostEntries } from './recovery/integrity.js'
import { decodeReportRequest, encodeReport } from './recovery/replica-reports.js'
import { proposalError, retriable } from './replica-errors.js'
import type { AppendOptions, ReadOptions, ReplicaOptions } from './replica-options.js'
import type { PartitionStatus } from './status.js'

const mebibyte = 1024 * 1024
const heartbeatTicks = 5
const electionTicks = 10
/** Unflushed record size that triggers a checkpoint. */
const checkpointBytes = 8 * mebibyte
/** Appends wait above this flush backlog. */
const maxNewBytes = 8 * checkpointBytes

/** A partition replica: a Raft group member whose state is the committed records. */
export class Replica implements ReadyHost {
  readonly #options: ReplicaOptions
  readonly #ages: RecordAges
  readonly #raft: Raft
  readonly #loop: ReadyLoop
  readonly #idleness: Idleness
  readonly #campaigns: Campaigns
  readonly #integrity: Integrity
  readonly #leadership: PartitionLeader
  readonly #appends = new PendingAppends()
  readonly #reads = new PendingRequests<PendingRequest<void>>({
    count: maxWaitingRequests,
    bytes: Number.POSITIVE_INFINITY,
  })
  readonly #sender: RecordSender
  #applied: LogPosition
  /** The last log index covered by the record store. */
  #checkpointIndex: number
  #checkpointing: Promise<void> | undefined
  /** Records received from the leader. `stored` resolves when they are durable. */
  #installing: { readonly stored: Promise<void>; readonly firstOffset: number } | undefined
  #stopped = false

  constructor(options: ReplicaOptions) {
    const { memberId, checkpoint, random, clock, transport, isPresent, isNew } = options
    const { hardState, entries, records, transfers: queue, scheduler } = options
    this.#options = options
    this.#ages = new RecordAges(records, clock, options.dateMs)
    this.#applied = checkpoint
    this.#checkpointIndex = checkpoint.index
    this.#raft = new Raft({
      id: memberId,
      electionTicks,
      heartbeatTicks,
      random,
      preVote: true,
      checkQuorum: true,
      configuration: checkpoint.configuration,
      hardState,
      applied: checkpoint.index,
      log: { previous: checkpoint, entries },
      limits: { ...defaultRaftLimits, maxUncommittedBytes: 32 * mebibyte },
    })
    const raft = this.#raft
    this.#loop = new ReadyLoop(this, { memberId, raft, transport, scheduler })
    const send = (messages: readonly PeerMessage[]) => transport.send(messages)
    this.#idleness = new Idleness({ memberId, raft, isPresent, send })
    const greet = (to: MemberId) => {
      send([{ type: 'heartbeat-response', from: memberId, to, term: raft.term, readRound: 0 }])
    }
    this.#campaigns = new Campaigns({ memberId, raft, isPresent, random, greet })
    this.#leadership = new PartitionLeader({ raft, clock, onWork: () => this.#wake() })
    this.#integrity = new Integrity({
      memberId,
      transport,
      clock,
      isPresent,
      isNew,
      sources: options.sources,
      raft,
      applied: () => this.#applied,
      resume: (request) => this.#resumeElection(request),
    })
    transport.start({
      receive: (message) => this.#loop.guard(() => this.#receive(message)),
      connected: () => {},
      receiveSnapshot: (request, pieces) => this.#receiveRecords(request, pieces),
      handleRequest: (from, request) => this.#handleRequest(from, request),
    })
    this.#sender = new RecordSender({
      records,
      transport,
      clock,
      queue,
      onEnded: (to, arrived) => {
        this.#loop.guard(() => raft.reportSnapshot(to, arrived))
        this.#loop.schedule()
      },
    })
    this.#campaigns.start(isNew)
    this.#loop.schedule()
  }

  get replicas(): readonly MemberId[] {
    const { voters, votersOutgoing } = this.#raft.configuration
    return voters.length === 0
      ? this.#options.replicas
      : [...new Set([...voters, ...votersOutgoing])]
  }

  /** Set while the log waits for disk space. */
  get #retired(): MetastoreError | undefined {
    return this.#options.space.stall.error
  }

  /** Includes learners. */
  get members(): readonly MemberId[] {
    return [...this.replicas, ...this.#raft.configuration.learners]
  }

  /** Memory used by unflushed records. */
  get newBytes(): number {
    return this.#options.records.newBytes
  }

  /** The term of the last applied entry. */
  get appliedTerm(): number {
    return this.#applied.term
  }

  /** Resolves when everything written so far is durable. */
  sync(): Promise<void> {
    const write = { checkpoint: undefined, entries: [], hardState: undefined, mustSync: true }
    return this.#options.store(write)
  }

  /** Gives up leadership and stays out of elections until {@link rebuilt}. */
  beginRepair(): Pick<ReplicaOptions, 'records' | 'transport'> {
    this.#integrity.repairing()
    for (const read of this.#reads) read.reject(new MetastoreError('leader-changed'))
    this.#sender.stopAll()
    this.#raft.stepDown()
    this.#wake()
    return this.#options
  }

  /** Ends a repair, or the rebuild of a replica that started with `sources`. */
  rebuilt(): void {
    this.#integrity.rebuilt()
  }

  /** Flushes new records to the store so that the log can be compacted. */
  makeCheckpoint(): Promise<void> {
    this.#checkpointing ??= this.#makeCheckpoint()
      .catch((error: unknown) => {
        if (!(error instanceof DamageError)) this.#loop.storageFailed(error)
      })
      .finally(() => {
        this.#checkpointing = undefined
        this.#loop.guard(() => this.#appends.submitWaiting())
      })
    return this.#checkpointing
  }

  status(): PartitionStatus {
    const { term, commit, applied, lastIndex, ...known } = this.#raft.status()
    const isRetired = this.#retired !== undefined
    const { role, leaderId } = isRetired
      ? ({ role: 'follower', leaderId: noMember } as const)
      : known
    const { endOffset, firstOffset, sizeBytes } = this.#options.records
    const followers = this.#raft.progress().map(({ id, match }) => {
      return { id, match, lag: lastIndex - match }
    })
    return {
      role,
      leaderId,
      term,
      commit,
      applied,
      endOffset,
      firstOffset,
      sizeBytes,
      replicas: this.replicas,
      followers,
      isRetired,
      condition: 'healthy',
    }
  }

  /** See `PartitionGroups.append`. */
  append(records: readonly Uint8Array[], options: AppendOptions): Promise<number> {
    const { origin = noOrigin } = options
    const sizeBytes = encodedBytes(records)
    const rejection =
      invalidSize(records.length, sizeBytes) ??
      this.#rejectionOf(sizeBytes, options) ??
      invalidSequence(origin)
    if (rejection !== undefined) return Promise.reject(rejection)
    if (this.#raft.status().role === 'leader') {
      // A retry needs no space, and its producer must learn the outcome.
      const committedAt = this.#options.records.offsetOf(origin)
      if (committedAt !== undefined) return Promise.resolve(committedAt)
      this.#options.space.admitAppend(records, this)
    }
    const deadlineMs = this.#deadlineMs(options)
    return new Promise((resolve, reject) => {
      const { signal } = options
      const request = [this.#appends, sizeBytes, deadlineMs, signal, resolve, reject] as const
      const pending = new PendingAppend(...request)
      this.#appends.begin(pending, origin.producerId, () => this.#submit(pending, records, origin))
    })
  }

  /** Returns false if the append has to wait for a flush, or for earlier ones to commit. */
  #submit(append: PendingAppend, records: readonly Uint8Array[], origin: AppendOrigin): boolean {
    if (this.newBytes > maxNewBytes && this.#raft.status().role === 'leader') return false
    const data = encodeRecords(records, origin, this.#ages.timestamp())
    const result = this.#raft.propose([{ data, attachment: append }])
    if (result.outcome === 'too-much-uncommitted') return false
    const error = proposalError(result, this.#options.groupId, this.#raft)
    if (error === undefined) this.#wake()
    else append.reject(error)
    return true
  }

  /** See `PartitionGroups.read`. */
  async read(offset: number, limits: ReadLimits, options: ReadOptions): Promise<ReadRecords> {
    const { records } = this.#options
    const { waitMs = 0, signal } = options
    if (offset === records.endOffset && waitMs > 0) await this.#nextRecords(waitMs, signal)
    return retriable(records.read(offset, limits))
  }

  exportRecords(range: ExportRange): Promise<ExportedPage> {
    return retriable(exportPage(this.#options.records, range))
  }

  /** See `PartitionGroups.removeOld`. */
  async removeOld({ maxAgeMs, maxBytes }: Retention): Promise<void> {
    const age = maxAgeMs === undefined ? undefined : await retriable(this.#ages.limit(maxAgeMs))
    const removal = await retriable(this.#options.records.findOld(age, maxBytes))
    if (removal === undefined || this.#stopped || this.#retired !== undefined) return
    this.#raft.propose([{ data: encodeRemoval(removal) }])
    this.#wake()
  }

  async confirmLeadership(options: WaitOptions): Promise<void> {
    if (this.#retired !== undefined) throw this.#retired
    await this.#leadership.confirm(options)
  }

  async transferLeadership(to: MemberId, options: WaitOptions): Promise<void> {
    if (this.#retired !== undefined) throw this.#retired
    await this.#leadership.transfer(to, options)
  }

  /** See `PartitionGroups.changeReplicas`. */
  async changeReplicas(replicas: readonly MemberId[], options: WaitOptions): Promise<void> {
    if (this.#retired !== undefined) throw this.#retired
    await this.#leadership.changeReplicas(replicas, options)
    // After a crash, the log alone would not show that the change committed, and the removed
    // replicas could not confirm it.
    await this.#checkpointing
    await this.makeCheckpoint()
  }

  #wake(): void {
    this.#idleness.wake()
    this.#loop.schedule()
  }

  tick(nowMs: number): void {
    if (this.#reads.count > 0) this.#reads.expire(nowMs)
    this.#leadership.conditions.check()
    if (this.#retired !== undefined) return
    this.#loop.guard(() => {
      if (this.#appends.count > 0) this.#appends.expire(nowMs)
      this.#appends.submitWaiting()
      if (this.#idleness.isIdle) {
        this.#idleness.idleTick()
        return
      }
      this.#raft.tick()
      this.#campaigns.tick()
      this.#idleness.ticked()
      this.#loop.run()
    })
  }

  /** Called when a peer process starts. */
  appeared(member: MemberId): void {
    if (!this.members.includes(member)) return
    this.#integrity.appeared()
    this.#loop.guard(() => this.#idleness.wake())
  }

  /** Called when a peer process goes down. */
  gone(member: MemberId): void {
    if (!this.members.includes(member)) return
    this.#sender.stop(member)
    this.#loop.guard(() => {
      if (this.#raft.status().leaderId === member) this.#leaderGone()
      else this.#idleness.memberGone()
      this.#loop.run()
    })
  }

  /** Called when the log stalls. Pending appends may still commit once there is space. */
  retire(): void {
    const error = new MetastoreError('leader-changed')
    for (const append of this.#appends) append.reject(error)
    this.#leadership.conditions.rejectPending(error)
  }

  resume(): void {
    this.#loop.guard(() => this.#wake())
  }

  /** Frees the disk space of removed records without waiting for more to accumulate. */
  freeRemoved(): void {
    if (this.#options.records.removedBytes > 0) void this.makeCheckpoint()
  }

  /** Idempotent. */
  async stop(): Promise<void> {
    if (this.#stopped) return
    this.#stopped = true
    this.#loop.stop()
    const error = new MetastoreError('server-stopped')
    this.#appends.rejectAll(error)
    this.#reads.rejectAll(error)
    this.#leadership.conditions.rejectAll(error)
    this.#sender.stopAll()
    await this.#options.transport.close()
    await this.#options.records.close()
    await this.#checkpointing
  }

  admits(message: Message): boolean {
    const raft = this.#raft
    if (message.type === 'pre-vote-request' || message.type === 'vote-request') {
      // A member requesting votes is no longer the leader.
      if (message.from === raft.status().leaderId) raft.forgetLeader()
      return this.#integrity.mayVote(message)
    }
    if (message.type === 'timeout-now') return this.#integrity.isHealthy
    const hasEntries = message.type === 'append-request' && message.entries.length > 0
    return !hasEntries || this.newBytes <= maxNewBytes
  }

  submitWaiting(): void {
    this.#leadership.startRound()
  }

  entriesLost(): void {
    this.#damaged(lostEntries)
  }

  roleChanged({ role, leaderId }: SoftState): void {
    if (leaderId !== noMember) this.#campaigns.leaderKnown()
    if (role !== 'leader') this.#appends.leaderChanged()
    this.#leadership.conditions.check()
  }

  leaderChanged(leaderId: MemberId, term: number): void {
    this.#options.onLeaderChange(leaderId, term)
  }

  sendSnapshotsAmong(messages: readonly Message[]): readonly PeerMessage[] {
    this.#idleness.sent(messages)
    for (const message of messages) {
      if (message.type === 'snapshot-request') this.#sender.start(message)
    }
    return messages.filter(({ type }) =>
      type === 'pre-vote-request' ? this.#integrity.mayCampaign() : type !== 'snapshot-request',
    )
  }

  installSnapshot(): undefined {
    this.#options.records.completeTransfer()
  }

  snapshotInstalled(snapshot: SnapshotMetadata): void {
    invariant(snapshot.index > this.#applied.index, 'a snapshot moves a replica forward')
    this.#applied = snapshot
    this.#checkpointIndex = snapshot.index
    this.#replicasChanged()
  }

  persist({ snapshot, entries, hardState, mustSync, messagesAfterPersist }: Ready): Promise<void> {
    this.#integrity.promised(messagesAfterPersist)
    const { records, store } = this.#options
    const checkpoint = snapshot && { snapshot, state: records.state, replacesLog: true }
    const stored = store({ checkpoint, entries, hardState, mustSync })
    if (snapshot !== undefined) this.#installing = { stored, firstOffset: records.firstOffset }
    return stored
  }

  confirmReads(states: readonly ReadState[]): void {
    this.#leadership.confirmed(states)
  }

  apply(entries: readonly Entry[]): void {
    const { records } = this.#options
    for (const entry of entries) {
      invariant(entry.index === this.#applied.index + 1, 'a replica applies each entry once')
      if (entry.kind === 'configuration') {
        this.#raft.applyConfigurationChange(entry)
        this.#replicasChanged()
      } else if (entry.data.length > 0) {
        const outcome = records.add(asBuffer(entry.data))
        if (entry.attachment !== undefined) {
          this.#appends.committed(entry.attachment as PendingAppend, outcome)
        }
      }
      this.#applied = { index: entry.index, term: entry.term }
      this.#raft.applied(entry.index)
    }
    this.#leadership.conditions.check()
    for (const read of this.#reads) read.respond(undefined)
    this.#appends.submitWaiting()
    const largest = Math.max(records.newBytes, records.removedBytes)
    if (largest >= checkpointBytes) void this.makeCheckpoint()
  }

  snapshotsNeeded(members: readonly MemberId[]): void {
    for (const to of members) this.#raft.sendSnapshot(to, this.#captureApplied())
  }

  /** The log waits for space, so only a checkpoint fails this way. A later one repeats it. */
  outOfSpace(): void {}

  failed(cause: unknown): void {
    if (!this.#stopped) this.#options.onFailure(cause)
  }

  #receive(message: PeerMessage): void {
    if (!isRaftMessage(message)) return
    const reason = this.#integrity.damageShownBy(message)
    if (reason !== undefined) this.#damaged(reason)
    if (reason !== undefined || !this.#loop.step(message)) return
    if (message.type === 'heartbeat-response') this.#campaigns.greeted(message.term)
    this.#idleness.received(message)
    this.#loop.schedule()
  }

  async #handleRequest(from: MemberId, bytes: Buffer): Promise<Buffer> {
    const { records } = this.#options
    const wanted = decodeBatchRequest(bytes)
    if (wanted !== undefined) return serveBatches(wanted, { records, term: this.#raft.term })
    const request = decodeReportRequest(bytes)
    if (request === undefined) return handleReplicaRequest(bytes, records)
    const { kind, term } = request
    if (kind === 'fence' && this.#integrity.isAbandonedBy(term)) this.#damaged(abandonedHistory)
    if (kind === 'damaged') this.gone(from)
    if (kind === 'fence' || kind === 'seed') {
      this.#loop.guard(() => {
        if (this.#integrity.enterTerm(request, from)) this.#leaderGone()
        this.#loop.run()
      })
      if (!this.#stopped) await this.sync()
    }
    if (this.#stopped || this.#retired !== undefined) throw new MetastoreError('server-stopped')
    return encodeReport(this.#integrity.report(records.endOffset))
  }

  #resumeElection(request: Message | undefined): void {
    this.#loop.guard(() => {
      if (request !== undefined) this.#receive(request)
      else if (this.#raft.status().role === 'pre-candidate') this.#raft.campaign()
      this.#loop.schedule()
    })
  }

  #damaged(reason: string): void {
    if (!this.#stopped) this.#options.onDamage({ file: this.#options.directory, reason })
  }

  /** Forgets a leader that was removed from the group. */
  #replicasChanged(): void {
    const { leaderId } = this.#raft.status()
    if (leaderId !== noMember && !this.replicas.includes(leaderId)) this.#leaderGone()
    this.#options.onReplicasChange()
  }

  #leaderGone(): void {
    this.#raft.forgetLeader()
    this.#campaigns.leaderGone()
    this.#idleness.wake()
  }

  async #makeCheckpoint(): Promise<void> {
    const { records, store } = this.#options
    const flushed = await records.flush(() => this.#captureApplied())
    const { captured: snapshot, state, firstOffset } = flushed
    // A transfer from the leader may have superseded this checkpoint.
    if (this.#stopped || snapshot.index <= this.#checkpointIndex) return
    const before = this.#checkpointIndex
    this.#checkpointIndex = snapshot.index
    const checkpoint = { snapshot, state, replacesLog: false }
    await store({ checkpoint, entries: [], hardState: undefined, mustSync: true })
    this.#loop.guard(() => this.#raft.compact(this.#compactIndex(before, snapshot.index)))
    if (!this.#stopped && firstOffset > 0) await records.reclaimBefore(firstOffset)
  }

  /** Retains enough entries for slightly lagging followers to catch up from the log. */
  #compactIndex(before: number, checkpoint: number): number {
    const present = this.#raft.progress().filter(({ id }) => this.#options.isPresent(id))
    const slowest = Math.min(checkpoint, ...present.map(({ match }) => match))
    return slowest > before ? slowest : checkpoint
  }

  #captureApplied(): SnapshotMetadata {
    return { ...this.#applied, configuration: this.#raft.configuration }
  }

  /** Receives records directly, because the leader has compacted the entries this replica needs. */
  async #receiveRecords(request: SnapshotRequest, pieces: AsyncIterable<Buffer>): Promise<void> {
    if (this.#integrity.isAbandonedBy(request.term)) this.#damaged(abandonedHistory)
    if (this.#stopped) throw new MetastoreError('server-stopped')
    if (this.#raft.validate(request) !== undefined) throw new MetastoreError('malformed-message')
    const { records } = this.#options
    const install = () => {
      this.#raft.step(request)
      this.#idleness.received(request)
      this.#loop.run()
    }
    await receiveRecords(records, pieces, () => this.#loop.guard(install))
    const { stored, firstOffset = 0 } = this.#installing ?? {}
    await stored
    await records.reclaimBefore(firstOffset)
  }

  #nextRecords(waitMs: number, signal: CancelSignal | undefined): Promise<void> {
    const rejection = this.#reads.admissionError(0)
    if (rejection !== undefined) return Promise.reject(rejection)
    const deadlineMs = this.#options.clock.nowMs() + waitMs
    return new Promise((resolve, reject) => {
      this.#reads.add(new WaitingRead(this.#reads, 0, deadlineMs, signal, resolve, reject))
    })
  }

  #deadlineMs({ timeoutMs = defaultTimeoutMs }: WaitOptions): number {
    return this.#options.clock.nowMs() + timeoutMs
  }

  #rejectionOf(sizeBytes: number, { signal }: WaitOptions): Error | undefined {
    if (signal?.aborted) return new MetastoreError('request-canceled')
    if (this.#retired !== undefined) return this.#retired
    return this.#appends.admissionError(sizeBytes)
  }
}

/** A long-poll read. Returns no records on timeout. */
class WaitingRead extends PendingRequest<void> {
  override expire(): void {
    this.respond(undefined)
  }
}

function isRaftMessage(message: PeerMessage): message is Message {
  return !isNodeMessage(message) && message.type !== 'snapshot-request'
}
