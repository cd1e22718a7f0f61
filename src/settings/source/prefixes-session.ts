import type { CancelSource } from '../../base/async/cancel-signal.js'
import { type ByteString, toByteString } from '../../base/encoding/bytes.js'
import { type Clock, pause } from '../../base/time/clock.js'
import { readPages, type StoreCalls } from '../../client/concurrency/index.js'
import type { KeyRange } from '../../client/keys.js'
import { isUnchanged, LiveSession } from '../../client/live/live-session.js'
import { turnIfDue } from '../../client/time-slice.js'
import { type Event, EventType, type KeyValue, type RangeRequest } from '../../wire/index.js'
import { type PrefixEntry, type PrefixSnapshot, prefixEntryOf } from './prefix-snapshot.js'

/** A backlog within both limits is delivered revision by revision, and a larger one as a whole. */
const maxReplay = { revisions: 200, revisionsTimesKeys: 10_000 }
/** A snapshot costs time for each key, so a large one is followed by a pause of 1 ms per 50 keys. */
const pacing = { minKeys: 250, keysPerMs: 50, maxMs: 1000 }
/** With more revisions waiting for the consumer, a watch applies backpressure. */
const maxBacklog = 10_000
const backpressureMs = 20

export interface PrefixesSessionOptions {
  readonly calls: StoreCalls
  readonly clock: Clock
  readonly ranges: readonly Required<KeyRange>[]
  /** Stops the session. The session aborts it with the reason when it fails. */
  readonly source: CancelSource
  /** Never called concurrently. */
  deliver(snapshot: PrefixSnapshot): Promise<void>
  setInSync(inSync: boolean): void
}

/** The copy of one range, and the changes that its watch has received since. */
class Layer {
  readonly range: Required<KeyRange>
  entries = new Map<ByteString, PrefixEntry>()
  backlog: { readonly events: readonly Event[]; readonly revision: number }[] = []
  /** The revision that `entries` reflects, or 0 before the load. */
  revision = 0
  inSync = false
  #sorted: readonly PrefixEntry[] | undefined
  /** Only a new key disturbs the order of `entries`. */
  #isInOrder = true

  constructor(range: Required<KeyRange>) {
    this.range = range
  }

  get sorted(): readonly PrefixEntry[] {
    if (!this.#isInOrder)
      this.entries = new Map([...this.entries].sort(([a], [b]) => (a < b ? -1 : 1)))
    this.#isInOrder = true
    this.#sorted ??= [...this.entries.values()]
    return this.#sorted
  }

  replace(keyValues: readonly KeyValue[], revision: number): void {
    this.entries.clear()
    this.#sorted = undefined
    for (const keyValue of keyValues) this.#put(keyValue)
    this.revision = revision
  }

  /** Applies the backlog up to `target`. Returns whether the watch has delivered that far. */
  advance(target: number): boolean {
    for (const { events, revision } of this.backlog) {
      if (revision <= this.revision) continue
      if (revision > target) {
        this.revision = target
        break
      }
      for (const { type, kv } of events) {
        if (type === EventType.PUT) this.#put(kv)
        else this.entries.delete(toByteString(kv.key))
      }
      this.#sorted = undefined
      this.revision = revision
    }
    return this.revision === target
  }

  #put(keyValue: KeyValue): void {
    const entry = prefixEntryOf(keyValue)
    const name = toByteString(entry.key)
    this.#isInOrder &&= this.entries.has(name)
    this.entries.set(name, entry)
  }
}

/**
 * Runs a {@link LiveSession} per range and combines them into snapshots of a single revision. One
 * watch over all ranges would need permission for the keys between them. Separate watches report a
 * transaction at different times, so a range that has not reported a revision is read at it.
 */
export class PrefixesSession {
  readonly #options: PrefixesSessionOptions
  readonly #layers: readonly Layer[]
  /** The revision of the last snapshot. */
  #delivered = 0
  #isDraining = false

  constructor(options: PrefixesSessionOptions) {
    this.#options = options
    this.#layers = options.ranges.map((range) => new Layer(range))
  }

  /** Resolves with the reason why the session stopped. */
  async run(): Promise<unknown> {
    const { source } = this.#options
    const runs = this.#layers.map((layer) => this.#follow(layer))
    await Promise.all(runs).catch((error) => source.abort(error))
    return source.reason
  }

  #follow(layer: Layer): Promise<unknown> {
    const { calls, clock, source } = this.#options
    return new LiveSession({
      calls,
      clock,
      source,
      range: layer.range,
      replace: async (keyValues, revision) => {
        layer.replace(keyValues, revision)
        void this.#drain()
      },
      apply: async (events, revision) => {
        layer.backlog.push({ events, revision })
        void this.#drain()
        while (layer.backlog.length > maxBacklog && !source.aborted) {
          await pause(clock, backpressureMs, source)
        }
      },
      setInSync: (inSync) => {
        layer.inSync = inSync
        this.#reportSync()
      },
    }).run()
  }

  async #drain(): Promise<void> {
    if (this.#isDraining || this.#layers.some(({ revision }) => revision === 0)) return
    const { clock, source, deliver } = this.#options
    this.#isDraining = true
    try {
      for (let revision = this.#next(); revision !== undefined; revision = this.#next()) {
        await Promise.all(this.#layers.map((layer) => this.#advance(layer, revision)))
        if (source.aborted) return
        const layers = this.#layers.map(({ sorted }) => sorted)
        await deliver({ revision, fromCache: false, layers })
        this.#delivered = revision
        this.#reportSync()
        await turnIfDue(clock)
        const keyCount = this.#keyCount()
        if (keyCount < pacing.minKeys) continue
        await pause(clock, Math.min(keyCount / pacing.keysPerMs, pacing.maxMs), source)
      }
    } catch (error) {
      source.abort(error)
    } finally {
      this.#isDraining = false
    }
  }

  /** Returns the revision of the next snapshot, if one is due. */
  #next(): number | undefined {
    const layers = this.#layers
    if (this.#delivered === 0) return Math.max(...layers.map(({ revision }) => revision))
    for (const layer of layers) {
      layer.backlog = layer.backlog.filter(({ revision }) => revision > this.#delivered)
    }
    const waiting = layers.flatMap(({ backlog }) => backlog.map(({ revision }) => revision))
    const skips =
      waiting.length > maxReplay.revisions ||
      waiting.length * this.#keyCount() > maxReplay.revisionsTimesKeys
    return waiting.sort((a, b) => a - b).at(skips ? -1 : 0)
  }

  async #advance(layer: Layer, revision: number): Promise<void> {
    if (layer.advance(revision)) return
    const { calls, source } = this.#options
    const read = (request: Partial<RangeRequest>) =>
      calls.range({ ...request, revision }, { signal: source })
    if (await isUnchanged(read, layer.range, layer.revision, layer.entries.size)) {
      layer.revision = revision
    } else if (!layer.advance(revision)) {
      const pages: (readonly KeyValue[])[] = []
      for await (const { kvs } of readPages(read, layer.range)) pages.push(kvs)
      layer.replace(pages.flat(), revision)
    }
  }

  #keyCount(): number {
    return this.#layers.reduce((sum, { entries }) => sum + entries.size, 0)
  }

  #reportSync(): void {
    if (this.#delivered === 0 || this.#options.source.aborted) return
    this.#options.setInSync(this.#layers.every(({ inSync }) => inSync))
  }
}
