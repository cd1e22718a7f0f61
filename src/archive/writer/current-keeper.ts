import type { Clock } from '../../base/time/clock.js'
import {
  type CurrentRecord,
  hasWrites,
  latestTimelines,
  latestTimelinesOf,
  mayReplace,
  readCatalogue,
  readCurrent,
  readOffers,
  succeeds,
  type Timeline,
  unforkedId,
  writeCurrent,
} from '../format/index.js'
import type { Target } from '../target/index.js'

/** A writer that was out of touch for longer may have been replaced on purpose. */
const maxAbsenceMs = 60_000
/** Reading the catalogue takes many requests, so an unchanged record is judged only this often. */
const verdictMs = 10 * 60_000

/** After a longer pause, another writer may have responded to a recovery's mark in the record. */
const maxPauseMs = 15_000
/** A prepared recovery can wait for days, or never start. */
const offersCheckMs = 60_000

interface Verdict {
  readonly timeline: string
  readonly record: CurrentRecord
  readonly hasParent: boolean
  readonly rivals: readonly Timeline[]
  readonly atMs: number
}

/** Moves the record of the current timeline, by the rules in the format's README. */
export class CurrentKeeper {
  readonly #target: Target
  readonly #clock: Pick<Clock, 'nowMs'>
  readonly #clusterId: string
  readonly #confirm: (() => Promise<void>) | undefined
  #last: Verdict | undefined
  #heldSinceMs = Number.POSITIVE_INFINITY
  #contestedMs = Number.NEGATIVE_INFINITY
  /** When to read the offers again. Never, unless there were any. */
  #offersDueMs = 0
  #isUnchallenged = false

  /**
   * @param clusterId the one by which the caller would choose a timeline that no record names
   * @param confirm is called at any sign of another cluster, and rejects if that has replaced the caller's
   */
  constructor(
    target: Target,
    clock: Pick<Clock, 'nowMs'>,
    clusterId = '',
    confirm?: () => Promise<void>,
  ) {
    this.#confirm = confirm
    this.#clusterId = clusterId
    this.#target = target
    this.#clock = clock
  }

  /** Whether the timeline of the last check began with the data of another. */
  get hasParent(): boolean {
    return this.#last?.hasParent === true
  }

  /** Whether the timeline of the last check has been current for so long that no running cluster will take it back. */
  get isUndisputed(): boolean {
    return (this.#last?.atMs ?? 0) - this.#heldSinceMs >= maxAbsenceMs
  }

  /** Whether the last check found the caller's timeline current, and no recovery starting. */
  get isUnchallenged(): boolean {
    return this.#isUnchallenged
  }

  /** Call if the target may have become another archive, about which the last check says nothing. */
  forget(): void {
    this.#last = undefined
  }

  /** Makes the caller's timeline current if it may. Otherwise, returns those that are in its way. */
  async check(timeline: string, signal?: AbortSignal): Promise<readonly Timeline[]> {
    const record = await readCurrent(this.#target, signal)
    const atMs = this.#clock.nowMs()
    const last = this.#last?.timeline === timeline ? this.#last : undefined
    const isUnchanged = record !== undefined && record.timeline === last?.record.timeline
    const isHeld = record?.timeline === timeline
    if (!isHeld || !last) this.#heldSinceMs = Number.POSITIVE_INFINITY
    else this.#heldSinceMs = Math.min(this.#heldSinceMs, atMs)
    // A recovery contests the record when it is prepared, and moves it only once it has a base.
    if (record?.isContested) this.#contestedMs = atMs
    const hasPaused = last === undefined || atMs - last.atMs > maxPauseMs
    if (!isHeld || hasPaused || atMs - this.#contestedMs < verdictMs) this.#offersDueMs = 0
    if (!isHeld) await this.#confirm?.()
    this.#isUnchallenged = isHeld && (await this.#findsNoSeed(atMs, signal))
    if (isHeld && !record.isContested)
      this.#last = { timeline, record, hasParent: this.hasParent, rivals: [], atMs }
    else if (isHeld || !last || !isUnchanged || atMs - last.atMs >= verdictMs) {
      this.#last = (await this.#judge(timeline, last, atMs, signal)) ?? last
    }
    return this.#last?.rivals ?? []
  }

  /** A seed dates its fork as it starts, and publishes that before it removes its offer. False if in doubt. */
  async #findsNoSeed(atMs: number, signal: AbortSignal | undefined): Promise<boolean> {
    if (atMs < this.#offersDueMs) return this.#offersDueMs === Number.POSITIVE_INFINITY
    const offers = await readOffers(this.#target, signal).catch(() => undefined)
    await this.#confirm?.()
    this.#offersDueMs = offers?.length === 0 ? Number.POSITIVE_INFINITY : atMs + offersCheckMs
    return offers?.every(({ seed }) => !seed?.isStarting) === true
  }

  /** Returns undefined while the timeline has nothing to restore. */
  async #judge(
    timeline: string,
    last: Verdict | undefined,
    atMs: number,
    signal: AbortSignal | undefined,
  ): Promise<Verdict | undefined> {
    const catalogue = await readCatalogue(this.#target, signal)
    const { timelines, current } = catalogue
    const own = timelines.find((each) => unforkedId(each) === timeline && each.periods.length > 0)
    if (own === undefined) return undefined
    const isNew = !current?.passedOver.includes(timeline)
    const isRival = (each: Timeline) =>
      hasWrites(each) && unforkedId(each) !== timeline && !mayReplace(own, each, current)
    const wasDeleted = last !== undefined && current === undefined
    // A copy on another machine can have the same name and address, such as the default ones.
    const neverStopped =
      last?.record.timeline === timeline &&
      atMs - last.atMs < maxAbsenceMs &&
      !last.record.passedOver.includes(current?.timeline ?? '')
    // Any other record may belong to an archive that was mounted over the one that this writer held.
    const namesCopy = timelines.some(
      (each) => unforkedId(each) === current?.timeline && succeeds(each, timeline),
    )
    const takesBack = neverStopped && (namesCopy || current?.damage !== undefined)
    const holds = current?.timeline === timeline || takesBack
    const takesOver = !latestTimelines(catalogue).some(isRival) || wasDeleted || holds
    const passedOver = timelines.map(unforkedId).filter((id) => id !== timeline)
    // A record without a timeline changes no restore, but gives the operator a file to delete.
    let record: CurrentRecord = current ?? { passedOver: [] }
    if (takesOver) record = { timeline, passedOver }
    else if (isNew && succeeds(own, record.timeline ?? ''))
      record = { ...record, isContested: true }
    if (record !== current) await writeCurrent(this.#target, record, signal)
    // A choice by cluster ID is not recorded, because it would also bind the other clusters.
    const rivals = takesOver ? [] : latestTimelinesOf(catalogue, this.#clusterId).filter(isRival)
    return { timeline, record, hasParent: own.lineage !== undefined, rivals, atMs }
  }
}
