// Lets the instances of a service take turns at a change. All keys are leased:
//
//   queue/LEASE  a lock, which the instances that need the change pass one by one
//   turns/LEASE  an instance that is restarting
//   verdict      how many instances may restart at once for a change, which is 0 if it has failed
//
// Without a verdict, the lock's holder keeps the lock and tries the change alone. Only the holder
// watches the turns, and a waiter only its predecessor, so the cost per instance is constant.

import { createHash } from 'node:crypto'
import { type CancelSignal, CancelSource } from '../../base/async/cancel-signal.js'
import { emptyBuffer, prefixRange, toByteString } from '../../base/encoding/bytes.js'
import { parseJson } from '../../base/encoding/parse-json.js'
import { messageOf } from '../../base/errors/errors.js'
import { currentFormat } from '../../base/formats.js'
import { rolloutFolder } from '../../base/instances/rollout-keys.js'
import type { Clock } from '../../base/time/clock.js'
import { FilterType, type KeyValue, putOp, rangeOp } from '../../wire/index.js'
import {
  awaitCleanup,
  defaultTtlSeconds,
  Ownership,
  Retries,
  Session,
  SingleStreamWatch,
  type StoreCalls,
} from '../concurrency/index.js'
import { folderOf } from './prefix-snapshot.js'

/** Nobody renews a verdict's lease, so that it outlives an instance that rejects and then dies. */
const verdictTtlSeconds = 3600
const backoff = { firstMs: 250, maxMs: 10_000 }
const format = currentFormat('rolloutVerdict')

export interface RolloutOptions<Change> {
  readonly calls: StoreCalls
  readonly clock: Clock
  /** The prefix of the reports. */
  readonly under: string
  readonly prefixes: readonly string[]
  /** Must be equal on all instances, and reveal no value. */
  idOf(change: Change): string
  onWarning(message: string): void
}

/** The permission to restart. Its methods work in the background, in the order of their calls. */
export interface Turn {
  /** Tells the other instances whether the change works. Only the first call counts. */
  judge(works: boolean): void
  /** Call once the program is ready again, or has exited for good. */
  end(): void
}

export interface Admission<Change> {
  readonly change: Change
  /** Absent if the change has failed on another instance. */
  readonly turn?: Turn
}

/** One instance's part in the rollouts of its service. */
export class Rollout<Change> {
  readonly #options: RolloutOptions<Change>
  readonly #folder: string
  readonly #closed = new CancelSource()
  readonly #pending = new Set<Promise<unknown>>()
  /** The last verdict that this instance has written or obeyed. */
  #verdict: { readonly id: string; readonly lease: bigint } | undefined

  constructor(options: RolloutOptions<Change>) {
    const digest = createHash('sha256').update(JSON.stringify(options.prefixes)).digest('hex')
    this.#options = options
    this.#folder = rolloutFolder(folderOf(options.under), digest)
  }

  /**
   * Waits for a turn at the change that is `wanted` by then, so that a further change does not cost
   * the place in the queue. Outlasts every error, and resolves with undefined if `signal` aborts.
   */
  take(wanted: () => Change, signal: CancelSignal): Promise<Admission<Change> | undefined> {
    const { clock, onWarning } = this.#options
    const onRetry = (error: unknown): void => {
      if (retries.count === 0) onWarning(`cannot take a turn, retrying: ${messageOf(error)}`)
    }
    const retries = new Retries({ clock, mayRetry: () => true, onRetry }, signal, { backoff })
    return this.#track(retries.run(() => this.#take(wanted, signal)))
  }

