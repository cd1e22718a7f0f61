import type { CancelSignal } from '../../../base/async/cancel-signal.js'
import type { Job } from '../../../base/async/jobs.js'
import { topicController } from '../../../base/caller.js'
import { MetastoreError } from '../../../base/errors/errors.js'
import { toHexId } from '../../../base/ids.js'
import { pause } from '../../../base/time/clock.js'
import type { CallerOptions } from '../../../store/index.js'
import { startBrokerJob } from '../broker-jobs.js'
import type { BrokerContext } from '../context.js'
import type { HealthMonitor } from '../health/health-monitor.js'
import type { Brokers } from '../metadata/brokers.js'
import type { Metadata } from '../metadata/metadata.js'
import {
  allHostsOf,
  groupIdOf,
  type TopicMetadata,
  withMoves,
} from '../metadata/metadata-schema.js'
import { within } from '../within.js'
import { addBrokers } from './healer.js'
import { ReplicaLimits } from './replica-limits.js'
import { planDrain, planGrowth, type Remaining } from './resize-plan.js'

/** Short enough for the rejection to arrive within etcdctl's default timeout of 5 s. */
const drainTimeoutMs = 3_000
const drainPollMs = 100
/** How long a drained member is not given its replicas back, so that its removal can be retried. */
const retryWindowMs = 120_000

export interface ResizerOptions
  extends Pick<BrokerContext, 'store' | 'clock' | 'capacity' | 'warnings'> {
  readonly metadata: Metadata
  readonly health: HealthMonitor
  readonly brokers: Brokers
}

/**
 * Runs on the cluster leader. Moves partitions off a member before its removal, and adds back the
 * replicas that a smaller cluster had no place for.
 */
export class Resizer {
  readonly #options: ResizerOptions
  readonly #limits: ReplicaLimits
  readonly #growing: Job
  #lastDrain = { id: 0n, untilMs: 0 }

  /** Starts immediately. */
  constructor(options: ResizerOptions) {
    this.#options = options
    this.#limits = new ReplicaLimits(options)
    this.#growing = startBrokerJob('adding missing replicas', options, (signal) =>
      this.#grow({ signal, caller: topicController }),
    )
  }

  /**
   * Resolves once no partition depends on the member, or the member is down.
   * @throws MetastoreError `broker-in-use`; moves that have started continue
   */
  async drain(id: bigint, signal: CancelSignal): Promise<void> {
    const { store, clock } = this.#options
    const isRunning = () => store.cluster.activeMembers().has(id)
    this.#lastDrain = { id, untilMs: clock.nowMs() + retryWindowMs }
    let obstacle: string | undefined = 'its partitions have not moved yet: try again'
    await within(clock, drainTimeoutMs, signal, async (limited) => {
      while (isRunning()) {
        obstacle = await this.#drainOnce(id, { signal: limited, caller: topicController })
        if (obstacle === undefined) return
        await pause(clock, drainPollMs, limited)
        if (limited.aborted) throw limited.reason
      }
    })
    if (obstacle === undefined || !isRunning()) return
    throw new MetastoreError('broker-in-use', `member ${toHexId(id)} was not removed: ${obstacle}`)
  }

  /** Idempotent. */
  close(): Promise<void> {
    return this.#growing.close()
  }

  /** Returns why the member cannot be removed yet. Starts no move unless all are possible. */
  async #drainOnce(id: bigint, options: CallerOptions): Promise<string | undefined> {
    const { store, metadata, health, brokers } = this.#options
    await metadata.catchUp(options)
    const topics = [...metadata.topics.values()].filter((topic) => allHostsOf(topic).includes(id))
    if (topics.length === 0) {
      // Keeps a topic that is being created off the member.
      if (metadata.brokers.has(id)) await brokers.unregister({ brokerId: id }, options)
      return undefined
    }
    const remaining = await this.#enlist(topics, id, options)
    await health.refresh([id, ...remaining.room.keys()], options.signal)
    // An interrupted refresh forgets impairments.
    if (options.signal?.aborted) throw options.signal.reason
    const running = store.cluster.activeMembers()
    const plans = topics.map((topic) => {
      const works = (partition: number, broker: bigint) =>
        running.has(broker) && health.seemsIntact(topic, partition, broker)
      return { topic, ...planDrain(topic, id, remaining, works) }
    })
    const blocked = plans.find(({ obstacle }) => obstacle !== undefined)
    if (blocked !== undefined) return blocked.obstacle
    for (const { topic, targets } of plans) await this.#move(topic, targets, options)
    const moving = plans.find(({ pending }) => pending > 0)?.topic.name
    if (moving === undefined) return undefined
    const count = plans.reduce((sum, { pending }) => sum + pending, 0)
    return `its partitions are still moving to other brokers (${count} left, see "metastore topic describe ${moving}"): keep it running and try again`
  }

  async #grow(options: CallerOptions): Promise<void> {
    const { metadata, clock } = this.#options
    const topics = [...metadata.topics.values()].filter(({ partitions, replicationFactor }) =>
      partitions.some(({ length }) => length < replicationFactor),
    )
    if (topics.length === 0) return
    const drain = this.#lastDrain
    const leaving = clock.nowMs() < drain.untilMs ? drain.id : undefined
    const remaining = await this.#enlist(topics, leaving, options)
    for (const topic of topics) {
      if (this.#lastDrain !== drain) return
      const targets = [...planGrowth(topic, remaining)].filter(
        ([partition]) => !metadata.holds.has(groupIdOf(topic.id, partition)),
      )
      await this.#move(topic, new Map(targets), options)
    }
  }

  /** Finds the brokers for `topics`. If there are too few, registers the running voters. */
  async #enlist(
    topics: readonly TopicMetadata[],
    leaving: bigint | undefined,
    options: CallerOptions,
  ): Promise<Remaining> {
    const { store, metadata } = this.#options
    const members = (await store.members())
      .filter(({ id, name, isLearner }) => metadata.brokers.has(id) || (!isLearner && name !== ''))
      .map(({ id }) => id)
      .filter((id) => id !== leaving)
    const active = store.cluster.activeMembers()
    const running = members.filter((id) => active.has(id))
    const registered = members.filter((id) => metadata.brokers.has(id)).length
    if (topics.some(({ replicationFactor }) => replicationFactor > registered)) {
      const added = running.filter((id) => !metadata.brokers.has(id))
      await addBrokers(this.#options, added, options)
    }
    const online = running.filter((id) => metadata.online.has(id))
    return { members, room: new Map(online.map((id) => [id, this.#limits.roomOn(id)])) }
  }

  /** Does nothing if the topic has changed, which the next round sees. */
  async #move(
    topic: TopicMetadata,
    targets: TopicMetadata['moves'],
    options: CallerOptions,
  ): Promise<void> {
    if (targets.size > 0) await this.#limits.write(withMoves(topic, targets), topic, options)
  }
}
