import { ClockGlitch } from '../wire/index.js'
import type { RevisionTimes } from './mvcc/index.js'

/** Members that agree on the time can still differ by a few seconds, so a smaller step is no glitch. */
export const glitchToleranceMs = 5000
/** A pause in writes of this length is evidence of a clock step. Shorter ones are common. */
const suspiciousGapMs = 86_400_000
/** A step's size is only a lower bound, so the search for its start ignores shorter pauses. */
const leastGapMs = 60_000
/** Bounds that search. If it finds nothing, all earlier times are uncertain. */
const maxSearchSteps = 200
const maxJumps = 16

/** The time, as one member reads it. */
export interface TimeReading {
  readonly timeMs: number
  /** The time minus the monotonic time. It changes only when the clock is set. */
  readonly offsetMs: number
}

export interface RecordedTimes {
  readonly revision: number
  readonly lastTimeMs: number
  readonly revisionTimes: RevisionTimes
}

/** The clock's offset while `revision` was current. */
interface Mark {
  readonly revision: number
  readonly offsetMs: number
}

/**
 * Decides which recorded times a clock glitch has made uncertain. It compares the clock with the
 * recorded times, which works across restarts, and with the monotonic clock, which is exact.
 */
export class GlitchDetector {
  readonly #times: RecordedTimes
  /** At this member's latest write. */
  #mark: Mark | undefined
  /** The offset before each recent jump, and the first revision dated after it. */
  #jumps: { readonly offsetMs: number; readonly firstWrong: number }[] = []
  /** Kept until it is recorded, because a command can be lost or create no revision. */
  #pending: ClockGlitch | undefined

  constructor(times: RecordedTimes) {
    this.#times = times
  }

  /** Call for each write. Returns the glitch to report with it, if any. */
  onWrite(now: TimeReading): ClockGlitch | undefined {
    this.#pending = this.#diagnose(now)
    const undone = this.#jumpMs(now) === 0 ? -1 : this.#jumpUndoneBy(now)
    if (undone >= 0) this.#jumps.length = undone
    else if (this.#mark && this.#jumpMs(now) !== 0) {
      const { revisionTimes, revision } = this.#times
      // Other members may have written with the new time already.
      const oldClockMs = now.timeMs - this.#jumpMs(now) + glitchToleranceMs
      const firstWrong = Math.min(revisionTimes.firstAfter(oldClockMs), revision + 1)
      const jump = { offsetMs: this.#mark.offsetMs, firstWrong }
      this.#jumps = [...this.#jumps.slice(1 - maxJumps), jump]
    }
    this.#mark = { revision: this.#times.revision, offsetMs: now.offsetMs }
    return this.#pending
  }

  /** The revision times as they will be once the next write has reported what is known now. */
  revisionTimes(now: TimeReading): RevisionTimes {
    const { revisionTimes, revision } = this.#times
    const glitch = this.#diagnose(now)
    if (glitch === undefined) return revisionTimes
    return revisionTimes.with(revisionTimes.uncertain.with(glitch, revision + 1, now.timeMs))
  }

  /**
   * Whether the clock jumped ahead just after this revision and has stayed there. That is either a
   * glitch that is still going on or a suspended machine, so it is not recorded.
   */
  precedesJump(revision: number, { offsetMs }: TimeReading): boolean {
    return this.#jumps.some(
      (jump) => jump.firstWrong === revision + 1 && offsetMs - jump.offsetMs > glitchToleranceMs,
    )
  }

