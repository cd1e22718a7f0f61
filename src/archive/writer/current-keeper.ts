import type { Clock } from '../../base/time/clock.js'
import {
  type Catalogue,
  type CurrentRecord,
  readCatalogue,
  readCurrent,
  readOffers,
  unforkedId,
  writeCurrent,
} from '../format/index.js'
import type { Target } from '../target/index.js'
import { nextRecord, restorableTimeline } from './current-record.js'

/** How long another cluster's writer may take to dispute the record. */
const disputeMs = 60_000
/** After a longer pause, another writer may have responded to a recovery's mark in the record. */
const maxPauseMs = 15_000
/** How long a recovery that has contested the record may take to leave its offer. */
const contestMs = 10 * 60_000

/** For a writer that stops before its keeper has settled. It takes the record if it may, but disputes nothing. */
export async function takeCurrent(
  target: Target,
  timeline: string,
  signal: AbortSignal,
): Promise<void> {
  if ((await readCurrent(target, signal))?.timeline === timeline) return
  const catalogue = await readCatalogue(target, signal)
  const own = restorableTimeline(catalogue, timeline)
  const record = own && nextRecord(catalogue, own, [])
  if (record?.timeline === timeline) await writeCurrent(target, record, signal)
}

/** Keeps the record of the current timeline for one timeline's writer, in one archive. */
export class CurrentKeeper {
  readonly #target: Target
  readonly #timeline: string
  readonly #clock: Pick<Clock, 'nowMs'>
  readonly #confirm: (() => Promise<void>) | undefined
  /** The record as of the last settlement, and the timelines that existed by then. */
  #last: { readonly record: CurrentRecord; readonly timelines: readonly string[] } | undefined
  #looked: CurrentRecord | undefined
  #lookedMs = 0
  #heldSinceMs = Number.POSITIVE_INFINITY
  #contestedMs = Number.NEGATIVE_INFINITY
  /** A prepared recovery can start at any time, so each look reads the offers until there are none. */
  #mayHaveOffers = true
  #isUnchallenged = false

  /** @param confirm is called at any sign of another cluster, and rejects if that has replaced the caller's */
  constructor(
    target: Target,
    timeline: string,
    clock: Pick<Clock, 'nowMs'>,
    confirm?: () => Promise<void>,
  ) {
    this.#target = target
    this.#timeline = timeline
    this.#clock = clock
    this.#confirm = confirm
  }

  /** Whether the timeline has been current for so long that any other running cluster has noticed. */
  get isUndisputed(): boolean {
    return this.#lookedMs - this.#heldSinceMs >= disputeMs
  }

  /** Whether the last look found the timeline current, and no recovery starting. */
  get isUnchallenged(): boolean {
    return this.#isUnchallenged
  }

  /** Reads the record. Returns whether that has changed, so that {@link settle} is due. */
  async look(signal?: AbortSignal): Promise<boolean> {
    const record = await readCurrent(this.#target, signal)
    const atMs = this.#clock.nowMs()
    const last = this.#last
    const isHeld = record?.timeline === this.#timeline
    this.#heldSinceMs = isHeld ? Math.min(this.#heldSinceMs, atMs) : Number.POSITIVE_INFINITY
    // A recovery contests the record when it is prepared, and moves it only once it has a base.
    if (record?.isContested) this.#contestedMs = atMs
    const hasPaused = atMs - this.#lookedMs > maxPauseMs
    this.#looked = record
    this.#lookedMs = atMs
    if (!isHeld || hasPaused || atMs - this.#contestedMs < contestMs) this.#mayHaveOffers = true
    if (!isHeld) await this.#confirm?.()
    this.#isUnchallenged = isHeld && (await this.#findsNoSeed(signal))
    if (record?.handover === 'open' || (isHeld && record.isContested)) return true
    if (isHeld) this.#saw(record, last?.timelines ?? [])
    return record === undefined || last === undefined || record.timeline !== last.record.timeline
  }

  /** Makes the timeline current if it may. Call after {@link look}. Returns whether it has changed the archive. */
  async settle(catalogue: Catalogue, signal?: AbortSignal): Promise<boolean> {
    const own = restorableTimeline(catalogue, this.#timeline)
    const { timeline, isContested, handover } = catalogue.current ?? {}
    // A record that has changed since needs another look, which asks whether the cluster was replaced.
    const isLookedAt =
      timeline === this.#looked?.timeline &&
      isContested === this.#looked?.isContested &&
      handover === this.#looked?.handover
    if (own === undefined || !isLookedAt) return false
    const record = nextRecord(catalogue, own, this.#last?.timelines ?? [])
    const hasChanged = record !== catalogue.current
    if (hasChanged) await writeCurrent(this.#target, record, signal)
    this.#saw(record, catalogue.timelines.map(unforkedId))
    return hasChanged
  }

  #saw(record: CurrentRecord, listed: readonly string[]): void {
    const timelines = [...new Set([...listed, ...record.passedOver])]
    this.#last = { record, timelines }
  }

  /** A seed dates its fork as it starts, and publishes that before it removes its offer. False if in doubt. */
  async #findsNoSeed(signal: AbortSignal | undefined): Promise<boolean> {
    if (!this.#mayHaveOffers) return true
    const offers = await readOffers(this.#target, signal).catch(() => undefined)
    await this.#confirm?.()
    this.#mayHaveOffers = offers?.length !== 0
    return offers?.every(({ seed }) => !seed?.isStarting) === true
  }
}
