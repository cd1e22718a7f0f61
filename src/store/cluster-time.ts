import type { CancelSignal } from '../base/async/cancel-signal.js'
import type { Logger } from '../base/logging/logger.js'
import { type Clock, withDeadline } from '../base/time/clock.js'
import { clockToleranceMs } from '../domain/problems/clocks.js'
import type { TimeReading } from './clock-glitches.js'

/** After this long, the next write refreshes the readings in the background. */
const refreshAfterMs = 5000
/** After this long, the next write waits for new readings. */
const expireAfterMs = 30_000
/** The same while too few clocks have been read to tell which one is wrong. */
const expireDisputedAfterMs = 3000
/** Bounds both that wait and the error of a reading. */
const readingTimeoutMs = 500

/**
 * Chooses between this member's clock and those of its peers. The lower median is never later than
 * the second fastest clock, so one clock cannot move it ahead. With three or more clocks, one
 * cannot hold it back either.
 */
export function agreedTime(ownMs: number, peersMs: readonly number[]): number {
  const sorted = [ownMs, ...peersMs].sort((left, right) => left - right)
  const medianMs = sorted[(sorted.length - 1) >> 1] ?? ownMs
  return Math.abs(ownMs - medianMs) <= clockToleranceMs ? ownMs : medianMs
}

/** The wall clocks of a cluster, in milliseconds since the Unix epoch. */
export interface WallClocks {
  readonly ownMs: () => number
  /** Reads another member's clock. Undefined if all members share one clock. */
  readonly peerMs?: ((memberId: bigint, signal: CancelSignal) => Promise<number>) | undefined
  /** Set for a clock that does not follow the monotonic one, such as a test's. */
  readonly isManual?: boolean | undefined
}

export interface ClusterTimeParts {
  readonly clock: Clock
  readonly wallClocks: WallClocks
  readonly logger: Logger
  readonly memberId: bigint
  /** Returns the same array until the membership changes. */
  readonly voters: () => readonly bigint[]
}

/**
 * The time to record for a write. A wrong time makes a period of the history uncertain, so a wrong
 * clock is overruled here, before it reaches the log. Peers' clocks are read on
 * demand and kept as offsets from the monotonic clock, which setting the local time does not move.
 */
export class ClusterTime {
  readonly #parts: ClusterTimeParts
  readonly #peerOffsets = new Map<bigint, number>()
  #voters: readonly bigint[] = []
  #peers: readonly bigint[] = []
  /** This member's offset and the agreed one, when they were last compared. */
  #ownOffsetMs = 0
  #agreedOffsetMs = 0
  #readAtMs = Number.NEGATIVE_INFINITY
  #reading: Promise<void> | undefined
  /** Set while writes wait for {@link #reading}, so that later ones do not overtake them. */
  #isAwaited = false
  #isSkewed = false
  /** Set if no second clock confirms the agreed time, and some peer has never been read. */
  #isDisputed = false

  constructor(parts: ClusterTimeParts) {
    this.#parts = parts
  }

  /** Returns undefined if {@link nowMs} can be called right away. Never rejects. */
  ready(): Promise<void> | undefined {
    if (!this.#hasPeers()) return undefined
    if (this.#isAwaited) return this.#reading
    const { clock, wallClocks } = this.#parts
    const nowMs = clock.nowMs()
    const ageMs = nowMs - this.#readAtMs
    const wasSet = Math.abs(wallClocks.ownMs() - nowMs - this.#ownOffsetMs) > clockToleranceMs
    const maxAgeMs = this.#isDisputed ? expireDisputedAfterMs : expireAfterMs
    this.#isAwaited = wasSet || ageMs > maxAgeMs || this.#peerOffsets.size === 0
    if (this.#isAwaited || ageMs > refreshAfterMs) this.#reading ??= this.#read()
    return this.#isAwaited ? this.#reading : undefined
  }

  /** Returns 0 if this member has peers but has never read any of their clocks. */
  nowMs(): number {
    const { clock, wallClocks } = this.#parts
    const ownMs = wallClocks.ownMs()
    if (!this.#hasPeers()) return Math.floor(ownMs)
    if (this.#peerOffsets.size === 0) return 0
    const agreedMs = clock.nowMs() + this.#agreedOffsetMs
    return Math.floor(Math.abs(ownMs - agreedMs) <= clockToleranceMs ? ownMs : agreedMs)
  }

  /** {@link nowMs}, with its distance from the monotonic clock. */
  read(): TimeReading {
    const { clock, wallClocks } = this.#parts
    const timeMs = this.nowMs()
    return { timeMs, offsetMs: wallClocks.isManual ? 0 : timeMs - clock.nowMs() }
  }

  #hasPeers(): boolean {
    const { voters: currentVoters, memberId, wallClocks } = this.#parts
    const voters = currentVoters()
    if (voters !== this.#voters && wallClocks.peerMs !== undefined) {
      this.#voters = voters
      this.#peers = voters.filter((id) => id !== memberId)
      for (const id of this.#peerOffsets.keys()) {
        if (!voters.includes(id)) this.#peerOffsets.delete(id)
      }
    }
    return this.#peers.length > 0
  }

  /** Resolves once enough peers have responded. The others' responses are still used. */
  #read(): Promise<void> {
    const { clock } = this.#parts
    let confirmations = 0
    return new Promise<void>((resolve) => {
      void withDeadline({ clock, timeoutMs: readingTimeoutMs }, async (signal) => {
        signal.addEventListener('abort', () => resolve())
        const readings = this.#peers.map(async (id) => {
          if (await this.#readPeer(id, signal)) confirmations++
          // With this member, that is a majority, so an unresponsive peer delays no write.
          if (confirmations >= this.#voters.length >> 1) resolve()
        })
        await Promise.all(readings)
        resolve()
      })
    }).then(() => {
      this.#agree()
      this.#reportSkew()
      this.#readAtMs = clock.nowMs()
      this.#reading = undefined
      this.#isAwaited = false
    })
  }

  /** Returns whether the peer confirms this member's clock. */
  async #readPeer(id: bigint, signal: CancelSignal): Promise<boolean> {
    const { clock, wallClocks } = this.#parts
    const startMs = clock.nowMs()
    // An unreachable peer keeps its last reading.
    const peerMs = await wallClocks.peerMs?.(id, signal).catch(() => undefined)
    const endMs = clock.nowMs()
    if (peerMs === undefined || endMs - startMs > 2 * readingTimeoutMs) return false
    const offsetMs = peerMs - (startMs + endMs) / 2
    this.#peerOffsets.set(id, offsetMs)
    this.#agree()
    return Math.abs(offsetMs - this.#ownOffsetMs) <= clockToleranceMs
  }

  #agree(): void {
    const { clock, wallClocks } = this.#parts
    this.#ownOffsetMs = wallClocks.ownMs() - clock.nowMs()
    const offsets = [...this.#peerOffsets.values()]
    this.#agreedOffsetMs = agreedTime(this.#ownOffsetMs, offsets)
    const agreeing = [this.#ownOffsetMs, ...offsets].filter(
      (offsetMs) => Math.abs(offsetMs - this.#agreedOffsetMs) <= clockToleranceMs,
    )
    this.#isDisputed = offsets.length < this.#peers.length && agreeing.length < 2
  }

  #reportSkew(): void {
    const aheadMs = Math.round(this.#ownOffsetMs - this.#agreedOffsetMs)
    if (aheadMs !== 0 && !this.#isSkewed) {
      const { logger } = this.#parts
      logger.warn("this member's clock differs from its peers'; recording their time", { aheadMs })
    }
    this.#isSkewed = aheadMs !== 0
  }
}
