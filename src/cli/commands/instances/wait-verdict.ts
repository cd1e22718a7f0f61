// Decides from a survey whether a wait is over. It does no I/O.

import { quote } from '../../../base/encoding/quoting.js'
import { type Fleet, isMember } from '../../../settings/fleet/fleets.js'
import { summarizeRollout } from '../../../settings/fleet/rollout-summary.js'
import type { Instance, InstanceSurvey } from '../../../settings/fleet/survey.js'
import { counted } from '../../output/printing.js'
import { namesOf } from './instances-output.js'

export type Verdict =
  | { readonly kind: 'passed' }
  /** The problem of one that is `waiting` is what to say at the timeout. */
  | { readonly kind: 'failed' | 'waiting'; readonly problem: string }

/** @param missing the instances that have vanished, and for which none makes up */
export function verdictOf(
  survey: InstanceSurvey,
  missing: readonly Instance[],
  expected: number,
): Verdict {
  const { instances, fleets } = survey
  const some = (state: Instance['state']): string | undefined => {
    const found = instances.filter((each) => each.state === state)
    if (found.length === 0) return undefined
    return `${found.length} of ${counted(instances.length, 'instance')}: ${namesOf(found)}`
  }
  const [rejecting, unknown, behind] = [some('rejecting'), some('unknown'), some('behind')]
  const failure =
    haltProblem(survey) ??
    (rejecting && `the settings are rejected by ${rejecting}`) ??
    (unknown && `cannot check ${unknown}`)
  if (failure !== undefined) return { kind: 'failed', problem: failure }
  const waiting = (problem: string): Verdict => ({
    kind: 'waiting',
    problem: `timed out ${problem}`,
  })
  const unstable = fleets.find(isUnstable)
  if (unstable) return waiting(`before the change was stable: ${summarizeRollout(unstable).text}`)
  if (missing.length > 0) {
    return waiting(
      `waiting for a replacement of ${namesOf(missing)}, which vanished; check whether the change killed it`,
    )
  }
  if (behind) return waiting(`waiting for ${behind}`)
  const count = instances.length || Number(hasFinishedJob(survey))
  if (count === 0) return waiting('waiting for an instance')
  if (count < expected) return waiting(`with ${count} of ${expected} expected instances current`)
  return { kind: 'passed' }
}

/** The failure of `--check`. */
export function checkProblem(survey: InstanceSurvey, prefix: string): string | undefined {
  const { instances, departed, fleets } = survey
  return instances.length + departed.length + fleets.length === 0
    ? `nothing to check: ${quote(prefix)} has no reports and no rollout state; check the prefix`
    : haltProblem(survey)
}

function haltProblem({ fleets }: InstanceSurvey): string | undefined {
  const halted = fleets.find(({ standing }) => standing === 'halted')
  return halted && `the rollout has failed: ${summarizeRollout(halted).text}`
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
