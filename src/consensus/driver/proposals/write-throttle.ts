import { type ClientId, FairQueue, type Ticket } from '../../../base/budgets/fair-queue.js'
import type { MetastoreError } from '../../../base/errors/errors.js'
import type { Clock, Timer } from '../../../base/time/clock.js'
import type { PipelineCapacity } from './pipeline-capacity.js'

/** The client of a member's own writes, which go first. */
export const memberClient: ClientId = 'member'

/** Lets large writes share fsyncs and round trips. */
const wideWindowBytes = 16 * 1024 * 1024
/**
 * A new write waits behind all writes in flight. So the window narrows to the pipeline's capacity
 * for a while after a small write, unless it comes from the client that sends the large ones.
 */
const narrowForMs = 5000
const smallWriteBytes = 16 * 1024
/** What small writes may add to a full window, or to congested storage. */
const reserveBytes = 4 * 1024 * 1024
/** The work that a write causes regardless of its size, in bytes of a large one. */
const fixedCostBytes = 2048
/** How often to check whether congested storage has caught up. */
const checkIntervalMs = 5

export interface ThrottledWrite {
  readonly sizeBytes: number
  /** Set by the throttle. */
  place: Ticket<ThrottledWrite> | 'in-flight' | undefined
  /** Set by the throttle on admission: the time, and the bytes then in flight. */
  admittedMs: number
  loadBytes: number
  reject(error: MetastoreError): void
}

/** Where a state machine keeps its state. */
export interface StateStorage {
  /** Whether too much is unflushed. */
  readonly congested: boolean
  /** Why flushing has stopped. Writes that wait for it are rejected with this error. */
  readonly failure: MetastoreError | undefined
}

export interface WriteThrottleOptions {
  readonly clock: Clock
  readonly storage: StateStorage | undefined
  readonly capacity: PipelineCapacity
  /** Maximum number of writes in flight. */
  readonly maxCount: number
  /** Whether the log has too many uncommitted or unapplied entries. */
  readonly isOverloaded: () => boolean
  /** Called when {@link WriteThrottle.admitWaiting} is due although no entry was applied. */
  readonly onWork: () => void
}

/**
 * Limits the writes in flight. The others wait, each client's in order, and the client that has
 * written least goes first. Clients that outpace the disk are slowed down rather than rejected.
 */
export class WriteThrottle<Write extends ThrottledWrite> {
  readonly #options: WriteThrottleOptions
  readonly #waiting = new FairQueue<Write>()
  #count = 0
  #bytes = 0
  /** Admitted since the storage became congested. */
  #congestedBytes = 0
  #timer: Timer | undefined
  #lastLargeClient: ClientId | undefined
  #isNarrow = false
  /** When the window widens again. Undefined from a small write until the next tick. */
  #widenAtMs: number | undefined

  constructor(options: WriteThrottleOptions) {
    this.#options = options
  }

  get hasWaiting(): boolean {
    return this.#waiting.size > 0
  }

  /** Returns true if the write is admitted now, or else queues it. {@link remove} must follow. */
  enter(write: Write, client: ClientId): boolean {
    if (write.sizeBytes > smallWriteBytes) this.#lastLargeClient = client
    else if (client !== this.#lastLargeClient && client !== memberClient) {
      this.#isNarrow = true
      this.#widenAtMs = undefined
    }
    if (!this.hasWaiting && this.#tryAdmit(write)) return true
    const cost = client === memberClient ? 1 : write.sizeBytes + fixedCostBytes
    write.place = this.#waiting.push(client, cost, write)
    return false
  }

  tick(nowMs: number): void {
    this.#widenAtMs ??= nowMs + narrowForMs
    if (nowMs >= this.#widenAtMs) this.#isNarrow = false
  }

  /** Appends the writes whose turn has come to `admitted`. */
  admitWaiting(admitted: Write[]): void {
    for (let next = this.#waiting.first; next !== undefined; next = this.#waiting.first) {
      if (!this.#tryAdmit(next.item)) break
      this.#waiting.shift()
      admitted.push(next.item)
    }
    const { storage, clock, onWork } = this.#options
    if (!this.hasWaiting || storage?.congested !== true) return
    if (storage.failure !== undefined) {
      this.rejectWaiting(storage.failure)
      return
    }
    this.#timer ??= clock.schedule(checkIntervalMs, () => {
      this.#timer = undefined
      onWork()
    })
  }

  /** Call before {@link remove} if the write succeeded. A failure says nothing about latency. */
  applied({ place, admittedMs, loadBytes }: Write): void {
    if (place !== 'in-flight') return
    const { capacity, clock } = this.#options
    // Later writes count too, because they may have shared its fsync.
    capacity.record(clock.nowMs() - admittedMs, Math.max(loadBytes, this.#bytes))
  }

  /** Call when a write has settled, whether or not it was admitted. */
  remove(write: Write): void {
    const { place } = write
    write.place = undefined
    if (place === 'in-flight') {
      this.#count--
      this.#bytes -= write.sizeBytes
    } else if (place !== undefined) this.#waiting.remove(place as Ticket<Write>)
  }

  rejectWaiting(error: MetastoreError): void {
    while (this.hasWaiting) this.#waiting.shift()?.reject(error)
    this.#timer?.cancel()
    this.#timer = undefined
  }

  #tryAdmit(write: Write): boolean {
    const { storage, maxCount, isOverloaded, capacity, clock } = this.#options
    const windowBytes = this.#isNarrow ? Math.min(capacity.bytes, wideWindowBytes) : wideWindowBytes
    const { sizeBytes } = write
    const extraBytes = sizeBytes <= smallWriteBytes ? reserveBytes : 0
    // The last write may overshoot, so that one of any size can pass beside small ones.
    if (this.#bytes >= windowBytes + extraBytes) return false
    if (this.#count >= maxCount || isOverloaded()) return false
    if (storage?.congested !== true) this.#congestedBytes = 0
    else if (this.#congestedBytes >= extraBytes) return false
    else this.#congestedBytes += sizeBytes
    this.#count++
    this.#bytes += sizeBytes
    write.place = 'in-flight'
    write.admittedMs = clock.nowMs()
    write.loadBytes = this.#bytes
    return true
  }
}
