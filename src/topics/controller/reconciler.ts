import { topicKeeper } from '../../base/caller.js'
import { type CancelSignal, CancelSource } from '../../base/cancel-signal.js'
import { pause } from '../../base/clock.js'
import { MetastoreError } from '../../base/errors.js'
import { toHexId } from '../../base/ids.js'
import {
  encodeLeader,
  groupIdOf,
  hostsOf,
  leaderKey,
  type TopicMetadata,
  topicIdOf,
  topicKey,
} from './metadata-schema.js'
import { Mover, type MoverOptions } from './mover.js'
import { createdAt, modifiedAt, put, txn } from './requests.js'
import { until } from './until.js'

const retryDelayMs = 200
/** Minimum interval between passes, which batches changes. */
const pauseMs = 5

/** A partition with a replica on this member. */
interface Assignment {
  readonly topic: TopicMetadata
  readonly partition: number
  readonly replicas: readonly bigint[]
}

/**
 * Reconciles local replicas with the metadata and records local leadership. It compares full state
 * after every change, so events missed during downtime do not matter.
 */
export class Reconciler {
  readonly #options: MoverOptions
  readonly #closing = new CancelSource()
  readonly #releases: readonly (() => void)[]
  readonly #listeners = new Set<() => void>()
  /** The term in which this member leads each group. */
  readonly #leading = new Map<bigint, number>()
  /** Groups whose leader is being recorded. */
  readonly #recording = new Set<bigint>()
  readonly #mover: Mover
  /** Start errors by group. */
  readonly #failures = new Map<bigint, unknown>()
  #isDue = false
  #isRetryDue = false
  #running: Promise<void> | undefined

