// Follows the instances until a wait is over.

import { CancelSource } from '../../base/async/cancel-signal.js'
import { messageOf } from '../../base/errors/errors.js'
import type { Clock } from '../../base/time/clock.js'
import type { Instance, InstanceSurvey } from '../fleet/survey.js'
import { Arrival } from './arrival.js'
import { Attendance } from './attendance.js'
import { pastOf } from './find-undo.js'
import { followInstances, type InstancesStore } from './follow-instances.js'
import { type Change, type Fate, followersOf, type Replacement } from './own-change.js'
import { pollQuotaStall } from './quota-stall.js'
import { type Obstacle, verdictOf } from './wait-verdict.js'

export interface Wait {
  readonly timeoutMs: number
  /** The fewest instances that must be current. */
  readonly expected: number
  /** Waits for this write, and only for the instances that follow its prefix. */
  readonly change?: Change | undefined
  /** Receives what the wait is waiting for, which may not have changed. */
  readonly onProgress?: ((progress: Progress) => void) | undefined
}

export type Progress =
  | {
      readonly kind: 'instances'
      readonly survey: InstanceSurvey
      /** The vanished instances that have no replacement. */
      readonly missing: readonly Instance[]
    }
  | { readonly kind: 'outage'; readonly message: string }
  /** The quota of this prefix leaves no room for the reports. */
  | { readonly kind: 'quota'; readonly prefix: string }

/** Why a wait has failed or timed out. */
export type WaitFailure =
  | Obstacle
  | Fate
  /** There are instances, but none follows the change. */
  | { readonly kind: 'unfollowed'; readonly change: Change }

export interface Outcome {
  readonly survey: InstanceSurvey
  /** The instances that are gone without having left cleanly. */
  readonly disappeared: readonly Instance[]
  readonly failure?: WaitFailure | undefined
  /** A later change has replaced the deploy's own after it became stable. */
  readonly warning?: Replacement | undefined
  /** Set if the wait ended in an outage, so that the survey may be out of date. */
  readonly outage?: string | undefined
}

/** Without a wait, it returns the first survey. */
export async function watchInstances(
  store: InstancesStore,
  clock: Clock,
  prefix: string,
  wait: Wait | undefined,
): Promise<Outcome> {
  const timedOut = new CancelSource()
  const timer = wait && clock.schedule(wait.timeoutMs, () => timedOut.abort(undefined))
  // A survey can still be judged after the timeout.
  const onProgress = (progress: Progress) => timedOut.aborted || wait?.onProgress?.(progress)
  const judge = wait && judgeOf(store, { ...wait, onProgress })
  let last: Outcome | undefined
  let outage: string | undefined
  const onOutage = (error: unknown): void => {
    outage = messageOf(error)
    onProgress({ kind: 'outage', message: outage })
  }
  const onSurvey = async (survey: InstanceSurvey): Promise<boolean> => {
    last ??= wait && unjudged(survey, wait)
    const { isOver, ...outcome } = (await judge?.(survey)) ?? {
      isOver: true,
      survey,
      disappeared: [],
    }
    last = outcome
    outage = undefined
    return isOver
  }
  const over = new CancelSource()
  if (wait?.onProgress) {
    void pollQuotaStall({ store, clock }, prefix, over, (full) =>
      onProgress({ kind: 'quota', prefix: full }),
    )
  }
  try {
    await followInstances({
      store,
      clock,
      prefix,
      signal: timedOut,
      onOutage: wait && onOutage,
      onSurvey,
    })
  } finally {
    timer?.cancel()
    over.abort(undefined)
  }
  if (last === undefined) {
    throw new Error(`timed out before the reports were read${outage ? `: ${outage}` : ''}`)
  }
  return { ...last, outage }
}

/** The outcome if the time runs out during the reads for the first survey. It is never a success. */
function unjudged(all: InstanceSurvey, { change, expected }: Wait): Outcome | undefined {
  const survey = change ? followersOf(all, change) : all
  const verdict = verdictOf(survey, [], expected)
  return verdict.kind === 'passed'
    ? undefined
    : { survey, disappeared: [], failure: verdict.obstacle }
}

/** The result takes each survey, and returns the outcome in case it is the last. */
function judgeOf(
  store: InstancesStore,
  { change, expected, onProgress }: Wait,
): (survey: InstanceSurvey) => Promise<Outcome & { readonly isOver: boolean }> {
  const attendance = new Attendance(store)
  const arrival = new Arrival(pastOf(store), change)
  let isFollowed = false
  return async (all) => {
    const survey = change ? followersOf(all, change) : all
    // A record stands for a fleet that is down, which the change may repair.
    isFollowed ||= survey.instances.length > 0 || survey.fleets.length > 0
    if (change && !isFollowed && all.instances.length > 0) {
      const failure: WaitFailure = { kind: 'unfollowed', change }
      return { survey: all, disappeared: [], failure, isOver: true }
    }
    const own = await arrival.take(survey)
    await attendance.take(survey)
    const { missing, vanished: disappeared } = attendance
    const verdict = verdictOf(own.survey, missing, expected)
    if (own.fate && verdict.kind !== 'failed') {
      return { survey, disappeared, failure: own.fate, isOver: true }
    }
    if (verdict.kind === 'passed') {
      const fate = await arrival.fateAt(survey.revision)
      const warning = fate?.kind === 'unchecked' ? undefined : fate
      return { survey, disappeared, warning, isOver: true }
    }
    if (verdict.kind === 'waiting') onProgress?.({ kind: 'instances', survey: own.survey, missing })
    return { survey, disappeared, failure: verdict.obstacle, isOver: verdict.kind === 'failed' }
  }
}
