// The questions that a coordinator asks about the instances of its fleet. Also runs in the browser.

import { isServing, type MemberStatus } from './member-status.js'
import type { RolloutRecord, Trial, Version } from './rollout-record.js'

export interface Member extends MemberStatus {
  /** That of its report. */
  readonly name: string
  /** The revision at which its report was created. */
  readonly joinedAt: number
  /** It has stopped, and this is its last report. */
  readonly hasLeft: boolean
}

export function liveOf(members: readonly Member[]): Member[] {
  return members.filter(({ hasLeft }) => !hasLeft)
}

export function runs(member: MemberStatus, { id }: Version): boolean {
  return member.runs.includes(id)
}

/** Whether it runs with the values of the trial, and these differ from the stable ones for it. */
export function isAhead(member: MemberStatus, { stable, trial }: RolloutRecord): boolean {
  return trial !== undefined && runs(member, trial.version) && !runs(member, stable)
}

export function isHealthy(member: MemberStatus): boolean {
  return isServing(member) && !member.isFaltering
}

/** Whether it was in the fleet when the trial began. */
export function isVeteran({ joinedAt }: Member, { id }: Trial): boolean {
  return joinedAt < id
}

/** For an admitted instance, whether its switch has no outcome yet. */
export function isSwitching({ accepts, health, hasLeft }: Member): boolean {
  return !hasLeft && (accepts !== undefined || health === 'starting')
}

/** Whether, since the trial failed, a program has become ready that was not. */
export function hasRecovered({ id }: Trial, members: readonly Member[]): boolean {
  return members.some(({ recoveredIn }) => recoveredIn === id)
}
