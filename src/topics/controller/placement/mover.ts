import { type CancelSignal, CancelSource } from '../../../base/async/cancel-signal.js'
import { topicController } from '../../../base/caller.js'
import { MetastoreError } from '../../../base/errors/errors.js'
import { pause } from '../../../base/time/clock.js'
import type { BrokerRequest } from '../../../wire/index.js'
import { logTopicError } from '../broker-jobs.js'
import type { BrokerContext } from '../context.js'
import type { Metadata } from '../metadata/metadata.js'
import {
  groupIdOf,
  type TopicMetadata,
  topicKey,
  withReplicas,
} from '../metadata/metadata-schema.js'
import { putTopic } from '../metadata/requests.js'
import { within } from '../within.js'

const retryDelayMs = 200
/** How long to wait for a broker to start its new replicas before retrying. */
const startTimeoutMs = 5_000

export interface MoverOptions
  extends Pick<BrokerContext, 'memberId' | 'store' | 'groups' | 'clock' | 'warnings'> {
  readonly metadata: Metadata
  readonly ask: (
    id: bigint,
    request: Partial<BrokerRequest>,
    signal: CancelSignal,
  ) => Promise<unknown>
}

/** A moving partition, and the term in which this member leads it. */
interface Move {
  readonly partition: number
  readonly groupId: bigint
  readonly term: number
  readonly target: readonly bigint[]
}

/** One attempt at the moves in one revision of a topic's metadata. */
interface Attempt {
  readonly topic: TopicMetadata
  readonly signal: CancelSource
  /** Whether each broker has started its replicas. One request covers all partitions. */
  readonly starts: Map<bigint, Promise<boolean>>
}

/** Reassigns the moving partitions that this member leads, and records the result. */
export class Mover {
  readonly #options: MoverOptions
  /** At most one per topic, keyed by name. */
  readonly #attempts = new Map<string, Attempt>()
  #isClosed = false

  constructor(options: MoverOptions) {
    this.#options = options
  }

  /** Called when a topic's metadata or one of its leaders changes. */
  compare(name: string): void {
    const topic = this.#options.metadata.topics.get(name)
    const attempt = this.#attempts.get(name)
    if (attempt !== undefined && attempt.topic !== topic)
      attempt.signal.abort(new MetastoreError('request-canceled'))
    this.#begin(topic)
  }

  close(): void {
    this.#isClosed = true
    for (const { signal } of this.#attempts.values())
      signal.abort(new MetastoreError('server-stopped'))
  }

  #begin(topic: TopicMetadata | undefined): void {
    if (topic === undefined || this.#isClosed || this.#attempts.has(topic.name)) return
    const { groups, metadata, clock } = this.#options
    const moves = [...topic.moves].flatMap(([partition, target]) => {
      const groupId = groupIdOf(topic.id, partition)
      const status = groups.status(groupId)
      return status?.role === 'leader' ? [{ partition, groupId, term: status.term, target }] : []
    })
    if (moves.length === 0) return
    const attempt: Attempt = { topic, signal: new CancelSource(), starts: new Map() }
    this.#attempts.set(topic.name, attempt)
    void this.#moveAll(moves, attempt)
      .catch((error: unknown) => this.#failed(attempt, error))
      .then(async () => {
        await pause(clock, retryDelayMs, attempt.signal)
        this.#attempts.delete(topic.name)
        this.#begin(metadata.topics.get(topic.name))
      })
  }

  async #moveAll(moves: readonly Move[], attempt: Attempt): Promise<void> {
    const { store } = this.#options
    const { topic, signal } = attempt
    const options = { caller: topicController, signal }
    // Acting on metadata from before this term could promote replicas that are being deleted.
    const { kvs } = await store.range({ key: topicKey(topic.name), keysOnly: true }, options)
    if (kvs[0]?.modRevision !== topic.modRevision) return
    const moved = new Map<number, readonly bigint[]>()
    const moving = moves.map(async (move) => {
      try {
        if (await this.#move(move, attempt)) moved.set(move.partition, move.target)
      } catch (error) {
        this.#failed(attempt, error)
      }
    })
    await Promise.all(moving)
    if (moved.size > 0) await store.txn(putTopic(withReplicas(topic, moved)), options)
  }

  /** Returns false if a later attempt must continue the move, here or on the next leader. */
  async #move({ groupId, term, target }: Move, attempt: Attempt): Promise<boolean> {
    const { groups, memberId, metadata } = this.#options
    const options = { signal: attempt.signal }
    const present = groups.status(groupId)?.replicas ?? []
    const added = target.filter((id) => !present.includes(id))
    const started = await Promise.all(added.map((id) => this.#hasStarted(id, attempt)))
    if (started.includes(false) || groups.status(groupId)?.term !== term) return false
    if (target.includes(memberId)) {
      await groups.changeReplicas(groupId, target, options)
      return true
    }
    // A leader never removes itself, because the others might not learn that the change committed.
    await groups.changeReplicas(groupId, [...present, ...added], options)
    const successor = target.find((id) => metadata.online.has(id))
    if (successor !== undefined) await groups.transferLeadership(groupId, successor, options)
    return false
  }

  /** A broker with stale metadata may still run an old replica that it is about to delete. */
  #hasStarted(broker: bigint, { topic, signal, starts }: Attempt): Promise<boolean> {
    const { clock, ask } = this.#options
    const started = { topicId: topic.id, revision: topic.modRevision }
    const wait = async (limited: CancelSignal) => void (await ask(broker, { started }, limited))
    return starts.getOrInsertComputed(broker, () => within(clock, startTimeoutMs, signal, wait))
  }

  #failed({ signal }: Attempt, error: unknown): void {
    if (!signal.aborted) logTopicError(this.#options.warnings, 'moving a partition', error)
  }
}
