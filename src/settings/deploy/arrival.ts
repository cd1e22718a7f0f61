// Decides whether a wait's own values have arrived, while later changes may follow them.

import { type Fleet, isMember } from '../fleet/fleets.js'
import { isSameState, type SettingsState } from '../fleet/instance-report.js'
import { isUpToDate, type StoredPrefix } from '../fleet/instance-state.js'
import type { ReadPast } from '../fleet/settings-changes.js'
import { type Followed, type Instance, type InstanceSurvey, scopesOf } from '../fleet/survey.js'
import { type Change, type Fate, type FateAt, trackChange, trackLastChange } from './own-change.js'

/** A fleet, or else the instances that follow the same prefixes. */
interface Service {
  readonly id: string
  readonly followed: Followed
  readonly fleet?: Fleet
  readonly instances: readonly Instance[]
  readonly stored: readonly (StoredPrefix | undefined)[]
}

/** What the wait asks of a service. */
interface Goal {
  /** A revision with the wait's own values. */
  readonly since: number
  /** Its prefixes when the wait first saw them. A state that is up to date with these has reached the goal. */
  readonly stored: readonly (StoredPrefix | undefined)[]
  readonly fateAt: FateAt
  /** The fates in the service's states, by revision. A compaction does not take them away. */
  readonly fates: Map<number, Fate | undefined>
  hasArrived: boolean
}

/**
 * Values have arrived once a fleet's stable version has them, or every instance of a service that
 * does not roll runs with them. From then on, later changes neither delay nor fail the wait.
 */
export class Arrival {
  readonly #read: ReadPast
  readonly #change: Change | undefined
  readonly #goals = new Map<string, Goal>()
  #fateAt: FateAt | undefined
  #revision = 0

  constructor(read: ReadPast, change: Change | undefined) {
    this.#read = read
    this.#change = change
  }

  /**
   * Takes each survey of the wait. Returns it without the effects of later changes, and the fate of
   * values that will not arrive. After a failure, the next call catches up.
   */
  async take(
    survey: InstanceSurvey,
  ): Promise<{ readonly survey: InstanceSurvey; readonly fate?: Fate }> {
    if (this.#change) this.#fateAt ??= await trackChange(this.#read, this.#change)
    // A restored cluster uses its revisions again.
    if (survey.revision < this.#revision) this.#goals.clear()
    this.#revision = survey.revision
    const done = new Set<Fleet | Instance | undefined>()
    for (const service of servicesOf(survey)) {
      const goal = this.#goals.get(service.id) ?? (await this.#goalOf(service, survey.revision))
      this.#goals.set(service.id, goal)
      const fate = goal.hasArrived ? undefined : await advance(goal, service, survey.revision)
      if (fate) return { survey, fate }
      if (!goal.hasArrived) continue
      done.add(service.fleet)
      for (const each of service.instances) if (hasPassed(each, goal)) done.add(each)
    }
    const instances = survey.instances.map(
      (each): Instance => (done.has(each) ? { ...each, state: 'current' } : each),
    )
    const fleets = survey.fleets.map(
      (each): Fleet => (done.has(each) ? { ...each, standing: 'stable' } : each),
    )
    return { survey: { ...survey, instances, fleets } }
  }

  /** What has become of a deploy's change in the store. */
  async fateAt(revision: number): Promise<Fate | undefined> {
    return await this.#fateAt?.(revision)
  }

  async #goalOf({ followed, fleet, instances, stored }: Service, revision: number): Promise<Goal> {
    const since = Math.min(this.#change?.revision ?? revision, revision)
    const newest = fleet && (fleet.record.trial?.version ?? fleet.record.stable).state
    const pin = (each: StoredPrefix | undefined, at: number): StoredPrefix | undefined => {
      if (each) return { mark: each.mark, settledAt: since }
      // The record shows what is known of a prefix that may not be read.
      const mark = newest?.marks[at]
      return newest && mark && { mark, settledAt: newest.revision }
    }
    const goal = { since, stored: stored.map(pin), fates: new Map() }
    if (this.#fateAt) return { ...goal, fateAt: this.#fateAt, hasArrived: false }
    const isSettled = fleet
      ? fleet.standing === 'stable'
      : instances.every(({ state }) => state === 'current')
    if (isSettled) return { ...goal, fateAt: async () => undefined, hasArrived: true }
    const readable = scopesOf(followed).filter((_, at) => stored[at])
    const fateAt = await trackLastChange(this.#read, readable, revision)
    return { ...goal, fateAt, hasArrived: false }
  }
}

/** Leaves out those whose prefixes have not been read. */
function servicesOf({ fleets, instances }: InstanceSurvey): Service[] {
  const rolling = fleets.map((fleet): Service => {
    const { key, record, standing, members, stored } = fleet
    return {
      id: key,
      followed: record,
      fleet,
      instances: standing === 'idle' ? [] : members,
      stored,
    }
  })
  const isRolling = (instance: Instance): boolean =>
    fleets.some((fleet) => fleet.standing !== 'idle' && isMember(instance, fleet))
  const groups = Map.groupBy(
    instances.filter((each) => !isRolling(each)),
    ({ report }) => JSON.stringify(scopesOf(report)),
  )
  const others = [...groups].flatMap(([id, group]) =>
    group
      .slice(0, 1)
      .map(({ report, stored }) => ({ id, followed: report, instances: group, stored })),
  )
  return [...rolling, ...others].filter(({ stored }) => stored.some(Boolean))
}

/** Notes an arrival. Returns the fate of values that the service has skipped, and that are no longer stored. */
async function advance(goal: Goal, service: Service, now: number): Promise<Fate | undefined> {
  const { followed, fleet, instances } = service
  const fateIn = async (state: SettingsState | undefined, writtenAt: number, isStored: boolean) => {
    const hasReached = state !== undefined && isUpToDate(state, writtenAt, goal.stored)
    const fate = hasReached ? await fateOf(state, goal, followed) : 'earlier'
    // The stored keys stand in for a state that is compacted, or that an undo has returned to.
    return fate && isStored ? await goal.fateAt(now, followed) : fate
  }
  const fates: (Fate | 'earlier' | undefined)[] = []
  if (fleet) {
    fates.push(
      await fateIn(fleet.record.stable.state, fleet.writtenAt, fleet.standing === 'stable'),
    )
  } else {
    for (const { report, writtenAt, state } of instances)
      fates.push(await fateIn(report.running, writtenAt, state === 'current'))
  }
  goal.hasArrived = fates.every((each) => each === undefined)
  if (goal.hasArrived) return undefined
  // A trial is read as it begins, because it can be compacted by the time that it is stable.
  const trial = fleet?.record.trial
  const candidates = trial ? [await fateIn(trial.version.state, fleet.writtenAt, false)] : fates
  const hasSkipped = candidates.some((each) => typeof each === 'object')
  return hasSkipped ? await goal.fateAt(now, followed) : undefined
}

async function fateOf(
  state: SettingsState,
  goal: Goal,
  followed: Followed,
): Promise<Fate | undefined> {
  const revision = Math.max(state.revision, goal.since)
  if (!goal.fates.has(revision)) goal.fates.set(revision, await goal.fateAt(revision, followed))
  return goal.fates.get(revision)
}

/** Whether an instance has reached the goal, and rejects at most a later change. */
function hasPassed({ report: { running, rejected }, writtenAt }: Instance, goal: Goal): boolean {
  if (running === undefined || isSameState(running, rejected)) return false
  return isUpToDate(running, writtenAt, goal.stored)
}
