import { Semaphore } from '../../base/async/semaphore.js'
import { invariant, MetastoreError } from '../../base/errors/errors.js'
import { toHexId } from '../../base/ids.js'
import type { Logger } from '../../base/logging/logger.js'
import type { Random } from '../../base/random.js'
import type { AgreedTime } from '../../base/time/clock.js'
import { setImmediate } from '../../base/time/timers.js'
import type { WaitOptions } from '../../consensus/driver/index.js'
import { Ticker } from '../../consensus/driver/raft-node.js'
import { ReadyScheduler } from '../../consensus/driver/ready-loop.js'
import { type MemberId, noMember } from '../../consensus/raft/index.js'
import type { ReplicaDamage } from './damage.js'
import { GroupPeers } from './group-peers.js'
import { PartitionSpace, type PartitionSpaceOptions } from './partition-space.js'
import { heartbeatGroupId, Presence } from './presence.js'
import { ProducerMemory } from './producer-memory.js'
import type { ClockSteps } from './records/clock-steps.js'
import { openClockSteps } from './records/clock-steps-file.js'
import type { ExportRange } from './records/record-export.js'
import type { ReadLimits, Retention } from './records/record-store.js'
import type { Seed } from './recovery/quorumless.js'
import { Rebuild } from './recovery/rebuild.js'
import type { RebuildSources } from './recovery/rebuild-plan.js'
import type { ReplicaCopy } from './recovery/replica-copy.js'
import { followRestart, type Restart } from './recovery/restart.js'
import {
  fillReplicas,
  type RecordSource,
  type RestoredReplica,
} from './recovery/restored-replicas.js'
import { maxTransfers } from './replica/catch-up.js'
import { Replica } from './replica/replica.js'
import type { AppendOptions, ReadOptions } from './replica/replica-options.js'
import type { Takeover } from './replica/takeover.js'
import type { ConditionListener, LogEnd, PartitionStatus } from './status.js'
import {
  DiskStorage,
  MemoryStorage,
  type PartitionStorage,
  type PartitionStorageOptions,
  type RemovalReason,
  type StoredReplica,
} from './storage.js'
import { UnflushedRecords } from './unflushed-records.js'

export interface PartitionGroup {
  /** Greater than 1 and never reused. */
  readonly id: bigint
  /** The first is the preferred leader. */
  readonly replicas: readonly MemberId[]
  /**
   * Set if this member is being added to an existing group by
   * {@link PartitionGroups.changeReplicas}, or has lost its data. It cannot vote until the leader
   * promotes it.
   */
  readonly joins?: boolean | undefined
  /** The metadata records a leader, so a replica without local data may have lost it. */
  readonly hadLeader?: boolean | undefined
  /** Set if a recovery has restarted the group. */
  readonly restart?: Restart | undefined
}

export type LeaderListener = (id: bigint, leaderId: MemberId, term: number) => void

export interface PartitionGroupsOptions extends PartitionSpaceOptions, AgreedTime {
  readonly memberId: MemberId
  readonly random: Random
  /** If undefined, data is kept in memory only. */
  readonly storage?: PartitionStorageOptions | undefined
  /** The memory for unflushed records, above which partitions are flushed. */
  readonly unflushedBytes?: number | undefined
  /** The memory for deduplication. Unlimited by default. */
  readonly producerBytes?: number | undefined
  /** The groups of a topic use one share of the disk and the memory. By default, each has its own. */
  readonly topicIdOf?: (groupId: bigint) => number
  /** Called on a fatal error. */
  readonly onFatal: (error: unknown) => void
  readonly logger?: Logger | undefined
  /** Defers a callback until the event loop has handled pending I/O. Defaults to `setImmediate`. */
  readonly defer?: (callback: () => void) => void
}

const tickMs = 100

/**
 * Opens the storage. Groups must be started explicitly.
 * @throws MetastoreError `data-directory-unusable`, `no-space`, `disk-failed`
 */
export async function openPartitionGroups(
  options: PartitionGroupsOptions,
): Promise<PartitionGroups> {
  const { storage, memberId, random, clock, space: guard } = options
  const space = new PartitionSpace(options)
  const disk = { space: guard, stall: space.stall }
  const opened =
    storage === undefined
      ? new MemoryStorage()
      : await DiskStorage.open({ ...storage, ...disk, memberId, random, clock })
  return new PartitionGroups(options, opened, space, await openClockSteps(options))
}

