import type { RecordChunk, RecordRunId } from '../../../archive/format/index.js'
import { type Cut, hasAllExpired, SpanMeter } from '../../../topics/partitions/index.js'

/** One version of a partition in a timeline: the base's, a chain of chunks, or the two joined. */
export interface Copy extends Pick<RecordChunk, 'epoch' | 'term'> {
  readonly meter: SpanMeter
  readonly hasBase: boolean
  /** Identifies the chain, if it has one. */
  readonly sinceMs?: number
  /** Whether the chain began after the cut, and so does not replace what was current then. */
  readonly isLate?: boolean
  /** Whether it has ever had all of the partition. */
  isComplete: boolean
  /** Whether records that it should have expired before they were archived. */
  hasExpired?: boolean
  /** When the chain last had all of the partition. */
  currentMs?: number
}

interface Chain extends Copy {
  readonly sinceMs: number
  /** When it began, or last received records. */
  grownMs: number
}

/** Sorts a timeline's chunks into chains, and measures each. It is pure. */
export class Chains {
  readonly #bases: ReadonlyMap<bigint, Copy> | undefined
  readonly #baseMs: number
  readonly #cutOf: (groupId: bigint, epoch: string) => Cut | undefined
  readonly #chains = new Map<bigint, Chain[]>()

  /** @param cutOf returns undefined for records that are not wanted */
  constructor(
    bases: ReadonlyMap<bigint, Copy> | undefined,
    baseMs: number,
    cutOf: (groupId: bigint, epoch: string) => Cut | undefined,
  ) {
    this.#bases = bases
    this.#baseMs = baseMs
    this.#cutOf = cutOf
  }

  /** Chunks must come in the order in which they were written. */
  add(chunk: RecordChunk, run: RecordRunId): void {
    const { groupId, sinceMs, epoch, term, firstOffset } = chunk
    const cut = this.#cutOf(groupId, epoch)
    if (cut === undefined) return
    const { untilMs = Number.POSITIVE_INFINITY } = cut
    const chains = this.#chains.get(groupId) ?? []
    let chain = chains.find((each) => each.sinceMs === sinceMs)
    if (chain === undefined) {
      const base = this.#bases?.get(groupId)
      const isNewer = sinceMs > this.#baseMs
      const hasBase = base?.epoch === epoch && base.term === term && !(chunk.isRewind && isNewer)
      // The partition had left this chain by the time of the base.
      if (base !== undefined && !hasBase && !isNewer) return
      const meter = new SpanMeter(cut, hasBase ? base.meter : undefined)
      if (!hasBase) meter.expire(firstOffset)
      chain = {
        sinceMs,
        grownMs: sinceMs,
        epoch,
        term,
        meter,
        hasBase,
        isComplete: hasBase,
        isLate: sinceMs > untilMs,
      }
      this.#chains.set(groupId, [...chains, chain])
    }
    const { meter } = chain
    if (chunk.batches.length > 0) chain.grownMs = Math.max(chain.grownMs, chunk.savedMs)
    if (chunk.savedMs <= untilMs) meter.expire(firstOffset)
    else if (chunk.expired > 0 && !meter.isCut) chain.hasExpired = true
    meter.add(chunk.offset, chunk.batches)
    // Either time may be too late, if a clock was ahead.
    const existedMs = Math.min(chunk.savedMs, chunk.last?.dateMs ?? chunk.savedMs)
    meter.attest(chunk.endOffset, existedMs)
    // A run manifest shows records whose segments are lost.
    if (chunk.last && existedMs <= untilMs) meter.reach(chunk.endOffset)
    // A manifest only repeats the cursors, so its stamp says nothing about an empty partition.
    const isDated = chunk.last !== undefined || chunk.savedMs > run.startMs
    if (isDated && chunk.endOffset <= meter.seenOffset) chain.currentMs = existedMs
    chain.isComplete ||= chunk.isComplete
  }

  /** The one that grew last comes first. Of two writers that each began a chain, the earlier may have outlasted the other. */
  copiesOf(groupId: bigint): Copy[] {
    const chains = (this.#chains.get(groupId) ?? [])
      .filter(({ isLate, meter }) => !(isLate && hasAllExpired(meter.span)))
      .toSorted((a, b) => b.grownMs - a.grownMs || b.sinceMs - a.sinceMs)
    const base = this.#bases?.get(groupId)
    return base ? [...chains, base] : chains
  }
}
