// The part of a report in which a rolling instance tells its coordinator how it is doing.
// Also runs in the browser.

import { abridge } from '../../base/encoding/quoting.js'
import { currentFormat } from '../../base/formats.js'
import { type Fields, isCount, isListOf, isObject, isText } from './json-fields.js'

export const maxReasonBytes = 1024

/** The reason of an instance whose schema rejects the values of a trial. */
export const invalidValuesReason = 'the values are not valid for this instance; see its log'

const healths = ['waiting', 'starting', 'down', 'ready', 'proven'] as const

/**
 * - `waiting`: the instance has started no program yet.
 * - `starting`: the program is not ready yet, and still has time.
 * - `down`: it has exited, was not ready in time, or its probes keep failing.
 * - `proven`: with values that are not stable, it has been ready for the bake time or finished a job.
 *   While a trial spreads, the bake time counts from its `lastBake`.
 */
export type Health = (typeof healths)[number]

/** The failure of an instance with the values of a trial. */
export interface MemberFailure {
  readonly trial: number
  /** Quotes no value. */
  readonly reason: string
  /** Whether the instance has failed with the stable values since. Absent until that is known. */
  readonly stableFailsToo?: boolean | undefined
}

/** The numbers are IDs from the fleet's record, as the instance last saw it. */
export interface MemberStatus {
  readonly health: Health
  /** The versions whose values the program has. A change that does not affect it gives it two. */
  readonly runs: readonly number[]
  /** The invitation that the instance has accepted, until it has switched. */
  readonly accepts?: number | undefined
  /** A version to switch to that it cannot read, or a stable one that fails its schema. */
  readonly refuses?: number | undefined
  readonly failure?: MemberFailure | undefined
  /** The trial after whose failure the program has become ready. */
  readonly recoveredIn?: number | undefined
  /** The trial's `lastBake`, once the instance has known of it for the bake time or finished a job. In the first bake, a finished job gives the trial's ID. */
  readonly outlasted?: number | undefined
  /** The program has the values of the trial and is not down yet, but its last probe has failed. */
  readonly isFaltering?: boolean | undefined
  /** What remains of the bake time, rounded up to 5 s. Only for display. */
  readonly bakeLeftMs?: number | undefined
}

export function isServing({ health }: Pick<MemberStatus, 'health'>): boolean {
  return health === 'ready' || health === 'proven'
}

export function encodeMember(status: MemberStatus): Fields {
  return { format: currentFormat('fleetMember'), ...normalized(status) }
}

/** Returns undefined for a field that is absent, damaged or in another format. */
export function parseMember(json: unknown): MemberStatus | undefined {
  return isMember(json) ? normalized(json) : undefined
}

/** Keeps the known fields, in a fixed order and within their limits. */
function normalized(status: MemberStatus): MemberStatus {
  const { health, runs, accepts, refuses, recoveredIn, outlasted, isFaltering, bakeLeftMs } = status
  const failure = status.failure && {
    trial: status.failure.trial,
    reason: abridge(status.failure.reason, maxReasonBytes),
    stableFailsToo: status.failure.stableFailsToo,
  }
  return {
    health,
    runs,
    accepts,
    refuses,
    failure,
    recoveredIn,
    outlasted,
    isFaltering,
    bakeLeftMs,
  }
}

function isMember(json: unknown): json is MemberStatus {
  if (!isObject(json) || json.format !== currentFormat('fleetMember')) return false
  const { health, runs, accepts, refuses, failure, recoveredIn, outlasted, bakeLeftMs } = json
  return (
    healths.some((each) => each === health) &&
    isListOf(runs, isCount) &&
    [accepts, refuses, recoveredIn, outlasted, bakeLeftMs].every(
      (n) => n === undefined || isCount(n),
    ) &&
    typeof (json.isFaltering ?? false) === 'boolean' &&
    (failure === undefined ||
      (isObject(failure) &&
        isCount(failure.trial) &&
        isText(failure.reason) &&
        typeof (failure.stableFailsToo ?? false) === 'boolean'))
  )
}