  /** Deletes the verdict on an earlier change than this one. */
  advance(change: Change): void {
    if (this.#verdict?.id !== this.#options.idOf(change)) this.#deleteVerdict()
  }

  /** Waits up to 2 s for verdicts to be written and keys to be deleted. */
  async close(): Promise<void> {
    const drain = async (): Promise<void> => {
      while (this.#pending.size > 0) await Promise.all(this.#pending)
    }
    await awaitCleanup(this.#options.clock, drain())
    this.#closed.abort(undefined)
  }

  async #take(wanted: () => Change, signal: CancelSignal): Promise<Admission<Change>> {
    const { calls, clock, idOf } = this.#options
    const leasing = { calls, clock, signal, ttlSeconds: defaultTtlSeconds }
    const observer = { needsServer() {}, waitsFor() {} }
    const name = this.#key('queue')
    const lock = await Ownership.acquire({ ...leasing, name, value: emptyBuffer, observer })
    let session: Session | undefined
    let keepsLock = false
    try {
      for (;;) {
        const { verdict, queued, turns, revision } = await this.#read(lock, signal)
        const change = wanted()
        const id = idOf(change)
        const width = widthOf(verdict, id)
        if (verdict && width !== undefined) this.#verdict = { id, lease: verdict.lease }
        if (width === 0) return { change }
        if (turns >= (width ?? 1)) {
          await this.#untilTurnEnds(revision, signal)
          continue
        }
        session = await Session.open(leasing)
        const { lease } = session
        const success = [putOp({ key: this.#key(`turns/${lease.toString(16)}`), lease })]
        await lock.txnIfHeld(calls, { compare: [], success }, { signal })
        keepsLock = width === undefined
        if (!keepsLock && queued === 1) this.#deleteVerdict()
        return { change, turn: this.#turn(id, session, keepsLock ? lock : undefined) }
      }
    } catch (error) {
      if (session !== undefined) void this.#track(session.close())
      throw error
    } finally {
      if (!keepsLock) void this.#track(lock.release())
    }
  }

  /** `lock` is present for the instance that tries the change alone. */
  #turn(id: string, session: Session, lock: Ownership | undefined): Turn {
    const retries = new Retries({ clock: this.#options.clock }, this.#closed)
    const publish = async (works: boolean): Promise<void> => {
      // A failure counts even if an outage has cost this instance its turn.
      if (!works) return this.#writeVerdict(id, 0)
      if (lock === undefined) return
      // By now, every instance that needs the change is queued, including this one.
      const { queued } = await this.#read(lock, this.#closed)
      if (queued > 1) await this.#writeVerdict(id, Math.max(1, Math.floor(queued / 4)), lock)
    }
    let judged: Promise<unknown> | undefined
    const release = () => Promise.all([lock?.release(), session.close()])
    return {
      judge: (works) => {
        judged ??= this.#track(retries.run(() => publish(works)).finally(() => lock?.release()))
      },
      end: () => void this.#track(Promise.resolve(judged).then(release)),
    }
  }

  async #read(lock: Ownership, signal: CancelSignal) {
    const success = [
      rangeOp({ key: this.#key('verdict') }),
      rangeOp({ ...this.#range('queue/'), countOnly: true }),
      rangeOp({ ...this.#range('turns/'), countOnly: true }),
    ]
    const { calls } = this.#options
    const { header, responses } = await lock.txnIfHeld(calls, { compare: [], success }, { signal })
    const [verdict, queue, turns] = responses.map(({ responseRange }) => responseRange)
    return {
      verdict: verdict?.kvs[0],
      queued: queue?.count ?? 0,
      turns: turns?.count ?? 0,
      revision: header?.revision ?? 0,
    }
  }

  async #untilTurnEnds(after: number, signal: CancelSignal): Promise<void> {
    const filters = [FilterType.NOPUT]
    const request = { ...this.#range('turns/'), startRevision: after + 1, filters }
    const watch = new SingleStreamWatch(this.#options.calls, request, { signal })
    await watch.next().finally(() => watch.close())
    if (signal.aborted) throw signal.reason
  }

  async #writeVerdict(id: string, width: number, ifHeld?: Ownership): Promise<void> {
    const { calls } = this.#options
    const options = { signal: this.#closed }
    const { id: lease } = await calls.leaseGrant({ ttl: verdictTtlSeconds }, options)
    const value = Buffer.from(JSON.stringify({ format, change: id, width }))
    const request = { compare: [], success: [putOp({ key: this.#key('verdict'), value, lease })] }
    await (ifHeld?.txnIfHeld(calls, request, options) ?? calls.txn(request, options))
    this.#verdict = { id, lease }
  }

  /** A newer verdict has another lease, and stays. */
  #deleteVerdict(): void {
    if (this.#verdict === undefined) return
    void this.#track(this.#options.calls.leaseRevoke({ id: this.#verdict.lease }))
    this.#verdict = undefined
  }

  /** Ignores a failure: keys expire, and without a verdict the next instance tries alone. */
  #track<T>(work: Promise<T>): Promise<T | undefined> {
    const settled = work.catch(() => undefined).finally(() => this.#pending.delete(settled))
    this.#pending.add(settled)
    return settled
  }

  #key(name: string): Buffer {
    return Buffer.from(this.#folder + name)
  }

  #range(name: string): { readonly key: Buffer; readonly rangeEnd: Buffer } {
    return prefixRange(toByteString(this.#key(name)))
  }
}

/** Returns undefined unless the key is a readable verdict on this change. */
function widthOf(verdict: KeyValue | undefined, id: string): number | undefined {
  const fields: Record<string, unknown> = Object(verdict && parseJson(verdict.value.toString()))
  const { width } = fields
  const isValid = fields.format === format && typeof width === 'number' && width >= 0
  return isValid && fields.change === id ? width : undefined
}
