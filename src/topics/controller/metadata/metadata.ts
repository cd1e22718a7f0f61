import { type CancelSignal, CancelSource } from '../../../base/async/cancel-signal.js'
import { program, topicController } from '../../../base/caller.js'
import { prefixRange } from '../../../base/encoding/bytes.js'
import { invariant, MetastoreError } from '../../../base/errors/errors.js'
import { pause } from '../../../base/time/clock.js'
import { callsAs, Watch } from '../../../client/concurrency/index.js'
import { reservedSpan } from '../../../domain/keys/reserved-keys.js'
import type { CallerOptions } from '../../../store/index.js'
import { type Event, EventType, type KeyValue } from '../../../wire/index.js'
import { logTopicError } from '../broker-jobs.js'
import type { BrokerContext } from '../context.js'
import { until } from '../until.js'
import { decodeLineage, groupIdIn, type Hold, type Lineage } from './lineage.js'
import { rangeMetadata } from './metadata-reads.js'
import {
  type BrokerLimit,
  type Deletion,
  decodeDeletion,
  decodeLeader,
  decodeLimit,
  decodeTopic,
  folders,
  idIn,
  type Leader,
  replicaCountsOf,
  type TopicMetadata,
} from './metadata-schema.js'

type MetadataOptions = Pick<BrokerContext, 'store' | 'clock' | 'warnings'>

const retryDelayMs = 100
const metadataRange = { key: reservedSpan.start, rangeEnd: reservedSpan.end }

export interface KnownLeader extends Leader {
  readonly modRevision: number
}

export interface KnownLimit extends BrokerLimit, Pick<KeyValue, 'value' | 'version'> {}

export interface BrokerLoad {
  /** Replicas assigned to the broker, including those that are moving to or from it. */
  readonly replicas: number
  /** Partitions that prefer the broker as their leader. */
  readonly preferred: number
}

/** Told what changed while the cache is being updated, so it must only take note. */
export interface MetadataObserver {
  /** Called with both the old and the new metadata of a topic. */
  topicChanged(topic: TopicMetadata): void
  leaderChanged(topic: TopicMetadata, partition: number): void
  lineageChanged?(groupId: bigint): void
}

/**
 * An in-memory cache of broker and topic metadata, kept current by a watch. Used for local
 * decisions; API requests read from the store.
 */
export class Metadata {
  /** Members that host partitions. */
  readonly brokers = new Set<bigint>()
  /** Brokers with a live heartbeat, and the revision at which each came online. Every start changes that. */
  readonly online = new Map<bigint, number>()
  /** Keyed by name. */
  readonly topics = new Map<string, TopicMetadata>()
  readonly limits = new Map<bigint, KnownLimit>()
  /** Keyed by topic ID. */
  readonly deletions = new Map<number, Deletion>()
  /** Both are keyed by group ID. */
  readonly lineages = new Map<bigint, Lineage & { readonly modRevision: number }>()
  readonly holds = new Map<bigint, Hold>()
  readonly #topicsById = new Map<number, TopicMetadata>()
  readonly #loads = new Map<bigint, BrokerLoad>()
  readonly #observers = new Set<MetadataObserver>()
  /** Keyed by `<topic>/<partition>`. */
  readonly #leaders = new Map<string, KnownLeader>()
  readonly #options: MetadataOptions
  readonly #closing = new CancelSource()
  readonly #listeners = new Set<() => void>()
  #revision = 0
  /**
   * Whether the prefix was reserved before the last full read. If not, events refer to user keys.
   */
  #isReserved = false

  /** Starts loading. The cache is empty until {@link until} first resolves. */
  constructor(options: MetadataOptions) {
    this.#options = options
    void this.#follow()
  }

  /** The revision the cache is current to, or 0 before the first load. */
  get revision(): number {
    return this.#revision
  }

  leaderOf(topic: string, partition: number): KnownLeader | undefined {
    return this.#leaders.get(`${topic}/${partition}`)
  }

