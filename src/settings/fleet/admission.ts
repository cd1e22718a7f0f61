// Chooses the instances that may switch their values. It is the last step of `reconcile`.

import { invariant } from '../../base/errors/errors.js'
import {
  hasRecovered,
  isAhead,
  isHealthy,
  isSwitching,
  liveOf,
  type Member,
  runs,
} from './fleet-members.js'
import { type Health, isServing } from './member-status.js'
import {
  type Invitation,
  isRunning,
  type RolloutRecord,
  recordLimits,
  targetOf,
} from './rollout-record.js'

/** The less an instance has to lose, the sooner it switches. */
const precedence: Record<Health, number> = { waiting: 0, down: 1, starting: 2, ready: 3, proven: 3 }

/** Invites instances once the wave is finished, and admits those that have accepted. */
export function admit(
  record: RolloutRecord,
  members: readonly Member[],
  nextId: number,
): RolloutRecord {
  const wave = unfinishedWave(record, members)
  const admitted = new Set(wave)
  const live = liveOf(members)
  const quarter = Math.min(Math.max(1, Math.floor(live.length / 4)), recordLimits.wave)
  const width = record.trial?.stage.name === 'baking' ? 1 : quarter
  const isAway = (each: Member): boolean =>
    !isServing(each) || (admitted.has(each.name) && isSwitching(each))
  let room = quarter - live.filter(isAway).length
  const candidates = candidatesOf(record, members).filter(({ name }) => !admitted.has(name))
  const failing = new Set(failingAmong(candidates, record, members))
  const chosen = candidates
    .filter((each) => !failing.has(each))
    .filter((each) => !isServing(each) || runs(each, targetOf(record)) || room-- > 0)
    .slice(0, Math.max(0, width - wave.length))
  const rescued = [...failing].slice(
    0,
    Math.max(0, recordLimits.wave - wave.length - chosen.length),
  )
  const earlier = new Map(record.invited.map((each) => [each.instance, each]))
  const invited: Invitation[] = []
  const accepted: string[] = []
  for (const each of [...chosen, ...rescued]) {
    const { name, accepts } = each
    const invitation = earlier.get(name)
    if (invitation !== undefined && invitation.id === accepts) accepted.push(name)
    else if (invitation !== undefined) invited.push(invitation)
    else if (wave.length === 0 || failing.has(each)) invited.push({ id: nextId, instance: name })
  }
  invariant(
    accepted.length <= Math.max(0, width - wave.length) + rescued.length,
    'an admission must not widen the wave beyond its limit',
  )
  return { ...record, invited, wave: [...wave, ...accepted] }
}

/** The candidates that fail without the change. They need no wave once an instance is healthy with it. */
function failingAmong(
  candidates: readonly Member[],
  record: RolloutRecord,
  members: readonly Member[],
): Member[] {
  const { stable, trial } = record
  const ahead = liveOf(members).filter((each) => isAhead(each, record))
  // In an outage, the probes of those with the change fail before any other instance is down.
  const works =
    ahead.some(isHealthy) && ahead.every((each) => isHealthy(each) || each.health === 'starting')
  if (!isRunning(trial) || !works) return []
  const down = candidates.filter(({ health }) => health === 'down')
  if (trial?.stage.name !== 'baking') return down
  // A program that exits with the stable values comes back as a new instance.
  const exited = members.filter(
    (each) => each.hasLeft && each.health === 'down' && runs(each, stable),
  )
  // A lost instance has used its place, or a change that kills would get one more process each time.
  const rescued = Math.max(0, record.wave.length + trial.lost - 1)
  const vacancies = Math.max(0, exited.length - rescued)
  return [...down, ...candidates.filter(({ health }) => health === 'waiting').slice(0, vacancies)]
}

/** A wave ends as a whole, because every instance receives each write of the record. */
function unfinishedWave(record: RolloutRecord, members: readonly Member[]): string[] {
  const { trial } = record
  const admitted = new Set(record.wave)
  // Outside a trial, nothing halts the waves. So one that has exited holds them until its report expires.
  const holds = (each: Member): boolean => trial === undefined && each.health === 'down'
  const wave = members.filter((each) => admitted.has(each.name) && (!each.hasLeft || holds(each)))
  const isUnfinished = (each: Member): boolean =>
    isSwitching(each) ||
    !isServing(each) ||
    (trial?.stage.name === 'baking' && isAhead(each, record))
  const kept = new Set(wave.map(({ name }) => name))
  return wave.some(isUnfinished) ? record.wave.filter((name) => kept.has(name)) : []
}

/** The instances that need an admission, in order. Among equals, the youngest spares the coordinator. */
function candidatesOf(record: RolloutRecord, members: readonly Member[]): Member[] {
  const { stable, trial } = record
  const target = targetOf(record)
  const isStray = (each: Member): boolean => !runs(each, stable)
  const live = liveOf(members)
    .reverse()
    .sort((a, b) => precedence[a.health] - precedence[b.health] || +isStray(b) - +isStray(a))
  // A start is not cut short, because two in a row can outlast a liveness probe's patience.
  const behind = live.filter(
    (each) => !runs(each, target) && each.refuses !== target.id && each.health !== 'starting',
  )
  const ahead = live.filter((each) => isAhead(each, record))
  const down = (list: readonly Member[]): Member[] => list.filter(({ health }) => health === 'down')
  switch (trial?.stage.name) {
    case undefined:
      return behind.filter(({ health }) => health !== 'waiting')
    case 'baking':
      return [...ahead, ...behind]
    case 'spreading':
      // An unhealthy program gives up its values only in a wave, so an outage cannot restart them all.
      // Nobody gets the change meanwhile.
      return down(ahead).length > 0 ? down(ahead) : behind
    case 'checking':
    case 'paused':
      return hasRecovered(trial, members) ? down(behind) : []
    case 'halted':
      // Healthy programs keep the change, since the stable values may hold a revoked secret.
      return down(behind)
  }
}