  constructor(options: MoverOptions) {
    const { metadata, groups, memberId } = options
    this.#options = options
    this.#mover = new Mover(options)
    this.#releases = [
      metadata.onChange(() => this.#wake()),
      groups.onLeaderChange((id, leaderId, term) => {
        if (leaderId === memberId) this.#leading.set(id, term)
        else this.#leading.delete(id)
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
      if (this.#options.metadata.revision < revision) return false
      const ids = [...this.#assignments()].filter(([, { topic }]) => topic.id === topicId)
      const failed = ids.find(([id]) => this.#failures.has(id))
      if (failed !== undefined) throw this.#failures.get(failed[0])
      return ids.every(([id]) => this.#options.groups.has(id))
    }, signal)
  }

  /** Resolves when all local replicas of the topic have been removed. */
  stopped(topicId: number, revision: number, signal: CancelSignal): Promise<void> {
    const { metadata, groups } = this.#options
    return this.#until(() => {
      if (metadata.revision < revision) return false
      return groups.list().every((id) => topicIdOf(id) !== topicId)
    }, signal)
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

  #wake(): void {
    this.#isDue = true
    this.#running ??= this.#run().finally(() => {
      this.#running = undefined
    })
  }

  async #run(): Promise<void> {
    while (this.#isDue && !this.#closing.aborted) {
      this.#isDue = false
      if (this.#options.metadata.revision > 0) await this.#compare()
      for (const listener of [...this.#listeners]) listener()
      // A large topic causes thousands of changes, and each pass scans all partitions.
      await pause(this.#options.clock, pauseMs, this.#closing)
    }
  }

  async #compare(): Promise<void> {
    const { groups } = this.#options
    const assignments = this.#assignments()
    for (const id of this.#failures.keys()) if (!assignments.has(id)) this.#failures.delete(id)
    const work: Promise<void>[] = []
    for (const id of groups.list()) if (!assignments.has(id)) work.push(this.#remove(id))
    const missing = [...assignments].filter(([id]) => !groups.has(id))
    if (missing.length > 0) {
      work.push(
        this.#startAll(missing).catch((error: unknown) =>
          this.#failed('starting a partition', error),
        ),
      )
    }
    await Promise.all(work)
    for (const [id, term] of this.#leading) {
      const assignment = assignments.get(id)
      if (assignment !== undefined && groups.status(id)?.isRetired === false)
        this.#recordLeader(id, term, assignment)
    }
    this.#mover.compare()
  }

  /** Keyed by group ID. */
  #assignments(): Map<bigint, Assignment> {
    const { metadata, memberId } = this.#options
    const assignments = new Map<bigint, Assignment>()
    for (const topic of metadata.topics.values()) {
      for (const [partition, replicas] of topic.partitions.entries()) {
        if (!hostsOf(topic, partition).includes(memberId)) continue
        assignments.set(groupIdOf(topic.id, partition), { topic, partition, replicas })
      }
    }
    return assignments
  }

  /**
   * A restored partition that lists another cluster's brokers waits for reassignment, since they
   * would never vote.
   */
  async #startAll(missing: readonly (readonly [bigint, Assignment])[]): Promise<void> {
    const { store } = this.#options
    const members = new Set((await store.members()).map(({ id }) => id))
    const isOurs = (id: bigint) => members.has(id) || store.wasRemoved(id)
    const ready = missing.filter(([, { topic, partition }]) =>
      hostsOf(topic, partition).every(isOurs),
    )
    if (ready.length < missing.length)
      this.#failed('starting a partition', 'one of its brokers is not a cluster member')
    await Promise.all(ready.map(([id, assignment]) => this.#start(id, assignment)))
  }

  async #start(id: bigint, { replicas }: Assignment): Promise<void> {
    const { groups, memberId, counts } = this.#options
    try {
      await groups.start({ id, replicas, joins: !replicas.includes(memberId) })
      this.#failures.delete(id)
      counts.groupsStarted++
      counts.groupsRunning++
    } catch (error) {
      this.#failures.set(id, error)
      this.#failed('starting a partition', error)
    }
  }

  /**
   * A group newer than the known revision cannot belong to a deleted topic. It is quarantined so
   * that later passes keep it.
   */
  async #remove(id: bigint): Promise<void> {
    const { groups, metadata, logger, counts } = this.#options
    if (groups.has(id)) counts.groupsRunning--
    try {
      if (topicIdOf(id) > metadata.revision) {
        logger
          .with({ caller: 'topics/controller/reconciler.ts' })
          .warn('quarantined the data of a partition that belongs to no known topic', {
            group: toHexId(id),
          })
        await groups.quarantine(id)
        return
      }
      await groups.remove(id)
      this.#leading.delete(id)
      counts.groupsStopped++
    } catch (error) {
      this.#failed('removing a partition', error)
    }
  }

  #recordLeader(id: bigint, term: number, { topic, partition }: Assignment): void {
    const { metadata, memberId, store, groups } = this.#options
    const known = metadata.leaderOf(topic.name, partition)
    if ((known?.term === term && known.leaderId === memberId) || this.#recording.has(id)) return
    this.#recording.add(id)
    const key = leaderKey(topic.name, partition)
    // A concurrent write fails these conditions and triggers another pass.
    const conditions = [
      createdAt(topicKey(topic.name), topic.id),
      modifiedAt(key, known?.modRevision ?? 0),
    ]
    const request = txn(conditions, [put(key, encodeLeader({ leaderId: memberId, term }))])
    const signal = this.#closing
    // Either this member lost leadership, or the metadata predates a restore, which resets terms.
    const isInDoubt = known !== undefined && known.term >= term
    const confirmed = isInDoubt ? groups.confirmLeadership(id, { signal }) : Promise.resolve()
    confirmed
      .then(() => store.txn(request, { caller: topicKeeper, signal }))
      .finally(() => this.#recording.delete(id))
      .then(
        () => this.#wake(),
        (error: unknown) => this.#failed('recording a partition leader', error),
      )
  }

  /** Reports the error and schedules a retry. */
  #failed(what: string, error: unknown): void {
    if (this.#closing.aborted) return
    const { clock, onError } = this.#options
    onError(what, error)
    if (this.#isRetryDue) return
    this.#isRetryDue = true
    void pause(clock, retryDelayMs, this.#closing).then(() => {
      this.#isRetryDue = false
      this.#wake()
    })
  }
}
