import type { Claimant } from '../../base/budgets/fair-budget.js'
import { Reservation, type ResponseMemory } from '../../base/budgets/response-memory.js'
import { MetastoreError } from '../../base/errors/errors.js'
import { isPromise } from '../../base/runtime/realm.js'
import type { ByteShare } from '../mvcc/reads/byte-budget.js'
import type { ReadTurns } from '../mvcc/steps.js'
import { ScanTurns } from './scan-turns.js'

/** A read up to this size costs no more than its request, and reserves nothing. */
const freeReadBytes = 4 * 1024
/** Covers a page of history and the part of the history that is being filtered for it. */
const pageBytes = 8 * 1024 * 1024

/** After a response of this size is served from memory, scans rest for as long as it took. */
const largeResponseBytes = 1024 * 1024
/** Approximate throughput of reading, encoding and sending. */
const bytesPerMs = 1024 * 1024

type Read<T> = (share: ByteShare) => T | Promise<T>

/**
 * The memory of one read. A read that finds no room is abandoned, waits while it holds nothing, and
 * starts again with the size that it has learned. Reads therefore never wait for each other's parts.
 */
export class ReadShare implements ByteShare {
  expect: ((bytes: number) => void) | undefined
  readonly turns: ReadTurns
  readonly #memory: ResponseMemory
  readonly #claimant: Claimant | undefined
  /** Most reads are too small to need one. */
  #room: Reservation | undefined
  #sizeBytes = 0

  constructor(memory: ResponseMemory, claimant: Claimant | undefined, turns: ReadTurns) {
    this.turns = turns
    this.#memory = memory
    this.#claimant = claimant
  }

  get #reservation(): Reservation {
    this.#room ??= new Reservation(this.#memory, this.#claimant)
    return this.#room
  }

  get sizeBytes(): number {
    return this.#sizeBytes
  }

  get isShort(): boolean {
    return this.expect !== undefined
  }

  get isHeld(): boolean {
    return this.#room !== undefined
  }

  take(bytes: number): void {
    this.#sizeBytes += bytes
    if (this.#sizeBytes <= freeReadBytes || this.#reservation.tryGrow(this.#sizeBytes)) return
    this.expect = (more) => {
      this.#sizeBytes += more
    }
    throw new MetastoreError('too-many-requests')
  }

  /** Waits until the read can start again. Doubling bounds the work lost on repeated attempts. */
  async waitForRoom(): Promise<void> {
    const doubledBytes = Math.min(2 * this.#reservation.bytes, this.#memory.maxResponseBytes)
    const bytes = Math.max(this.#sizeBytes, doubledBytes)
    this.release()
    await this.#reservation.reserve(bytes)
  }

  /** Idempotent. The share can be used again. */
  release(): void {
    this.expect = undefined
    this.#sizeBytes = 0
    this.#room?.release()
  }
}

/** Runs reads within the member's memory budget, and scans in their client's turn. */
export class ReadBudget {
  readonly #memory: ResponseMemory
  readonly #nextTurn: () => Promise<void>
  readonly #scans: ScanTurns
  /** The shares of responses that the host encodes in this event loop turn. */
  #encoding: ReadShare[] = []

  /** `nextTurn` yields to the event loop. */
  constructor(memory: ResponseMemory, nextTurn: () => Promise<void>) {
    this.#memory = memory
    this.#scans = new ScanTurns(memory.clock, nextTurn)
    this.#nextTurn = nextTurn
  }

  /** See {@link ScanTurns.start}. {@link scan} and {@link page} wait for this themselves. */
  turn(claimant: Claimant): Promise<void> | undefined {
    return this.#scans.start(claimant)
  }

  /** For a scan that has no share. */
  turnsOf(claimant: Claimant): ReadTurns {
    return this.#scans.of(claimant)
  }

  /** Returns a share for a read that spans several responses. The caller must release it. */
  share(claimant: Claimant | undefined): ReadShare {
    return new ReadShare(this.#memory, claimant, this.#scans.of(claimant ?? {}))
  }

  /**
   * Runs a read with its own share, again if it had to wait for memory. Returns a promise only if
   * the read does, or waits.
   * @throws MetastoreError `too-many-requests` if the response can never fit; the errors of `read`
   */
  run<T>(read: Read<T>, claimant?: Claimant): T | Promise<T> {
    return this.#attempt(read, this.share(claimant), claimant)
  }

  /** Like {@link run}, for a read that may cover several keys. */
  scan<T>(read: Read<T>, claimant: Claimant): T | Promise<T> {
    const turn = this.turn(claimant)
    return turn === undefined ? this.run(read, claimant) : turn.then(() => this.run(read, claimant))
  }

  /** Runs a scan whose response has a bounded size. */
  async page<T>(read: () => Promise<T>, claimant: Claimant): Promise<T> {
    const reservation = new Reservation(this.#memory, claimant)
    await reservation.reserve(Math.min(pageBytes, this.#memory.maxResponseBytes))
    try {
      const turn = this.turn(claimant)
      return await (turn === undefined ? read() : turn.then(read))
    } finally {
      void this.#nextTurn().then(() => reservation.release())
    }
  }

  #attempt<T>(read: Read<T>, share: ReadShare, claimant: Claimant | undefined): T | Promise<T> {
    let result: T | Promise<T>
    try {
      result = read(share)
    } catch (error) {
      return this.#retry(error, read, share, claimant)
    }
    if (isPromise(result)) {
      return result.then(
        (value) => this.#finish(value, share),
        (error) => this.#retry(error, read, share, claimant),
      )
    }
    const { sizeBytes } = share
    if (sizeBytes >= largeResponseBytes) this.#scans.rest(sizeBytes / bytesPerMs, claimant ?? {})
    return this.#finish(result, share)
  }

  async #retry<T>(
    error: unknown,
    read: Read<T>,
    share: ReadShare,
    claimant: Claimant | undefined,
  ): Promise<T> {
    if (!share.isShort) {
      share.release()
      throw error
    }
    await share.waitForRoom()
    return this.#attempt(read, share, claimant)
  }

  /** By the next turn, the host has encoded the response and counts it until it is sent. */
  #finish<T>(result: T, share: ReadShare): T {
    if (share.isHeld && this.#encoding.push(share) === 1) void this.#releaseEncoded()
    return result
  }

  async #releaseEncoded(): Promise<void> {
    await this.#nextTurn()
    const shares = this.#encoding
    this.#encoding = []
    for (const share of shares) share.release()
  }
}
