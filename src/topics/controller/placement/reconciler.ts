import { type CancelSignal, CancelSource } from '../../../base/async/cancel-signal.js'
import { essentialTopicController } from '../../../base/caller.js'
import { MetastoreError } from '../../../base/errors/errors.js'
import { toHexId } from '../../../base/ids.js'
import { pause } from '../../../base/time/clock.js'
import { isAtRevision, isCreatedAt } from '../../../wire/index.js'
import type { RemovalReason } from '../../partitions/index.js'
import type { Restart } from '../../partitions/recovery/restart.js'
import { logTopicError } from '../broker-jobs.js'
import type { BrokerContext } from '../context.js'
import { GroupsByTopic } from '../metadata/groups-by-topic.js'
import { wasTopicCreated } from '../metadata/metadata-reads.js'
import {
  encodeLeader,
  groupIdOf,
  hostsOf,
  leaderKey,
  partitionOf,
  type TopicMetadata,
  topicIdOf,
  topicKey,
} from '../metadata/metadata-schema.js'
import { put, txn } from '../metadata/requests.js'
import { until } from '../until.js'
import { Mover, type MoverOptions } from './mover.js'

type ReconcilerOptions = MoverOptions &
  Pick<BrokerContext, 'capacity' | 'counts' | 'logger'> & {
    readonly isHeld: (id: bigint) => boolean
  }

const retryDelayMs = 200
/** Minimum interval between passes, which batches changes. */
const pauseMs = 5
/** Thousands of elections at startup must leave heap and proposal slots for keys. */
const maxRecording = 256
/** How many replicas start or stop at once, which bounds the heap that this takes. */
const batchSize = 512

/** A partition with a replica on this member. */
interface Assignment {
  readonly topic: TopicMetadata
  readonly partition: number
  readonly replicas: readonly bigint[]
}

interface Start extends Pick<Assignment, 'replicas'> {
  readonly hadLeader: boolean
  readonly restart: Restart | undefined
}

/**
 * Reconciles local replicas with the metadata and records local leadership. It compares all groups
 * at startup, so events missed during downtime do not matter, and afterwards only those that changed.
 */
export class Reconciler {
  readonly #options: ReconcilerOptions
  readonly #closing = new CancelSource()
  readonly #releases: readonly (() => void)[]
  readonly #listeners = new Set<() => void>()
  /** The term in which this member leads each group. */
  readonly #leading = new Map<bigint, number>()
  /** Groups whose leader is being recorded. */
  readonly #recording = new Set<bigint>()
  /** Groups that wait until fewer than {@link maxRecording} leaders are being recorded. */
  readonly #unrecorded = new Set<bigint>()
  readonly #mover: Mover
  /** Groups to compare in the next pass. */
  #changed = new Set<bigint>()
  /** Topics whose moves are compared in the next pass, by name. */
  #changedTopics = new Set<string>()
  /** Groups to compare again after {@link retryDelayMs}. */
  readonly #retries = new Set<bigint>()
  /** Groups that are starting, running or being removed. */
  readonly #admitted = new Set<bigint>()
  /** Groups that wait for room in the heap, oldest first. */
  readonly #waiting = new Set<bigint>()
  /** Assigned groups that are not running, with the start error if there is one. */
  readonly #missing = new GroupsByTopic<unknown>()
  /** Unassigned groups that have not been removed yet. */
  readonly #leftovers = new GroupsByTopic<undefined>()
  /** Groups found on disk that the metadata has not assigned to this member since. */
  readonly #unconfirmed: Set<bigint>
  /** Groups that were held, and have been neither started nor removed since. */
  readonly #held = new Set<bigint>()
  /** The metadata revision of the last completed pass. */
  #compared = 0
  #hasReportedOverload = false
  #isDue = false
  #isRetryDue = false
  #running: Promise<void> | undefined

