import { topicKeeper } from '../../base/caller.js'
import { type CancelSignal, CancelSource } from '../../base/cancel-signal.js'
import { pause } from '../../base/clock.js'
import { MetastoreError } from '../../base/errors.js'
import { reservedSpan } from '../../base/reserved-keys.js'
import { Watch } from '../../client/concurrency/index.js'
import { type Event, EventType, type KeyValue } from '../../wire/index.js'
import type { BrokerContext } from './context.js'
import { rangeMetadata } from './metadata-reads.js'
import {
  decodeLeader,
  decodeTopic,
  folders,
  idIn,
  type Leader,
  type TopicMetadata,
} from './metadata-schema.js'
import { until } from './until.js'

const retryDelayMs = 100
const metadataRange = { key: reservedSpan.start, rangeEnd: reservedSpan.end }

export interface KnownLeader extends Leader {
  readonly modRevision: number
}

/**
 * An in-memory cache of broker and topic metadata, kept current by a watch. Used for local
 * decisions; API requests read from the store.
 */
export class Metadata {
  /** Members that host partitions. */
  readonly brokers = new Set<bigint>()
  /** Brokers with a live heartbeat. */
  readonly online = new Set<bigint>()
  /** Keyed by name. */
  readonly topics = new Map<string, TopicMetadata>()
  /** Keyed by `<topic>/<partition>`. */
  readonly #leaders = new Map<string, KnownLeader>()
  readonly #options: BrokerContext
  readonly #closing = new CancelSource()
  readonly #listeners = new Set<() => void>()
  #revision = 0
  /**
   * Whether the prefix was reserved before the last full read. If not, events refer to user keys.
   */
  #isReserved = false

  /** Starts loading. The cache is empty until {@link until} first resolves. */
  constructor(options: BrokerContext) {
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

  /** Reloads everything if the watch stops, for example after compaction. */
  async #follow(): Promise<void> {
    const { clock, onError } = this.#options
    while (!this.#closing.aborted) {
      try {
        await this.#read()
        await this.#watch()
      } catch (error) {
        if (this.#closing.aborted) return
        onError('watching topic metadata', error)
        await pause(clock, retryDelayMs, this.#closing)
      }
    }
  }

  /** Uses a linearizable read, so this member never acts on long-stale metadata. */
  async #read(): Promise<void> {
    const { store } = this.#options
    this.#isReserved = store.isPrefixReserved
    const { header, kvs } = await rangeMetadata(store, metadataRange, { signal: this.#closing })
    this.brokers.clear()
    this.online.clear()
    this.topics.clear()
    this.#leaders.clear()
    for (const kv of kvs) this.#put(kv)
    this.#tell(header?.revision ?? 0)
  }

  async #watch(): Promise<void> {
    const { store } = this.#options
    if (store.isPrefixReserved !== this.#isReserved) return
    const options = { signal: this.#closing, caller: topicKeeper }
    const request = { ...metadataRange, startRevision: this.#revision + 1 }
    const watch = new Watch(store, request, options)
    try {
      for (;;) {
        const events = await watch.next()
        if (events === undefined || store.isPrefixReserved !== this.#isReserved) return
        if (this.#isReserved) for (const event of events) this.#apply(event)
        this.#tell(events.at(-1)?.kv.modRevision ?? 0)
      }
    } finally {
      watch.close()
    }
  }

  #apply({ type, kv }: Event): void {
    if (type === EventType.PUT) this.#put(kv)
    else this.#delete(kv.key)
  }

  #put(kv: KeyValue): void {
    const { folder, name } = splitKey(kv.key)
    if (folder === folders.brokers) this.brokers.add(idIn(kv.key))
    else if (folder === folders.online) this.online.add(idIn(kv.key))
    else if (folder === folders.topics) this.topics.set(name, decodeTopic(kv))
    else if (folder === folders.leaders) {
      this.#leaders.set(name, { ...decodeLeader(kv), modRevision: kv.modRevision })
    }
  }

  #delete(key: Buffer): void {
    const { folder, name } = splitKey(key)
    if (folder === folders.brokers) this.brokers.delete(idIn(key))
    else if (folder === folders.online) this.online.delete(idIn(key))
    else if (folder === folders.topics) this.topics.delete(name)
    else if (folder === folders.leaders) this.#leaders.delete(name)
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
