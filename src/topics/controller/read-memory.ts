import { type CancelSignal, readCanceledError } from '../../base/cancel-signal.js'
import type { Clock, Timer } from '../../base/clock.js'
import type { Delivery, DeliveryListener } from '../../base/delivery.js'

const defaultLimitBytes = 128 * 1024 * 1024
/** A reader is stalled if it takes less than `progressBytes` of its responses in this time. */
const stallMs = 5_000
const progressBytes = 64 * 1024
const stallCheckMs = 500
/** An admitted reader skips the queue for this long, so that it is not held to one response. */
const turnMs = 1_000

interface Waiter {
  readonly bytes: number
  /** Whether the reader has had no response yet. */
  readonly isFirst: boolean
  admit(): void
}

/**
 * The byte budget of all Read and Follow requests on a member. It covers a response from before its
 * records are read until the client has taken it. Unlike a range, a reader waits for memory. While
 * memory is short, stalled readers are reset.
 */
export class ReadMemory {
  readonly clock: Clock
  readonly #limitBytes: number
  #usedBytes = 0
  /** Readers that use memory. */
  readonly #holders = new Set<Reader>()
  /** In arrival order. */
  readonly #waiters: Waiter[] = []
  #admissions = 0
  #isAdmissionDue = false
  #stallCheck: Timer | undefined

  constructor(clock: Clock, limitBytes = defaultLimitBytes) {
    this.clock = clock
    this.#limitBytes = limitBytes
  }

  get usedBytes(): number {
    return this.#usedBytes
  }

  /** Whether readers are waiting, or the budget is overdrawn. */
  get isShort(): boolean {
    return this.#waiters.length > 0 || this.#usedBytes > this.#limitBytes
  }

  /** Without `delivery`, a response stops counting when it is returned. */
  reader(delivery?: Delivery): Reader {
    return new Reader(this, delivery)
  }

  fits(bytes: number): boolean {
    return this.#usedBytes === 0 || this.#usedBytes + bytes <= this.#limitBytes
  }

  /** Calls `take` once there is room. Rejects if the signal aborts first. */
  waitFor(need: Omit<Waiter, 'admit'>, signal: CancelSignal, take: () => void): Promise<void> {
    if (signal.aborted) return Promise.reject(readCanceledError(signal.reason))
    return new Promise((resolve, reject) => {
      const admit = () => {
        signal.removeEventListener('abort', leave)
        take()
        resolve()
      }
      const waiter = { bytes: need.bytes, isFirst: need.isFirst, admit }
      const leave = () => {
        this.#waiters.splice(this.#waiters.indexOf(waiter), 1)
        reject(readCanceledError(signal.reason))
        this.#onChange()
      }
      signal.addEventListener('abort', leave, { once: true })
      this.#waiters.push(waiter)
      this.#onChange()
    })
  }

  /** Records that a reader's use has changed from `before` to `after` bytes. */
  charge(reader: Reader, before: number, after: number): void {
    this.#usedBytes += after - before
    if (after > 0) this.#holders.add(reader)
    else this.#holders.delete(reader)
    this.#onChange()
  }

  /** Admission is deferred, so that a reader can exchange one use of memory for the next. */
  #onChange(): void {
    if (!this.isShort) return
    this.#stallCheck ??= this.clock.schedule(stallCheckMs, () => this.#resetStalled())
    if (this.#isAdmissionDue) return
    this.#isAdmissionDue = true
    void Promise.resolve().then(() => this.#admit())
  }

  #admit(): void {
    for (;;) {
      const at = this.#nextWaiter()
      const waiter = this.#waiters.at(at)
      if (waiter === undefined || !this.fits(waiter.bytes)) break
      this.#waiters.splice(at, 1)
      this.#admissions++
      waiter.admit()
    }
    this.#isAdmissionDue = false
  }