  /** The index of the jump from the offset that the clock has returned to, or -1. */
  #jumpUndoneBy({ offsetMs }: TimeReading): number {
    return this.#jumps.findLastIndex(
      (jump) => Math.abs(jump.offsetMs - offsetMs) <= glitchToleranceMs,
    )
  }

  /** How far the clock was set since the latest write, or 0. */
  #jumpMs({ offsetMs }: TimeReading): number {
    const jumpMs = offsetMs - (this.#mark?.offsetMs ?? offsetMs)
    return Math.abs(jumpMs) > glitchToleranceMs ? jumpMs : 0
  }

  #diagnose(now: TimeReading): ClockGlitch | undefined {
    const { revision, lastTimeMs } = this.#times
    const jumpMs = this.#jumpMs(now)
    const isBack = lastTimeMs - now.timeMs > glitchToleranceMs
    if (!isBack && jumpMs === 0 && !this.#pending && now.timeMs - lastTimeMs < suspiciousGapMs) {
      return undefined
    }
    const { revisionTimes } = this.#times
    if (revisionTimes.oldest > revision) return undefined
    const previousStep = revisionTimes.uncertain.latest?.stepRevision ?? 0
    const pending = this.#pending?.previousStep === previousStep ? this.#pending : undefined
    // Another member may have reported the jump since this one last wrote.
    const isNews = jumpMs !== 0 && (this.#mark?.revision ?? 0) + 1 >= previousStep
    const found =
      this.#afterBehind(now, isNews ? jumpMs : 0) ??
      (isNews ? this.#afterReturn(now) : undefined) ??
      (isNews && jumpMs < 0 ? this.#afterStepBack(now.timeMs, -jumpMs) : undefined) ??
      pending ??
      (isBack ? this.#afterStepBack(now.timeMs, lastTimeMs - now.timeMs) : undefined)
    return found && ClockGlitch.create({ ...found, previousStep })
  }

  /** The clock has undone the latest step back, so the times since that step are the wrong ones. */
  #afterBehind({ timeMs }: TimeReading, jumpMs: number): Partial<ClockGlitch> | undefined {
    const { revisionTimes, lastTimeMs } = this.#times
    const { latest } = revisionTimes.uncertain
    if (latest === undefined || latest.peakMs === 0 || timeMs < latest.peakMs) return undefined
    const leastMs = latest.peakMs - latest.stepTimeMs - glitchToleranceMs
    // Only an ambiguous step is revised. Otherwise this may be a second glitch, ahead.
    if (
      leastMs < suspiciousGapMs ? jumpMs <= 0 || jumpMs < leastMs : timeMs - lastTimeMs < leastMs
    ) {
      return undefined
    }
    return { firstRevision: latest.stepRevision, afterMs: latest.peakMs, replacesPrevious: true }
  }

  /** The clock is back at an offset that it had before, so the writes in between are the wrong ones. */
  #afterReturn(now: TimeReading): Partial<ClockGlitch> | undefined {
    const { revisionTimes } = this.#times
    const jump = this.#jumps[this.#jumpUndoneBy(now)]
    if (jump === undefined) return undefined
    const afterNow = revisionTimes.firstAfter(now.timeMs + glitchToleranceMs)
    return this.#from(Math.min(jump.firstWrong, afterNow))
  }

  /** Either the clock was ahead and has been corrected, or it is behind now. */
  #afterStepBack(timeMs: number, stepMs: number): Partial<ClockGlitch> {
    const { revisionTimes, lastTimeMs } = this.#times
    const gapAt = this.#gapBefore(timeMs, Math.max(stepMs, leastGapMs) - glitchToleranceMs)
    const isLong = stepMs >= suspiciousGapMs
    const wasAhead = isLong && gapAt !== undefined
    // Unless the clock was clearly ahead, new times are uncertain while they repeat earlier ones.
    const repeats = !wasAhead && (!isLong || revisionTimes.timeOf(revisionTimes.oldest) <= timeMs)
    return {
      ...this.#from(gapAt ?? revisionTimes.oldest),
      peakMs: wasAhead ? 0 : lastTimeMs,
      untilMs: repeats ? lastTimeMs : 0,
    }
  }

  /** Finds the revision after the latest pause of `gapMs` that began by `timeMs`. */
  #gapBefore(timeMs: number, gapMs: number): number | undefined {
    const { revisionTimes, revision } = this.#times
    let at = Math.min(revisionTimes.firstAfter(timeMs), revision)
    for (let step = 0; step < maxSearchSteps && at > revisionTimes.oldest; step++) {
      const earliest = revisionTimes.firstAfter(revisionTimes.timeOf(at) - gapMs)
      if (earliest === at) return at
      at = earliest
    }
    return undefined
  }

  #from(firstRevision: number): Partial<ClockGlitch> {
    return { firstRevision, afterMs: this.#times.revisionTimes.timeOf(firstRevision - 1) }
  }
}
