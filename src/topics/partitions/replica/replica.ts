import { MetastoreError } from '../../../base/errors/errors.js'
import type { PeerMessage } from '../../../consensus/driver/index.js'
import { ReadyLoop } from '../../../consensus/driver/ready-loop.js'
import {
  defaultRaftLimits,
  type MemberId,
  noMember,
  Raft,
  reachedByQuorum,
} from '../../../consensus/raft/index.js'
import { RecordAges } from '../records/record-ages.js'
import { Integrity } from '../recovery/integrity.js'
import type { LogEnd, PartitionStatus } from '../status.js'
import { PendingAppends } from './appends.js'
import { Campaigns } from './campaigns.js'
import { RecordSender } from './catch-up.js'
import { Checkpointer } from './checkpointer.js'
import { Idleness } from './idleness.js'
import { PartitionLeader } from './partition-leader.js'
import { RepairEndpoint } from './repair-endpoint.js'
import { ReplicaHost } from './replica-host.js'
import type { ReplicaOptions } from './replica-options.js'
import { ReplicaPeers } from './replica-peers.js'
import { ReplicaReader } from './replica-reader.js'
import { ReplicaState } from './replica-state.js'
import { ReplicaWriter } from './replica-writer.js'
import { Takeover } from './takeover.js'

const heartbeatTicks = 5
const electionTicks = 10
const maxUncommittedBytes = 32 * 1024 * 1024

/**
 * A partition replica: a Raft group member whose state is the committed records. It creates the
 * components and owns their lifecycle. Callers use the component that they need.
 */
export class Replica {
  readonly state: ReplicaState
  readonly writer: ReplicaWriter
  readonly reader: ReplicaReader
  readonly leader: PartitionLeader
  readonly checkpointer: Checkpointer
  readonly peers: ReplicaPeers
  readonly #options: ReplicaOptions
  readonly #raft: Raft
  readonly #loop: ReadyLoop
  readonly #idleness: Idleness
  readonly #campaigns: Campaigns
  readonly #integrity: Integrity
  readonly #sender: RecordSender
  readonly #appends = new PendingAppends()

  constructor(options: ReplicaOptions) {
    const { memberId, random, clock, dates, transport, scheduler, isPresent } = options
    const { isNew, sources, records, store, onLeaderChange, onFailure } = options
    const raft = createRaft(options)
    const state = new ReplicaState(raft, options.checkpoint, options.replicas)
    const appends = this.#appends
    const onWork = () => this.#wake()
    const onDamage = (reason: string) => this.#damaged(reason)
    const send = (messages: readonly PeerMessage[]) => transport.send(messages)
    const greet = (to: MemberId) => {
      send([{ type: 'heartbeat-response', from: memberId, to, term: raft.term, readRound: 0 }])
    }
    const idleness = new Idleness({ memberId, raft, isPresent, send })
    const campaigns = new Campaigns({ memberId, raft, isPresent, random, greet })
    const ages = new RecordAges(records, clock, dates)
    const reader = new ReplicaReader(records, clock)
    const leader = new PartitionLeader({ raft, clock, onWork })
    const integrity = new Integrity({
      memberId,
      raft,
      transport,
      clock,
      isPresent,
      isNew,
      sources,
      applied: () => state.applied,
      resume: (request) => this.peers.resumeElection(request),
    })
    const checkpointer = new Checkpointer({
      raft,
      state,
      records,
      store,
      isPresent,
      unflushed: options.unflushed,
      onFinished: () => appends.submitWaiting(),
      guard: (step) => this.#loop.guard(step),
      onError: (error) => this.#loop.storageFailed(error),
    })
    const sender = new RecordSender({
      records,
      transport,
      clock,
      queue: options.transfers,
      onEnded: (to, arrived) => {
        this.#loop.guard(() => raft.reportSnapshot(to, arrived))
        this.#loop.schedule()
      },
    })
    const onReplicasChange = () => {
      this.peers.replicasChanged()
      options.onReplicasChange()
    }
    const host = new ReplicaHost({
      raft,
      state,
      records,
      dates,
      store,
      appends,
      reader,
      leader,
      checkpointer,
      integrity,
      campaigns,
      idleness,
      sender,
      onLeaderChange,
      onReplicasChange,
      onDamage,
      onFailure,
    })
    const loop = new ReadyLoop(host, { memberId, raft, transport, scheduler })
    const peers = new ReplicaPeers({
      raft,
      loop,
      state,
      records,
      checkpointer,
      integrity,
      campaigns,
      idleness,
      sender,
      onDamage,
    })
    this.state = state
    const writing = { raft, state, appends, checkpointer, ages, onWork }
    this.writer = new ReplicaWriter({ ...options, ...writing })
    this.reader = reader
    this.leader = leader
    this.checkpointer = checkpointer
    this.peers = peers
    this.#options = options
    this.#raft = raft
    this.#loop = loop
    this.#idleness = idleness
    this.#campaigns = campaigns
    this.#integrity = integrity
    this.#sender = sender
    this.#start()
  }

