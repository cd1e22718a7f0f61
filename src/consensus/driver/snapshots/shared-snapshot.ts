import { CancelSource } from '../../../base/cancel-signal.js'
import { MetastoreError } from '../../../base/errors/errors.js'
import { type Clock, pause } from '../../../base/time/clock.js'
import type { SnapshotMetadata } from '../../raft/index.js'
import type { SnapshotCapture } from '../state-machine.js'
import { encodeSnapshotStream } from './snapshot-store.js'

/** How many frames one reader may be ahead of the other. */
export const maxLeadFrames = 4
/** A reader waits for the other at most this long at once, and a quarter of its time overall. */
export const maxWaitMs = 1000
const patiencePerMs = 1 / 3

/** One transfer's view of a {@link SharedSnapshotStream}. The owner must call `close`. */
export interface SnapshotFrames {
  /** The snapshot's stream. `onSkipped` reports progress that yields no frame, and may throw. */
  read(onSkipped: () => void): AsyncGenerator<Buffer>
  /** Idempotent. */
  close(): void
}

interface Reader {
  /** How many frames it has read. */
  position: number
}

/**
 * Scans and encodes the state once for two followers that need it at the same time, as they do
 * after a migration or restore. One that would hold up the other continues from a spare capture.
 */
export class SharedSnapshotStream {
  readonly metadata: SnapshotMetadata
  readonly #clock: Clock
  readonly #capture: SnapshotCapture
  readonly #spare: SnapshotCapture
  readonly #source: AsyncGenerator<Buffer>
  /** Those that read the shared frames. */
  readonly #readers = new Set<Reader>()
  readonly #unclosed = new Set<Reader>()
  readonly #frames: Buffer[] = []
  #droppedCount = 0
  #openedCount = 0
  #isComplete = false
  #encoding: Promise<void> | undefined
  #advanced = new CancelSource()
  #patienceMs = maxWaitMs
  #waitedAtMs: number

  /** Calls `capture` twice in this tick, so that both captures have the same chunks. */
  constructor(metadata: SnapshotMetadata, capture: () => SnapshotCapture, clock: Clock) {
    this.metadata = metadata
    this.#clock = clock
    this.#capture = capture()
    this.#spare = capture()
    this.#source = encodeSnapshotStream(metadata, this.#capture.chunks)
    this.#waitedAtMs = clock.nowMs()
  }

  /** Whether a second reader can still start at the first frame. */
  get isJoinable(): boolean {
    return this.#openedCount === 1 && this.#readers.size === 1 && this.#droppedCount === 0
  }

  /** Call once, and once more only if {@link isJoinable}. */
  open(): SnapshotFrames {
    const reader = { position: 0 }
    this.#readers.add(reader)
    this.#unclosed.add(reader)
    this.#openedCount++
    return {
      read: (onSkipped) => this.#read(reader, onSkipped),
      close: () => {
        this.#leave(reader)
        if (!this.#unclosed.delete(reader) || this.#unclosed.size > 0) return
        this.#capture.close()
        this.#spare.close()
      },
    }
  }

  async *#read(reader: Reader, onSkipped: () => void): AsyncGenerator<Buffer> {
    try {
      while (this.#readers.has(reader)) {
        const frame = this.#frames[reader.position - this.#droppedCount]
        if (frame !== undefined) {
          reader.position++
          this.#advanced.abort(undefined)
          yield frame
        } else if (this.#isComplete) {
          return
        } else if (this.#makeRoom()) {
          this.#encoding ??= this.#encode()
          await this.#encoding
        } else {
          await this.#waitForOther(reader)
        }
      }
    } finally {
      this.#leave(reader)
      if (this.#readers.size === 0) await this.#source.return(undefined)
    }
    if (!this.#unclosed.has(reader)) throw new MetastoreError('request-canceled')
    let position = 0
    for await (const frame of encodeSnapshotStream(this.metadata, this.#spare.chunks)) {
      if (position++ < reader.position) onSkipped()
      else yield frame
    }
  }

  /** A failure stays in `#encoding`, so that both readers get it. */
  async #encode(): Promise<void> {
    const next = await this.#source.next()
    if (next.done) this.#isComplete = true
    else this.#frames.push(next.value)
    this.#encoding = undefined
  }

  /** Drops the frames that no reader needs, and returns whether another one fits. */
  #makeRoom(): boolean {
    if (this.isJoinable && this.#frames.length < maxLeadFrames) return true
    const needed = Math.min(...Array.from(this.#readers, ({ position }) => position))
    this.#frames.splice(0, needed - this.#droppedCount)
    this.#droppedCount = needed
    return this.#frames.length < maxLeadFrames
  }

  async #waitForOther(reader: Reader): Promise<void> {
    const startMs = this.#clock.nowMs()
    const earnedMs = (startMs - this.#waitedAtMs) * patiencePerMs
    const patienceMs = Math.min(maxWaitMs, this.#patienceMs + earnedMs)
    const advanced = new CancelSource()
    this.#advanced = advanced
    if (patienceMs > 0) await pause(this.#clock, patienceMs, advanced)
    this.#waitedAtMs = this.#clock.nowMs()
    this.#patienceMs = patienceMs - (this.#waitedAtMs - startMs)
    if (advanced.aborted) return
    for (const other of this.#readers) if (other !== reader) this.#leave(other)
  }

  #leave(reader: Reader): void {
    if (this.#readers.delete(reader)) this.#advanced.abort(undefined)
  }
}