  constructor(options: ReconcilerOptions) {
    const { metadata, groups, memberId } = options
    this.#options = options
    this.#mover = new Mover(options)
    this.#unconfirmed = new Set(groups.list())
    for (const id of this.#unconfirmed) this.#changed.add(id)
    for (const topic of metadata.topics.values()) this.#topicChanged(topic)
    this.#releases = [
      metadata.observe({
        topicChanged: (topic) => this.#topicChanged(topic),
        lineageChanged: (id) => {
          if (groups.has(id)) this.#held.add(id)
          if (this.#held.has(id) || this.#assignmentOf(id)) this.#changed.add(id)
        },
        leaderChanged: (topic, partition) => {
          const id = groupIdOf(topic.id, partition)
          if (this.#leading.has(id)) this.#changed.add(id)
        },
      }),
      metadata.onChange(() => this.#wake()),
      groups.onLeaderChange((id, leaderId, term) => {
        if (leaderId === memberId) this.#leading.set(id, term)
        else this.#leading.delete(id)
        this.#changed.add(id)
        this.#wake()
      }),
    ]
    this.#wake()
  }

  /**
   * Resolves when the metadata has reached `revision` and the topic's local partitions are running.
   * @throws MetastoreError a partition's start error, or the signal's reason
   */
  started(topicId: number, revision: number, signal: CancelSignal): Promise<void> {
    return this.#until(() => {
      if (this.#compared < revision) return false
      const missing = this.#missing.of(topicId)
      for (const error of missing.values()) if (error !== undefined) throw error
      return missing.size === 0
    }, signal)
  }

  /** Resolves when all local replicas of the topic have been removed. */
  stopped(topicId: number, revision: number, signal: CancelSignal): Promise<void> {
    const isStopped = () => this.#compared >= revision && this.#leftovers.of(topicId).size === 0
    return this.#until(isStopped, signal)
  }

  /** Resolves once a pass has covered the metadata of `revision`. */
  compared(revision: number, signal: CancelSignal): Promise<void> {
    return this.#until(() => this.#compared >= revision, signal)
  }

  /** Call when `isHeld` has changed without the metadata. */
  compareHeld(): void {
    for (const id of this.#held) this.#changed.add(id)
    this.#wake()
  }

  /** Stops reconciling. Idempotent. */
  async close(): Promise<void> {
    this.#closing.abort(new MetastoreError('server-stopped'))
    for (const release of this.#releases) release()
    this.#mover.close()
    await this.#running
  }

  /** Resolves when `holds` returns true, checking after every pass. */
  #until(holds: () => boolean, signal: CancelSignal): Promise<void> {
    return until(holds, this.#listeners, signal, this.#closing)
  }

  #topicChanged(topic: TopicMetadata): void {
    this.#changedTopics.add(topic.name)
    for (const partition of topic.partitions.keys()) {
      if (hostsOf(topic, partition).includes(this.#options.memberId))
        this.#changed.add(groupIdOf(topic.id, partition))
    }
  }

  #wake(): void {
    this.#isDue = true
    this.#running ??= this.#run().finally(() => {
      this.#running = undefined
      // A change may arrive between the last pass and this callback.
      if (this.#isDue && !this.#closing.aborted) this.#wake()
    })
  }

  async #run(): Promise<void> {
    while (this.#isDue && !this.#closing.aborted) {
      this.#isDue = false
      if (this.#options.metadata.revision > 0) await this.#compare()
      for (const listener of [...this.#listeners]) listener()
      await pause(this.#options.clock, pauseMs, this.#closing)
    }
  }

  async #compare(): Promise<void> {
    const { groups, metadata } = this.#options
    const { revision } = metadata
    const changed = this.#changed
    const topics = this.#changedTopics
    this.#changed = new Set()
    this.#changedTopics = new Set()
    const removals: bigint[] = []
    const stops: bigint[] = []
    const missing: [bigint, Assignment][] = []
    for (const id of changed) {
      const assignment = this.#assignmentOf(id)
      this.#missing.delete(id)
      this.#leftovers.delete(id)
      if (assignment !== undefined) this.#unconfirmed.delete(id)
      const isHeld = this.#options.isHeld(id) && metadata.topicWithId(topicIdOf(id)) !== undefined
      // A member that lags can miss the hold, and see only the restart.
      const isOutdated =
        this.#held.has(id) &&
        assignment !== undefined &&
        (groups.status(id)?.term ?? 0) < (this.#restartOf(id, assignment)?.term ?? 0)
      if ((isHeld || isOutdated) && groups.has(id)) stops.push(id)
      if (isHeld) this.#held.add(id)
      else if (assignment === undefined) removals.push(id)
      else if (isOutdated || !groups.has(id)) missing.push([id, assignment])
      else this.#held.delete(id)
    }
    await this.#inBatches(stops, (id) => this.#stop(id))
    const lookups = new Map<number, Promise<boolean>>()
    await this.#inBatches(removals, (id) => this.#remove(id, lookups))
    await this.#startAll(missing)
    for (const id of changed) {
      const assignment = this.#assignmentOf(id)
      const term = this.#leading.get(id)
      if (assignment === undefined || term === undefined) continue
      topics.add(assignment.topic.name)
      if (groups.status(id)?.isRetired === false) this.#recordLeader(id, term, assignment)
    }
    for (const name of topics) this.#mover.compare(name)
    if (this.#waiting.size === 0) this.#hasReportedOverload = false
    this.#resume(this.#waiting, this.#runnable() - this.#admitted.size)
    this.#resume(this.#unrecorded, maxRecording - this.#recording.size)
    if (!this.#closing.aborted) this.#compared = revision
  }

  #assignmentOf(id: bigint): Assignment | undefined {
    const { metadata, memberId } = this.#options
    const topic = metadata.topicWithId(topicIdOf(id))
    const partition = partitionOf(id)
    if (topic === undefined || !hostsOf(topic, partition).includes(memberId)) return undefined
    return { topic, partition, replicas: topic.partitions[partition] ?? [] }
  }

  /**
   * A restored partition that lists another cluster's brokers waits for reassignment, since they
   * would never vote.
   */
  async #startAll(missing: [bigint, Assignment][]): Promise<void> {
    if (missing.length === 0) return
    const { store, metadata } = this.#options
    for (const [id] of missing) this.#missing.set(id, undefined)
    let members: Set<bigint>
    try {
      members = new Set((await store.members()).map(({ id }) => id))
    } catch (error) {
      for (const [id] of missing) this.#failed(id, 'starting a partition', error)
      return
    }
    const isOurs = (id: bigint) => members.has(id) || store.status.wasRemoved(id)
    const starts: [bigint, Start][] = []
    const runnable = this.#runnable()
    let overload: MetastoreError | undefined
    // If not all fit, the oldest topics run.
    for (const [id, assignment] of missing.sort(([left], [right]) => (left < right ? -1 : 1))) {
      const { topic, partition } = assignment
      if (!hostsOf(topic, partition).every(isOurs)) {
        this.#waiting.delete(id)
        this.#failed(id, 'starting a partition', 'one of its brokers is not a cluster member')
      } else if (this.#admitted.has(id) || this.#admitted.size < runnable) {
        this.#admitted.add(id)
        const leader = metadata.leaderOf(topic.name, partition)
        // A leader from another cluster's snapshot never had records here.
        const hadLeader = leader !== undefined && isOurs(leader.leaderId)
        starts.push([
          id,
          { replicas: assignment.replicas, hadLeader, restart: this.#restartOf(id, assignment) },
        ])
      } else {
        overload ??= this.#reportOverload(topic)
        this.#missing.set(id, overload)
        this.#waiting.add(id)
      }
    }
    await this.#inBatches(starts, ([id, start]) => this.#start(id, start))
  }

  /** A restore that recorded no epoch has kept the lineage, but started the terms again. */
  #restartOf(id: bigint, { topic, partition }: Assignment): Restart | undefined {
    const { metadata, memberId } = this.#options
    const epoch = metadata.lineages.get(id)?.epochs.at(-1)
    const leader = metadata.leaderOf(topic.name, partition)
    if (epoch === undefined || leader === undefined || leader.term < epoch.term) return undefined
    return { ...epoch, isSource: leader.term === epoch.term && leader.leaderId === memberId }
  }

  async #stop(id: bigint): Promise<void> {
    const { groups, counts } = this.#options
    counts.groupsRunning--
    this.#leading.delete(id)
    if (this.#admitted.delete(id)) counts.groupsStopped++
    await groups.stop(id).catch((error: unknown) => this.#failed(id, 'stopping a partition', error))
  }

  async #inBatches<Item>(
    items: readonly Item[],
    run: (item: Item) => Promise<void>,
  ): Promise<void> {
    for (let first = 0; first < items.length; first += batchSize) {
      if (this.#closing.aborted) return
      await Promise.all(items.slice(first, first + batchSize).map(run))
    }
  }

  #runnable(): number {
    const { capacity, metadata, memberId } = this.#options
    return capacity.runnable(metadata.loadOf(memberId).replicas)
  }

  async #start(id: bigint, { replicas, ...start }: Start): Promise<void> {
    const { groups, memberId, counts } = this.#options
    this.#waiting.delete(id)
    try {
      await groups.start({ id, replicas, joins: !replicas.includes(memberId), ...start })
      this.#held.delete(id)
      this.#missing.delete(id)
      counts.groupsStarted++
      counts.groupsRunning++
    } catch (error) {
      this.#admitted.delete(id)
      this.#missing.set(id, error)
      this.#failed(id, 'starting a partition', error)
    }
  }

  /** Returns the start error for replicas that do not fit, and logs it once per overload. */
  #reportOverload({ name }: TopicMetadata): MetastoreError {
    const { metadata, memberId, logger } = this.#options
    const { replicas } = metadata.loadOf(memberId)
    const message = `this member has ${replicas} partition replicas, but its heap holds only ${this.#runnable()}, so those of the newest topics stay stopped, starting with topic ${name}: delete or reassign topics, or raise --max-old-space-size`
    const error = new MetastoreError('too-many-replicas', message)
    if (!this.#hasReportedOverload) {
      logger
        .with({ caller: 'topics/controller/placement/reconciler.ts' })
        .error('too many partition replicas; some are not started', { error })
    }
    this.#hasReportedOverload = true
    return error
  }

  /** Schedules as many queued groups as there is room for. */
  #resume(queue: Set<bigint>, room: number): void {
    const remaining = queue.size - room
    for (const id of queue) {
      if (queue.size <= remaining) return
      queue.delete(id)
      this.#changed.add(id)
      this.#wake()
    }
  }

  /**
   * A group newer than the known revision cannot belong to a deleted topic. It is quarantined so
   * that later passes keep it.
   */
  async #remove(id: bigint, lookups: Map<number, Promise<boolean>>): Promise<void> {
    const { groups, metadata, logger, counts } = this.#options
    if (groups.has(id)) counts.groupsRunning--
    this.#waiting.delete(id)
    try {
      if (topicIdOf(id) > metadata.revision) {
        logger
          .with({ caller: 'topics/controller/placement/reconciler.ts' })
          .warn('quarantined the data of a partition that belongs to no known topic', {
            group: toHexId(id),
          })
        await groups.quarantine(id)
        return
      }
      await groups.remove(id, await this.#reasonToRemove(id, lookups))
      this.#unconfirmed.delete(id)
      this.#held.delete(id)
      this.#leading.delete(id)
      if (this.#admitted.delete(id)) counts.groupsStopped++
    } catch (error) {
      this.#leftovers.set(id, undefined)
      this.#failed(id, 'removing a partition', error)
    }
  }

  /**
   * A replica found on disk may belong to other metadata, such as that before a restore. It is
   * deleted only if a deletion record or the history shows its topic. `lookups` caches the latter.
   */
  async #reasonToRemove(
    id: bigint,
    lookups: Map<number, Promise<boolean>>,
  ): Promise<RemovalReason> {
    const { metadata, store } = this.#options
    const topicId = topicIdOf(id)
    if (this.#unconfirmed.has(id) && !metadata.deletions.has(topicId)) {
      const lookup = lookups.getOrInsertComputed(topicId, () =>
        wasTopicCreated(store, topicId, this.#closing),
      )
      if (!(await lookup)) return 'unexplained'
    }
    if (metadata.topicWithId(topicId) === undefined) return 'deleted'
    // A recovery has chosen another copy, and has not taken the records of this one.
    return this.#held.has(id) ? 'unexplained' : 'moved'
  }

  #recordLeader(id: bigint, term: number, { topic, partition }: Assignment): void {
    const { metadata, memberId, store, groups } = this.#options
    const known = metadata.leaderOf(topic.name, partition)
    if ((known?.term === term && known.leaderId === memberId) || this.#recording.has(id)) return
    if (this.#recording.size >= maxRecording) {
      this.#unrecorded.add(id)
      return
    }
    this.#recording.add(id)
    const key = leaderKey(topic.name, partition)
    // A concurrent write fails these conditions and triggers another pass.
    const conditions = [
      isCreatedAt(topicKey(topic.name), topic.id),
      isAtRevision(key, known?.modRevision ?? 0),
    ]
    const request = txn(conditions, [put(key, encodeLeader({ leaderId: memberId, term }))])
    const signal = this.#closing
    // Either this member lost leadership, or the metadata predates a restore, which resets terms.
    const isInDoubt = known !== undefined && known.term >= term
    const confirmed = isInDoubt ? groups.confirmLeadership(id, { signal }) : Promise.resolve()
    confirmed
      .then(() => store.txn(request, { caller: essentialTopicController, signal }))
      .finally(() => this.#recording.delete(id))
      .then(
        () => {
          this.#changed.add(id)
          this.#wake()
        },
        (error: unknown) => this.#failed(id, 'recording a partition leader', error),
      )
  }

  /** Reports the error and schedules a retry. */
  #failed(id: bigint, what: string, error: unknown): void {
    if (this.#closing.aborted) return
    const { clock, warnings } = this.#options
    logTopicError(warnings, what, error)
    this.#retries.add(id)
    if (this.#isRetryDue) return
    this.#isRetryDue = true
    void pause(clock, retryDelayMs, this.#closing).then(() => {
      this.#isRetryDue = false
      for (const each of this.#retries) this.#changed.add(each)
      this.#retries.clear()
      this.#wake()
    })
  }
}