  get topicId(): number {
    return this.#options.topicId
  }

  get producerCount(): number {
    return this.#options.records.producers.count
  }

  status(): PartitionStatus {
    const { term, commit, applied, lastIndex, ...known } = this.#raft.status()
    const isRetired = this.#isRetired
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
      replicas: this.state.replicas,
      followers,
      isRetired,
      condition: 'healthy',
    }
  }

  /** Undefined if the log may lack entries that this member has acknowledged, as while it is rebuilt or joins. */
  logEnd(): LogEnd | undefined {
    const raft = this.#raft
    const { configuration } = raft
    if (!this.#integrity.isHealthy || configuration.voters.length === 0) return undefined
    const { role, term, lastIndex } = raft.status()
    const { index } = this.state.applied
    const pending = raft.entriesAfter(index)
    // A leader acknowledges its own entries only as it applies them.
    const isApplied =
      index + pending.length === lastIndex &&
      pending.every(
        (entry) => entry.data.length === 0 || (role === 'leader' && entry.term === term),
      )
    return {
      last: { index: lastIndex, term: raft.lastTerm },
      voters: this.state.replicas,
      isQuorum: (members) => reachedByQuorum(configuration, (id) => Number(members.has(id))) === 1,
      isApplied,
    }
  }

  tick(nowMs: number): void {
    const { waiting } = this.reader
    if (waiting.count > 0) waiting.expire(nowMs)
    this.leader.conditions.check()
    if (this.#isRetired) return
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

  /** Resolves when everything written so far is durable. */
  sync(): Promise<void> {
    const write = { checkpoint: undefined, entries: [], hardState: undefined, mustSync: true }
    return this.#options.store(write)
  }

  get takeover(): Takeover {
    const { memberId, records, transport, clock } = this.#options
    const parts = { raft: this.#raft, loop: this.#loop, integrity: this.#integrity }
    return new Takeover({ ...parts, memberId, records, transport, clock })
  }

  /** Gives up leadership and stays out of elections until {@link rebuilt}. */
  beginRepair(): Pick<ReplicaOptions, 'records' | 'transport'> {
    this.#integrity.repairing()
    for (const read of this.reader.waiting) read.reject(new MetastoreError('leader-changed'))
    this.#sender.stopAll()
    this.#raft.stepDown()
    this.#wake()
    const { records, transport } = this.#options
    return { records, transport }
  }

  /** Ends a repair, or the rebuild of a replica that started with `sources`. */
  rebuilt(): void {
    this.#integrity.rebuilt()
  }

  /** Called when the log stalls. Pending appends may still commit once there is space. */
  retire(): void {
    const error = new MetastoreError('leader-changed')
    for (const append of this.#appends) append.reject(error)
    this.leader.conditions.rejectPending(error)
  }

  resume(): void {
    this.#loop.guard(() => this.#wake())
  }

  /** Idempotent. */
  async stop(): Promise<void> {
    if (this.state.isStopped) return
    this.state.isStopped = true
    this.#loop.stop()
    const error = new MetastoreError('server-stopped')
    this.#appends.rejectAll(error)
    this.reader.waiting.rejectAll(error)
    this.leader.conditions.rejectAll(error)
    this.#sender.stopAll()
    await this.#options.transport.close()
    await this.#options.records.close()
    await this.checkpointer.running
  }

  #start(): void {
    const { transport, records, space, isNew } = this.#options
    const { state, peers } = this
    const loop = this.#loop
    const endpoint = new RepairEndpoint({
      raft: this.#raft,
      loop,
      state,
      records,
      integrity: this.#integrity,
      peers,
      stall: space.stall,
      sync: () => this.sync(),
      onDamage: (reason) => this.#damaged(reason),
    })
    transport.start({
      receive: (message) => loop.guard(() => peers.receive(message)),
      connected: () => {},
      receiveSnapshot: (request, pieces) => peers.receiveRecords(request, pieces),
      handleRequest: (from, request) => endpoint.handle(from, request),
    })
    this.#campaigns.start(isNew)
    loop.schedule()
  }

  #damaged(reason: string): void {
    if (!this.state.isStopped) this.#options.onDamage({ file: this.#options.directory, reason })
  }

  /** Whether the log is waiting for disk space. */
  get #isRetired(): boolean {
    return this.#options.space.stall.error !== undefined
  }

  #wake(): void {
    this.#idleness.wake()
    this.#loop.schedule()
  }
}

function createRaft({ memberId, random, checkpoint, hardState, entries }: ReplicaOptions): Raft {
  return new Raft({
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
    limits: { ...defaultRaftLimits, maxUncommittedBytes },
  })
}
