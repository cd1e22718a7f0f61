// Decides from a survey whether a wait is over. It does no I/O.

import { type Fleet, isMember } from '../fleet/fleets.js'
import type { Instance, InstanceSurvey } from '../fleet/survey.js'

/** What keeps a wait or a check from passing. */
export type Obstacle =
  | { readonly kind: 'halted' | 'unstable'; readonly fleet: Fleet }
  | {
      readonly kind: 'rejecting' | 'unknown' | 'behind' | 'missing'
      readonly instances: readonly Instance[]
    }
  | { readonly kind: 'too-few'; readonly count: number; readonly expected: number }
  | { readonly kind: 'nothing-to-check' }

export type Verdict =
  { readonly kind: 'passed' } | { readonly kind: 'failed' | 'waiting'; readonly obstacle: Obstacle }

/** @param missing the vanished instances that have no replacement */
export function verdictOf(
  survey: InstanceSurvey,
  missing: readonly Instance[],
  expected: number,
): Verdict {
  const { instances, fleets } = survey
  const inState = (kind: 'rejecting' | 'unknown' | 'behind'): Obstacle | undefined => {
    const found = instances.filter(({ state }) => state === kind)
    return found.length > 0 ? { kind, instances: found } : undefined
  }
  const failure = haltOf(survey) ?? inState('rejecting') ?? inState('unknown')
  if (failure) return { kind: 'failed', obstacle: failure }
  const waiting = (obstacle: Obstacle): Verdict => ({ kind: 'waiting', obstacle })
  const unstable = fleets.find(isUnstable)
  if (unstable) return waiting({ kind: 'unstable', fleet: unstable })
  if (missing.length > 0) return waiting({ kind: 'missing', instances: missing })
  const behind = inState('behind')
  if (behind) return waiting(behind)
  const count = instances.length || Number(hasFinishedJob(survey))
  if (count === 0 || count < expected) return waiting({ kind: 'too-few', count, expected })
  return { kind: 'passed' }
}

/** A check passes unless a trial is halted, or there is nothing to check. */
export function checkSurvey(survey: InstanceSurvey): Obstacle | undefined {
  const { instances, departed, fleets } = survey
  return instances.length + departed.length + fleets.length === 0
    ? { kind: 'nothing-to-check' }
    : haltOf(survey)
}

function haltOf({ fleets }: InstanceSurvey): Obstacle | undefined {
  const fleet = fleets.find(({ standing }) => standing === 'halted')
  return fleet && { kind: 'halted', fleet }
}

export function isUnstable({ standing }: Fleet): boolean {
  return standing === 'pending' || standing === 'trial'
}

/** A job makes a change stable as it exits, so only its last report is left. */
function hasFinishedJob({ departed, fleets }: InstanceSurvey): boolean {
  return departed.some(
    (job) =>
      job.report.member?.health === 'proven' &&
      fleets.some((fleet) => fleet.standing === 'stable' && isMember(job, fleet)),
  )
}
