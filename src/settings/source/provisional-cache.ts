import type { Clock } from '../../base/time/clock.js'
import type { PrefixSnapshot } from './prefix-snapshot.js'
import type { SnapshotCache } from './snapshot-cache.js'

/** How long the cache waits for a verdict. Later changes do not extend it, or they could forever. */
const verdictWaitMs = 3000

interface Undecided {
  readonly snapshot: PrefixSnapshot
  /** Identifies the change. Snapshots that give the same object share their verdict. */
  readonly attempt: object
}

/** Caches a change whose verdict is overdue, and takes it back if it fails after all. */
export class ProvisionalCache {
  readonly #cache: SnapshotCache
  readonly #clock: Clock
  #timer: ReturnType<Clock['schedule']> | undefined
  #waiting: Undecided | undefined
  #saved: Undecided | undefined
  /** What the file held before the newest attempt, if that had no verdict either. */
  #earlier: Undecided | undefined

  constructor(cache: SnapshotCache, clock: Clock) {
    this.#cache = cache
    this.#clock = clock
  }

  add(snapshot: PrefixSnapshot, attempt: object): void {
    this.#waiting = { snapshot, attempt }
    this.#timer ??= this.#clock.schedule(verdictWaitMs, () => this.saveNow())
  }

  saveNow(): void {
    const waiting = this.#stopWaiting()
    if (waiting === undefined) return
    if (this.#saved?.attempt !== waiting.attempt) this.#earlier = this.#saved
    this.#saved = waiting
    this.#cache.save(waiting.snapshot)
  }

  /** Call when the newest attempt fails. */
  revoke(attempt: object | undefined, lastGood: PrefixSnapshot | undefined): void {
    this.#stopWaiting()
    if (this.#saved === undefined || this.#saved.attempt !== attempt) return
    this.#saved = this.#earlier
    const previous = this.#saved?.snapshot ?? lastGood
    if (previous !== undefined) this.#cache.save(previous)
  }

  /** Call when a snapshot is known to work. Returns whether the file has a provisional one. */
  clear(): boolean {
    const hasSaved = this.#saved !== undefined
    this.#stopWaiting()
    this.#saved = undefined
    this.#earlier = undefined
    return hasSaved
  }

  #stopWaiting(): Undecided | undefined {
    const waiting = this.#waiting
    this.#timer?.cancel()
    this.#timer = undefined
    this.#waiting = undefined
    return waiting
  }
}