  topicWithId(id: number): TopicMetadata | undefined {
    return this.#topicsById.get(id)
  }

  loadOf(broker: bigint): BrokerLoad {
    return this.#loads.get(broker) ?? { replicas: 0, preferred: 0 }
  }

  /** Returns an unsubscribe function. */
  observe(observer: MetadataObserver): () => void {
    this.#observers.add(observer)
    return () => void this.#observers.delete(observer)
  }

  /** Waits until the cache has all topics and limits written so far. Reads every topic's key. */
  async catchUp(options: CallerOptions): Promise<void> {
    await Promise.all([
      this.#catchUp(folders.topics, this.topics, options),
      this.catchUpOnLimits(options),
    ])
  }

  /** Waits until the cache has all limits, and thus all added replicas, written so far. */
  catchUpOnLimits(options: CallerOptions): Promise<void> {
    return this.#catchUp(folders.limits, this.limits, options)
  }

  /** Calls `listener` after every change. Returns an unsubscribe function. */
  onChange(listener: () => void): () => void {
    this.#listeners.add(listener)
    return () => void this.#listeners.delete(listener)
  }

  /**
   * Resolves when `holds` returns true, checking after every change.
   * @throws the signal's reason, or MetastoreError `server-stopped`
   */
  until(holds: () => boolean, signal: CancelSignal = this.#closing): Promise<void> {
    return until(() => this.#revision > 0 && holds(), this.#listeners, signal, this.#closing)
  }

  /** Idempotent. */
  close(): void {
    this.#closing.abort(new MetastoreError('server-stopped'))
  }

  /** The cache's revision advances only with metadata, so deletions are detected by counting. */
  async #catchUp(
    folder: string,
    cached: ReadonlyMap<unknown, unknown>,
    options: CallerOptions,
  ): Promise<void> {
    const { header, kvs } = await rangeMetadata(
      this.#options.store,
      { ...prefixRange(folder), keysOnly: true },
      { ...options, caller: topicController },
    )
    const written = kvs.reduce((last, { modRevision }) => Math.max(last, modRevision), 0)
    const isCurrent = () =>
      this.#revision >= (header?.revision ?? 0) ||
      (this.#revision >= written && cached.size === kvs.length)
    await this.until(isCurrent, options.signal)
  }

  /** Reloads everything if the watch stops, for example after compaction. */
  async #follow(): Promise<void> {
    const { clock, warnings } = this.#options
    while (!this.#closing.aborted) {
      try {
        await this.#read()
        await this.#watch()
      } catch (error) {
        if (this.#closing.aborted) return
        logTopicError(warnings, 'watching topic metadata', error)
        await pause(clock, retryDelayMs, this.#closing)
      }
    }
  }

  /** Uses a linearizable read, so this member never acts on long-stale metadata. */
  async #read(): Promise<void> {
    const { store } = this.#options
    this.#isReserved = store.status.isPrefixReserved
    const { header, kvs } = await rangeMetadata(store, metadataRange, {
      signal: this.#closing,
      caller: program,
    })
    this.brokers.clear()
    this.online.clear()
    this.limits.clear()
    this.deletions.clear()
    for (const id of this.lineages.keys()) this.#setLineage(id, undefined)
    for (const name of this.topics.keys()) this.#removeTopic(name)
    this.#leaders.clear()
    for (const kv of kvs) this.#put(kv)
    this.#tell(header?.revision ?? 0)
  }

  async #watch(): Promise<void> {
    const { store } = this.#options
    if (store.status.isPrefixReserved !== this.#isReserved) return
    const request = { ...metadataRange, startRevision: this.#revision + 1 }
    using watch = new Watch(callsAs(topicController, store), request, { signal: this.#closing })
    for (;;) {
      const events = await watch.next()
      if (events === undefined || store.status.isPrefixReserved !== this.#isReserved) return
      if (this.#isReserved) for (const event of events) this.#apply(event)
      this.#tell(events.at(-1)?.kv.modRevision ?? 0)
    }
  }

  #apply({ type, kv }: Event): void {
    if (type === EventType.PUT) this.#put(kv)
    else this.#delete(kv.key)
  }

  #put(kv: KeyValue): void {
    const { folder, name } = splitKey(kv.key)
    if (folder === folders.brokers) this.brokers.add(idIn(kv.key))
    else if (folder === folders.online) this.online.set(idIn(kv.key), kv.modRevision)
    else if (folder === folders.lineages) this.#setLineage(groupIdIn(kv.key), kv)
    else if (folder === folders.limits) {
      const value = Buffer.from(kv.value)
      this.limits.set(idIn(kv.key), { ...decodeLimit(kv), value, version: kv.version })
    } else if (folder === folders.topics) this.#setTopic(decodeTopic(kv))
    else if (folder === folders.leaders) {
      this.#leaders.set(name, { ...decodeLeader(kv), modRevision: kv.modRevision })
      this.#leaderChanged(name)
    } else if (folder === folders.deletions) {
      const deletion = decodeDeletion(kv)
      if (deletion !== undefined) this.deletions.set(deletion.topicId, deletion)
    }
  }

  #delete(key: Buffer): void {
    const { folder, name } = splitKey(key)
    if (folder === folders.brokers) this.brokers.delete(idIn(key))
    else if (folder === folders.online) this.online.delete(idIn(key))
    else if (folder === folders.lineages) this.#setLineage(groupIdIn(key), undefined)
    else if (folder === folders.limits) this.limits.delete(idIn(key))
    else if (folder === folders.topics) this.#removeTopic(name)
    else if (folder === folders.deletions) this.deletions.delete(Number(name))
    else if (folder === folders.leaders) {
      this.#leaders.delete(name)
      this.#leaderChanged(name)
    }
  }

  #setLineage(groupId: bigint, kv: KeyValue | undefined): void {
    const lineage = kv && decodeLineage(kv.value)
    if (kv && lineage) this.lineages.set(groupId, { ...lineage, modRevision: kv.modRevision })
    else this.lineages.delete(groupId)
    if (lineage?.hold) this.holds.set(groupId, lineage.hold)
    else this.holds.delete(groupId)
    for (const observer of this.#observers) observer.lineageChanged?.(groupId)
  }

  #setTopic(topic: TopicMetadata): void {
    this.#removeTopic(topic.name)
    this.topics.set(topic.name, topic)
    this.#topicsById.set(topic.id, topic)
    this.#topicChanged(topic, 1)
  }

  #removeTopic(name: string): void {
    const topic = this.topics.get(name)
    if (topic === undefined) return
    this.topics.delete(name)
    this.#topicsById.delete(topic.id)
    this.#topicChanged(topic, -1)
  }

  /** Adds the topic to the brokers' loads, or subtracts it. */
  #topicChanged(topic: TopicMetadata, sign: 1 | -1): void {
    for (const [id, count] of replicaCountsOf(topic)) {
      const { replicas, preferred } = this.loadOf(id)
      const led = topic.partitions.filter(([first]) => first === id).length
      const load = { replicas: replicas + sign * count, preferred: preferred + sign * led }
      invariant(load.preferred >= 0, "a broker's load is never negative")
      invariant(load.replicas >= load.preferred, 'a preferred leader is one of the replicas')
      this.#loads.set(id, load)
    }
    for (const observer of this.#observers) observer.topicChanged(topic)
  }

  #leaderChanged(path: string): void {
    const [name = '', partition] = path.split('/')
    const topic = this.topics.get(name)
    if (topic === undefined) return
    for (const observer of this.#observers) observer.leaderChanged(topic, Number(partition))
  }

  #tell(revision: number): void {
    this.#revision = Math.max(this.#revision, revision)
    for (const listener of [...this.#listeners]) listener()
  }
}

function splitKey(key: Buffer): { readonly folder: string; readonly name: string } {
  const text = key.toString('latin1')
  const end = text.indexOf('/', reservedSpan.start.length) + 1
  return { folder: text.slice(0, end), name: text.slice(end) }
}