/**
 * The partitions that have a replica on this member. Each partition is a Raft group. They share one
 * ticker, one log, and one heartbeat to each other member.
 */
export class PartitionGroups {
  readonly #options: PartitionGroupsOptions
  readonly #storage: PartitionStorage
  readonly #replicas = new Map<bigint, Replica>()
  /** Damaged replicas. One that is being copied is also in `#replicas`. */
  readonly #rebuilds = new Map<bigint, Rebuild>()
  /** Pending starts and removals, serialized per group. */
  readonly #changes = new Map<bigint, Promise<void>>()
  readonly #transfers = new Semaphore(maxTransfers)
  readonly #listeners = new Set<LeaderListener>()
  readonly #conditionListeners = new Set<ConditionListener>()
  readonly #space: PartitionSpace
  readonly #unflushed: UnflushedRecords
  readonly #producerMemory: ProducerMemory
  readonly #dates: ClockSteps
  readonly #presence: Presence
  readonly #ticker: Ticker
  readonly #scheduler: ReadyScheduler
  readonly #peers = new GroupPeers((id) => this.#peersOf(id))
  #closing: Promise<void> | undefined

  constructor(
    options: PartitionGroupsOptions,
    storage: PartitionStorage,
    space: PartitionSpace,
    dates: ClockSteps,
  ) {
    const { memberId, random, clock } = options
    this.#options = options
    this.#space = space
    this.#unflushed = new UnflushedRecords(options.unflushedBytes)
    this.#producerMemory = new ProducerMemory(options.producerBytes)
    this.#dates = dates
    space.stall.listen({
      stalled: (error) => this.#retireAll(error),
      resumed: () => this.#resumeAll(),
    })
    this.#storage = storage
    storage.attach((id) => this.#replicas.get(id)?.checkpointer, {
      damaged: (id, damage) => this.reportDamage(id, damage),
      logRewritten: ({ file, reason }) =>
        options.logger?.warn('rewrote the damaged partition log; no records were lost', {
          file,
          reason,
        }),
    })
    this.#scheduler = new ReadyScheduler(
      options.defer ?? ((callback) => void setImmediate(callback)),
    )
    this.#presence = new Presence({
      memberId,
      transport: space.transport(heartbeatGroupId),
      run: random.below(0x1_0000_0000),
      onAppeared: (peer) => {
        for (const replica of this.#replicas.values()) replica.peers.appeared(peer)
        for (const rebuild of this.#rebuilds.values()) rebuild.appeared(peer)
      },
      onGone: (peer) => {
        for (const replica of this.#replicas.values()) replica.peers.gone(peer)
      },
    })
    this.#ticker = new Ticker(clock, tickMs, () => this.#tick())
    this.#ticker.start()
  }

  /**
   * Starts the local replica. Idempotent. If it has existing data, its log overrides `replicas`.
   */
  start(group: PartitionGroup): Promise<void> {
    return this.#change(group.id, async () => {
      if (this.has(group.id)) return
      if (this.#storage instanceof DiskStorage) await followRestart(this.#storage, group)
      const stored = await this.#storage.open(group)
      if (this.#closing !== undefined) throw new MetastoreError('server-stopped')
      if ('damage' in stored) this.#rebuild(group, stored.damage)
      else this.#startReplica(group, stored)
    })
  }

  /** Stops the replica, if any, and removes its data. `reason` defaults to `deleted`. */
  remove(id: bigint, reason?: RemovalReason): Promise<void> {
    return this.#change(id, async () => {
      await this.#stop(id)
      await this.#storage.remove(id, reason)
    })
  }

  /** Stops the replica, if any, and keeps its data. */
  stop(id: bigint): Promise<void> {
    return this.#change(id, () => this.#stop(id))
  }

  /** What the disk has of a group that takes no appends. */
  async copyOf(id: bigint): Promise<ReplicaCopy | undefined> {
    return this.#storage instanceof DiskStorage ? this.#storage.copyOf(id) : undefined
  }

  /** Replaces stopped replicas with the records of `source`, and sets their data aside. */
  async fill(replicas: readonly RestoredReplica[], source: RecordSource): Promise<void> {
    const storage = this.#storage
    invariant(storage instanceof DiskStorage, 'only a member with a disk has copies')
    if (this.#closing !== undefined) throw new MetastoreError('server-stopped')
    const cleared = Promise.all(replicas.map(({ id }) => this.remove(id, 'unexplained')))
    const filled = cleared.then(() =>
      fillReplicas(storage, replicas, source).catch(async (error: unknown) => {
        // Otherwise, each attempt would set another partial copy aside.
        for (const { id } of replicas) await storage.remove(id, 'moved')
        throw error
      }),
    )
    await Promise.all([filled, ...replicas.map(({ id }) => this.#change(id, () => filled))])
  }

  /**
   * Quarantines a stopped group: its data is kept, but it is unlisted and cannot start, even after
   * a restart.
   */
  quarantine(id: bigint): Promise<void> {
    return this.#change(id, () => this.#storage.quarantine(id))
  }

  /** Running groups, plus those found on disk but not started. */
  list(): readonly bigint[] {
    return [
      ...new Set([...this.#replicas.keys(), ...this.#rebuilds.keys(), ...this.#storage.groupIds]),
    ]
  }

  /** Whether the group is running on this member. */
  has(id: bigint): boolean {
    return this.#replicas.has(id) || this.#rebuilds.has(id)
  }

  /** Undefined if the group is not running here. */
  status(id: bigint): PartitionStatus | undefined {
    const status = this.#replicas.get(id)?.status()
    return this.#rebuilds.get(id)?.status(status) ?? status
  }

  /** Undefined without a healthy replica. Works with a full disk. */
  logEnd(id: bigint): LogEnd | undefined {
    return this.#rebuilds.has(id) ? undefined : this.#replicas.get(id)?.logEnd()
  }

  /**
   * Appends records as a single log entry (leader only). Resolves with the first record's offset
   * once a majority has stored them. Rejects with `not-leader`, `leader-changed`,
   * `request-timed-out`, `too-many-requests`, `request-too-large` (over 8 MiB),
   * `no-space`, `partition-not-found`, `server-stopped` or, if `origin` is set, `sequence-out-of-order`. After
   * `leader-changed` or `request-timed-out`, the append may still commit.
   */
  async append(id: bigint, records: readonly Uint8Array[], options: AppendOptions = {}) {
    const reading = this.#options.readClocks?.()
    if (reading !== undefined) await reading
    return { baseOffset: await this.#replica(id).writer.append(records, options) }
  }

  /**
   * Reads committed records from any replica; followers may lag slightly. Waits up to `waitMs` if
   * there are no records at the offset yet.
   * @throws MetastoreError `offset-out-of-range`, `partition-not-found`
   */
  async read(id: bigint, offset: number, limits: ReadLimits = {}, options: ReadOptions = {}) {
    return this.#replica(id).reader.read(offset, limits, options)
  }

  /** Reads a page of whole batches for a backup. See `record-export.ts`. */
  async exportRecords(id: bigint, range: ExportRange) {
    return this.#replica(id).reader.exportRecords(range)
  }

  /** The time of the replica's last committed batch, or 0 if it has none. */
  async lastAppendMs(id: bigint): Promise<number> {
    return this.#replica(id).reader.lastAppendMs()
  }

  /**
   * On the leader, proposes removal of records beyond retention, without waiting for the commit.
   * No-op on followers.
   */
  async removeOld(id: bigint, retention: Retention): Promise<void> {
    await this.#replica(id).writer.removeOld(retention)
  }

  /**
   * Proposes to forget idle producers of the partitions that this member leads, if their topic is
   * short of memory for them. `enable` must ensure that every member understands such entries.
   */
  async expireProducers(enable: () => Promise<void>): Promise<void> {
    for (const { writer } of [...this.#replicas.values()]) await writer.expireProducers(enable)
  }

  /**
   * Confirms leadership with ReadIndex. Rejects with `not-leader`, `leader-changed` or
   * `request-timed-out`.
   */
  async confirmLeadership(id: bigint, options: WaitOptions = {}): Promise<void> {
    await this.#activeReplica(id).leader.confirm(options)
  }

  /**
   * Resolves when `to` is the leader. Rejects with `not-leader`, `bad-leader-transferee` or
   * `request-timed-out`.
   */
  async transferLeadership(id: bigint, to: MemberId, options: WaitOptions = {}): Promise<void> {
    await this.#activeReplica(id).leader.transfer(to, options)
  }

  /**
   * Changes the replica set (leader only, within its term). New replicas must be started with
   * `joins`, and vote once caught up. After `request-timed-out`, another call resumes the change. A
   * leader outside the set transfers leadership and rejects with `leader-changed`.
   */
  async changeReplicas(
    id: bigint,
    replicas: readonly MemberId[],
    options: WaitOptions = {},
  ): Promise<void> {
    const { leader, checkpointer } = this.#activeReplica(id)
    await leader.changeReplicas(replicas, options)
    // After a crash, the log alone would not show that the change committed, and the removed
    // replicas could not confirm it.
    await checkpointer.running
    await checkpointer.makeCheckpoint()
  }

  /**
   * Calls `listener` when this member observes a leader change (0n means no leader). Returns an
   * unsubscribe function.
   */
  onLeaderChange(listener: LeaderListener): () => void {
    this.#listeners.add(listener)
    return () => void this.#listeners.delete(listener)
  }

  /** Calls `listener` when a local replica's condition changes. Returns an unsubscribe function. */
  onConditionChange(listener: ConditionListener): () => void {
    this.#conditionListeners.add(listener)
    return () => void this.#conditionListeners.delete(listener)
  }

  /** Reports damage in a running replica's files. */
  reportDamage(id: bigint, damage: ReplicaDamage): void {
    const replica = this.#replicas.get(id)
    if (replica === undefined || this.#closing !== undefined) return
    const rebuild = this.#rebuilds.get(id)
    if (rebuild === undefined) this.#rebuild({ id, replicas: replica.state.replicas }, damage)
    else rebuild.reportDamage(damage)
  }

  /**
   * Restarts a lost partition from what survives. Call it on any member whose replica is `lost`.
   * Resolves with false, and changes nothing, if the local replica is not lost.
   * `onSeed` runs before the chosen replica is told.
   * @throws MetastoreError `partition-not-found`
   */
  async acceptLoss(id: bigint, onSeed?: (seed: Seed) => Promise<void>): Promise<boolean> {
    const rebuild = this.#rebuilds.get(id)
    if (rebuild === undefined) this.#replica(id)
    return rebuild?.acceptLoss(onSeed) ?? false
  }

  /** Undefined unless the local replica is running and healthy. */
  takeover(id: bigint): Takeover | undefined {
    return this.#rebuilds.has(id) ? undefined : this.#replicas.get(id)?.takeover
  }

  /** Stops all replicas and keeps their data. Idempotent. */
  close(): Promise<void> {
    this.#closing ??= this.#close()
    return this.#closing
  }

  async #close(): Promise<void> {
    this.#ticker.stop()
    this.#space.close()
    await Promise.allSettled(this.#changes.values())
    await Promise.all([...this.#rebuilds.values()].map((rebuild) => rebuild.close()))
    this.#rebuilds.clear()
    await Promise.all([...this.#replicas.values()].map((replica) => replica.stop()))
    this.#replicas.clear()
    await this.#presence.close()
    await this.#dates.idle
    await this.#storage.close()
  }

  async #stop(id: bigint): Promise<void> {
    // A rebuild may finish, and another begin, while this waits.
    for (let rebuild = this.#rebuilds.get(id); rebuild; rebuild = this.#rebuilds.get(id)) {
      await rebuild.close()
      if (this.#rebuilds.get(id) === rebuild) this.#rebuilds.delete(id)
    }
    const replica = this.#replicas.get(id)
    this.#replicas.delete(id)
    this.#peers.changed(id)
    await replica?.stop()
  }

  #change(id: bigint, change: () => Promise<void>): Promise<void> {
    if (this.#closing !== undefined) return Promise.reject(new MetastoreError('server-stopped'))
    const before = this.#changes.get(id) ?? Promise.resolve()
    const changed = before.catch(() => {}).then(change)
    this.#changes.set(id, changed)
    const forget = () => {
      if (this.#changes.get(id) === changed) this.#changes.delete(id)
    }
    changed.then(forget, forget)
    return changed
  }

  #rebuild(group: PartitionGroup, damage: ReplicaDamage): void {
    const { memberId, clock, onFatal } = this.#options
    const { id, replicas } = group
    invariant(!this.#rebuilds.has(id), 'a group has one rebuild at a time')
    const replica = this.#replicas.get(id)
    const rebuild = new Rebuild({
      groupId: id,
      memberId,
      replicas,
      damage,
      replica,
      storage: this.#storage,
      fileSystem: this.#options.storage?.fileSystem,
      clock,
      connect: () => this.#space.transport(id),
      startReplica: (stored, sources) => this.#startReplica(group, stored, sources),
      onReplicaStopped: () => this.#replicas.delete(id),
      onPeersChange: () => this.#peers.changed(id),
      onConditionChange: (condition) => {
        if (condition === 'healthy') this.#rebuilds.delete(id)
        this.#peers.changed(id)
        for (const listener of this.#conditionListeners) listener(id, condition, damage)
      },
      onFailure: onFatal,
    })
    this.#rebuilds.set(id, rebuild)
    for (const listener of this.#listeners) listener(id, noMember, replica?.status().term ?? 0)
  }

  #startReplica(group: PartitionGroup, stored: StoredReplica, sources?: RebuildSources): Replica {
    const { id, replicas } = group
    const { memberId, clock, random, topicIdOf = Number } = this.#options
    invariant(!this.#replicas.has(id), 'a group has one replica on a member')
    const replica = new Replica({
      groupId: id,
      memberId,
      clock,
      dates: this.#dates,
      random,
      replicas,
      isNew: stored.isNew,
      checkpoint: stored.checkpoint,
      hardState: stored.hardState,
      entries: stored.entries,
      records: stored.records,
      sources,
      directory: this.#options.storage?.directory ?? 'memory',
      onDamage: (damage) => this.reportDamage(id, damage),
      store: (write) => this.#storage.append(id, write),
      transfers: this.#transfers,
      transport: this.#space.transport(id),
      isPresent: (member) => this.#presence.has(member),
      scheduler: this.#scheduler,
      onLeaderChange: (leaderId, term) => {
        for (const listener of this.#listeners) listener(id, leaderId, term)
      },
      onReplicasChange: () => this.#peers.changed(id),
      space: this.#space,
      topicId: topicIdOf(id),
      producerMemory: this.#producerMemory,
      unflushed: this.#unflushed,
      onFailure: this.#options.onFatal,
    })
    this.#replicas.set(id, replica)
    this.#peers.changed(id)
    return replica
  }

  /** The log is shared, so a full disk affects every replica. They stay readable, and resume later. */
  #retireAll(error: MetastoreError): void {
    for (const replica of this.#replicas.values()) replica.retire()
    this.#options.logger?.error(
      'disk full; partitions on this member reject records until there is space',
      { error },
    )
  }

  #resumeAll(): void {
    for (const replica of this.#replicas.values()) replica.resume()
  }

  /** @throws MetastoreError `partition-not-found`, `partition-data-lost`, `not-leader` */
  #replica(id: bigint): Replica {
    const rebuild = this.#rebuilds.get(id)
    if (rebuild !== undefined) throw rebuild.rejection
    const replica = this.#replicas.get(id)
    if (replica !== undefined) return replica
    const message = `partition group ${toHexId(id)} has no replica on this member`
    throw new MetastoreError('partition-not-found', message)
  }

  /** Like `#replica`, but also throws while the log waits for disk space. */
  #activeReplica(id: bigint): Replica {
    const replica = this.#replica(id)
    if (this.#space.stall.error !== undefined) throw this.#space.stall.error
    return replica
  }

  #tick(): void {
    if (this.#replicas.size === 0 && this.#rebuilds.size === 0) return
    const peers = this.#peers.current()
    if (this.#space.stall.error === undefined) this.#presence.tick(peers)
    const isSpaceLow = this.#space.tick(peers)
    const nowMs = this.#options.clock.nowMs()
    let newBytes = 0
    for (const replica of this.#replicas.values()) {
      replica.tick(nowMs)
      if (isSpaceLow) replica.checkpointer.freeRemoved()
      newBytes += replica.checkpointer.newBytes
    }
    const checkpointers = this.#replicas.values().map(({ checkpointer }) => checkpointer)
    this.#unflushed.update(newBytes, checkpointers)
    this.#producerMemory.recount(this.#replicas.values())
  }

  #peersOf(id: bigint): MemberId[] {
    const members = this.#replicas.get(id)?.state.members ?? []
    const sources = this.#rebuilds.get(id)?.peers ?? []
    return [...members, ...sources].filter((member) => member !== this.#options.memberId)
  }
}
