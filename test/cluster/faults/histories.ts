import type { Random } from '../../../src/base/random.js'
import { WatchService } from '../../../src/wire/generated/services.js'
import {
  type Event,
  EventType,
  WatchCreateRequest,
  WatchRequest,
  type WatchResponse,
} from '../../../src/wire/index.js'
import { assert } from '../../sim/check/violation.js'
import type { Member } from './roster.js'

const everything = { key: Buffer.from([0]), rangeEnd: Buffer.from([0]) }
/** The maximum time a watch stays connected to one member. */
const stayMs = 5000

/**
 * Records the events that watchers saw at each revision, and the writes acknowledged to clients.
 */
export class Histories {
  /** Indexed by revision. */
  readonly #seen: string[] = []
  readonly #acknowledged: { readonly revision: number; readonly text: string }[] = []
  /** The earliest time each key may expire. Covers only keys that no client deletes. */
  readonly #aliveUntilMs = new Map<string, number>()
  /** The start time of the last request that got a response. */
  lastAnsweredCallMs = 0
  operations = 0

  /** Records an acknowledged write. */
  acknowledged(revision: number, key: string, value: string): void {
    this.#acknowledged.push({ revision, text: `${key}=${value}` })
  }

  answered(calledAtMs: number): void {
    this.operations++
    this.lastAnsweredCallMs = Math.max(this.lastAnsweredCallMs, calledAtMs)
  }

  /** Records that a leased key must not expire before `aliveUntilMs`. */
  promised(key: string, aliveUntilMs: number): void {
    this.#aliveUntilMs.set(key, Math.max(aliveUntilMs, this.#aliveUntilMs.get(key) ?? 0))
  }

  get lastRevision(): number {
    return this.#seen.length - 1
  }

  /** Records the complete events of one revision, as seen by a watcher. */
  saw(revision: number, events: readonly Event[]): void {
    const text = events.map(describe).join(' ')
    const known = this.#seen[revision]
    assert(
      known === undefined || known === text,
      `watchers disagree on revision ${revision}: "${known}" and "${text}"`,
    )
    if (known !== undefined) return
    this.#seen[revision] = text
    for (const { type, kv } of events) if (type === EventType.DELETE) this.#deleted(String(kv.key))
  }

  /** Checks that every acknowledged write is in the history. */
  check(): void {
    for (const { revision, text } of this.#acknowledged) {
      const seen = this.#seen[revision]
      const isThere = seen?.split(' ').includes(text) === true
      assert(
        isThere,
        `${text} was acknowledged at revision ${revision}, but the history has "${seen}"`,
      )
    }
  }

  #deleted(key: string): void {
    const earlyMs = (this.#aliveUntilMs.get(key) ?? 0) - performance.now()
    assert(earlyMs <= 0, `the lease of ${key} expired ${earlyMs.toFixed(0)} ms early`)
  }
}

function describe({ type, kv }: Event): string {
  return type === EventType.DELETE ? `${kv.key} deleted` : `${kv.key}=${kv.value}`
}

/**
 * Watches all keys, moving between members and resuming where it left off. Every revision must
 * arrive exactly once, in order, and with the same events for all watchers.
 */
export class Watcher {
  revision = 1

  constructor(
    private readonly histories: Histories,
    private readonly random: Random,
  ) {}

  /** Watches one member for a while, or until `isOver` returns true. */
  async watch({ client }: Member, isOver: () => boolean): Promise<void> {
    const stream = client.open(WatchService.watch)
    const createRequest = WatchCreateRequest.create({
      ...everything,
      startRevision: this.revision + 1,
      prevKv: this.random.below(2) === 0,
    })
    stream.send(WatchRequest.create({ createRequest }))
    let failure: unknown
    await stream.until(() => {
      try {
        for (const response of stream.received.splice(0)) this.#take(response)
      } catch (error) {
        failure = error
      }
      return failure !== undefined || isOver()
    }, 500 + this.random.below(stayMs))
    stream.cancel()
    if (failure !== undefined) throw failure
  }

  #take({ events, canceled, cancelReason }: WatchResponse): void {
    assert(!canceled || cancelReason !== '', `a watch was cancelled: ${cancelReason}`)
    for (let at = 0; at < events.length;) {
      const revision = events[at]?.kv.modRevision ?? 0
      const end = events.findIndex(({ kv }, index) => index > at && kv.modRevision !== revision)
      const next = end < 0 ? events.length : end
      assert(
        revision === this.revision + 1,
        `a watcher received revision ${revision} after revision ${this.revision}`,
      )
      this.histories.saw(revision, events.slice(at, next))
      this.revision = revision
      at = next
    }
  }
}
