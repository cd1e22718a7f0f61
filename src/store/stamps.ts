import type { Caller } from '../base/caller.js'
import type { Logger } from '../base/logging/logger.js'
import { type ClockGlitch, type Command, Stamp } from '../wire/index.js'
import { GlitchDetector, glitchToleranceMs, type TimeReading } from './clock-glitches.js'
import type { ClusterTime } from './cluster-time.js'
import { type MemberVersions, makeRequire } from './membership/members.js'
import { type RevisionAtTime, type RevisionTimes, specOf } from './mvcc/index.js'
import { clockGlitchVersion, historyVersion, importKindVersion } from './mvcc/release.js'
import type { ReplicatedState } from './replicated-state.js'

/** How far a client's clock may be ahead before its "now" is rejected as being in the future. */
const maxSkewMs = 60_000

/** Resolves times by the cluster's clock. Use it only in the tick in which it was created. */
export interface TimeResolver {
  /** 0 if unknown. */
  readonly nowMs: number
  /** Includes a glitch that has not been recorded yet. */
  readonly revisionTimes: RevisionTimes
  isFuture(timeMs: number): boolean
  revisionAt(timeMs: number): RevisionAtTime
}

export interface StampsParts {
  readonly time: ClusterTime
  readonly versions: MemberVersions
  readonly state: Pick<ReplicatedState, 'keyValues'>
  readonly logger: Logger
}

/** Adds the time, author, address and reason to commands. */
export class Stamps {
  readonly #parts: StampsParts
  readonly #glitches: GlitchDetector
  #isRecording = false
  #hasGlitch = false

  constructor(parts: StampsParts) {
    this.#parts = parts
    this.#glitches = new GlitchDetector(parts.state.keyValues)
  }

  /** Whether the state requires {@link historyVersion}. That is permanent. */
  get isRecording(): boolean {
    this.#isRecording ||= this.#parts.versions.isRequired(historyVersion)
    return this.#isRecording
  }

  appliesTo(command: Command): boolean {
    const { revision, isDated } = specOf(command)
    return revision !== undefined || (isDated === true && this.isRecording)
  }

  /** Returns undefined if {@link add} can be called right away. */
  ready(): Promise<void> | undefined {
    return this.#parts.time.ready()
  }

  /** Call once {@link ready}. */
  resolver(): TimeResolver {
    const { time, state } = this.#parts
    const now = time.read()
    const nowMs = now.timeMs
    const revisionTimes =
      nowMs > 0 ? this.#glitches.revisionTimes(now) : state.keyValues.revisionTimes
    // If this clock may be behind, a time ahead of it can be a real revision time, not client skew.
    const mayBeBehind = nowMs < (revisionTimes.uncertain.latest?.peakMs ?? 0)
    const latestMs = nowMs + (mayBeBehind ? glitchToleranceMs : maxSkewMs)
    return {
      nowMs,
      revisionTimes,
      isFuture: (timeMs) => nowMs > 0 && timeMs > latestMs,
      revisionAt: (timeMs) => {
        const found = revisionTimes.revisionAt(timeMs)
        const { revision } = revisionTimes
        if (mayBeBehind && timeMs > latestMs) {
          return { before: (revisionTimes.uncertain.latest?.stepRevision ?? 1) - 1, last: revision }
        }
        if (typeof found !== 'number' || found === revision) return found
        return this.#glitches.precedesJump(found, now) ? { before: found, last: found + 1 } : found
      },
    }
  }

  /** Call only if {@link appliesTo}. */
  add(command: Command, caller: Caller, reason = caller.reason): void {
    const { user, certificateName, address } = caller
    const author = user ?? certificateName
    const now = this.#parts.time.read()
    if (specOf(command).revision === undefined) {
      command.stamp = Stamp.create({ timeMs: Math.max(now.timeMs, 0) })
      return
    }
    const glitch = now.timeMs > 0 ? this.#glitchToReport(now) : undefined
    command.stamp = Stamp.create({
      timeMs: Math.max(now.timeMs, 0),
      glitch,
      author: author ?? '',
      address: address ?? '',
      reason: reason ?? '',
    })
    this.#markImport(command, command.stamp, caller)
    if (this.#isRecording && glitch === undefined) return
    // The first stamps raise the state's required version, which starts the recording.
    makeRequire(command, glitch === undefined ? historyVersion : clockGlitchVersion)
  }

  /** Only an import raises the required version, so other writes leave a downgrade possible. */
  #markImport(command: Command, stamp: Stamp, { isImport }: Caller): void {
    const { state, versions } = this.#parts
    const isFirst = state.keyValues.importsSince === undefined
    if (!(isFirst || isImport) || !versions.canRequire(importKindVersion)) return
    if (isFirst) stamp.marksImports = true
    if (!isImport) return
    stamp.isImport = true
    makeRequire(command, importKindVersion)
  }

  #glitchToReport(now: TimeReading): ClockGlitch | undefined {
    const { logger } = this.#parts
    const glitch = this.#glitches.onWrite(now)
    if (glitch !== undefined && !this.#hasGlitch) {
      const { firstRevision } = glitch
      logger.warn('the clock was set; recorded times are uncertain', { firstRevision })
    }
    this.#hasGlitch = glitch !== undefined
    return glitch
  }
}