  /**
   * Rotates between the oldest waiter, so that nobody starves, the newest, and the newest without a
   * response so far. The last two spare a reader from waiting until a whole burst of stalled ones
   * has been reset. Returns an index, or -1 for the last.
   */
  #nextWaiter(): number {
    const turn = this.#admissions % 3
    if (turn === 0) return 0
    return turn === 1 ? -1 : this.#waiters.findLastIndex(({ isFirst }) => isFirst)
  }

  /** Resets only as many readers as it takes to make room for those that wait. */
  #resetStalled(): void {
    this.#stallCheck = undefined
    const wantedBytes = this.#waiters.reduce((sum, { bytes }) => sum + bytes, 0)
    for (const reader of this.#holders) {
      if (this.fits(wantedBytes)) break
      if (reader.isStalled) reader.reset()
    }
    this.#onChange()
  }
}

/** One request's use of {@link ReadMemory}. */
export class Reader implements DeliveryListener {
  readonly #memory: ReadMemory
  readonly #delivery: Delivery | undefined
  /** For a response that the transport does not have yet. */
  #reservedBytes = 0
  /** Negative while a transport reports a response as sent before it reports it as queued. */
  #unsentBytes = 0
  #chargedBytes = 0
  #progressMs = 0
  #bytesSinceProgress = 0
  #turnEndsMs = Number.NEGATIVE_INFINITY
  #isLost = false
  #hasEnded = false
  #isFirst = true

  constructor(memory: ReadMemory, delivery: Delivery | undefined) {
    this.#memory = memory
    this.#delivery = delivery
    delivery?.watchDelivery(this)
    delivery?.onEnd(() => this.#onEnd())
  }

  get isStalled(): boolean {
    return this.#unsentBytes > 0 && this.#memory.clock.nowMs() - this.#progressMs >= stallMs
  }

  /**
   * Reserves room to read `bytes`. Returns a promise only if it has to wait. Follow it with
   * {@link keep} or {@link release}.
   */
  reserve(bytes: number, signal: CancelSignal): Promise<void> | undefined {
    const memory = this.#memory
    // During its turn, a reader takes back the memory that its previous response has freed.
    const hasTurn = memory.clock.nowMs() < this.#turnEndsMs
    if (hasTurn ? memory.fits(0) : !memory.isShort && memory.fits(bytes)) {
      this.#setReserved(bytes)
      return undefined
    }
    return memory.waitFor({ bytes, isFirst: this.#isFirst }, signal, () => {
      this.#turnEndsMs = memory.clock.nowMs() + turnMs
      this.#setReserved(bytes)
    })
  }

  /** Reduces the reservation to the size of the response, until the transport has taken it. */
  keep(bytes: number): void {
    this.#setReserved(this.#delivery === undefined || this.#hasEnded ? 0 : bytes)
  }

  /** Gives up the reservation. Unsent responses still count. */
  release(): void {
    this.#setReserved(0)
  }

  reset(): void {
    this.onLost()
    this.#delivery?.discard()
  }

  onQueued(bytes: number): void {
    this.#isFirst = false
    if (this.#unsentBytes <= 0) this.#noteProgress()
    this.#unsentBytes += bytes
    this.release()
  }

  onSent(bytes: number): void {
    this.#unsentBytes -= bytes
    this.#bytesSinceProgress += bytes
    if (this.#bytesSinceProgress >= progressBytes) this.#noteProgress()
    this.#charge()
  }

  onLost(): void {
    this.#isLost = true
    this.#charge()
  }

  #onEnd(): void {
    this.#hasEnded = true
    this.release()
  }

  #noteProgress(): void {
    this.#progressMs = this.#memory.clock.nowMs()
    this.#bytesSinceProgress = 0
  }

  #setReserved(bytes: number): void {
    this.#reservedBytes = bytes
    this.#charge()
  }

  #charge(): void {
    const before = this.#chargedBytes
    const unsentBytes = this.#isLost ? 0 : Math.max(this.#unsentBytes, 0)
    this.#chargedBytes = this.#reservedBytes + unsentBytes
    this.#memory.charge(this, before, this.#chargedBytes)
  }
}
