// Every decision of a coordinator, as pure functions without a clock. ../rollout/README.md explains the rules.

import { admit } from './admission.js'
import {
  hasRecovered,
  isAhead,
  isHealthy,
  isSwitching,
  isVeteran,
  liveOf,
  type Member,
  runs,
} from './fleet-members.js'
import { isSameState, type SettingsState } from './instance-report.js'
import { isServing } from './member-status.js'
import {
  type Failure,
  isRunning,
  maxRepeats,
  type RolloutRecord,
  recordLimits,
  type Stage,
  type Trial,
  type Version,
} from './rollout-record.js'

const maxLost = 2

export interface StoredValues {
  readonly state: SettingsState
  /** The IDs of the record's versions that have the same keys and values. */
  readonly sameAs: readonly number[]
  /** The IDs of those that differ at most in leased keys. */
  readonly alike: readonly number[]
  /** Whether a key that the trial has changed has its stable value again. */
  readonly undoesPart: boolean
}

export interface Facts {
  /** The ID for whatever is new. It is higher than every ID in the record. */
  readonly nextId: number
  /** Oldest first. */
  readonly members: readonly Member[]
  /** Whether no instance has come or gone for longer than a supervisor waits between restarts. */
  readonly isQuiet: boolean
  /** Absent while the coordinator rejects the stored values. */
  readonly stored: StoredValues | undefined
}

export function firstRecord(prefixes: readonly string[], stable: Version): RolloutRecord {
  return { prefixes, stable, invited: [], wave: [] }
}

/** Returns the record that follows from the facts, which is often an equal one. */
export function reconcile(record: RolloutRecord, facts: Facts): RolloutRecord {
  const { members, stored, nextId } = facts
  const judged = judge(record, facts)
  const followed = stored ? follow(judged, stored, facts) : judged
  const versionOf = ({ trial }: RolloutRecord): number | undefined => trial?.version.id
  // A start is not cut short by a newer change, but nobody else is admitted to the old one.
  const isBusy = members.some((each) => isSwitching(each) && judged.wave.includes(each.name))
  if (isBusy && versionOf(followed) !== versionOf(judged)) return { ...judged, invited: [] }
  const concluded = conclude(followed, facts, record.trial?.stage.name === 'baking')
  return withPioneers(admit(concluded, members, nextId), members)
}

/** Begins a trial that has halted or paused again. Returns any other record as it is. */
export function retried(record: RolloutRecord, nextId: number): RolloutRecord {
  const { trial } = record
  const hasStopped = trial?.stage.name === 'halted' || trial?.stage.name === 'paused'
  return hasStopped ? begin(record, trial.version, nextId) : record
}

/** Makes a version stable without a trial. The instances follow in waves. */
export function promoted(record: RolloutRecord, stable: Version): RolloutRecord {
  return { ...record, stable, trial: undefined, invited: [] }
}

function begin(
  record: RolloutRecord,
  version: Version,
  id: number,
  origin: Partial<Pick<Trial, 'repeats' | 'followsUndo'>> = {},
): RolloutRecord {
  const trial: Trial = { id, version, stage: { name: 'baking' }, lost: 0, repeats: 0, ...origin }
  return { ...record, trial, invited: [], wave: [] }
}

/** Advances the stage by what has become of the admitted instances. */
function judge(record: RolloutRecord, { members }: Facts): RolloutRecord {
  const names = new Set(members.map(({ name }) => name))
  const wave = record.wave.filter((name) => names.has(name))
  const { trial } = record
  if (trial === undefined) return { ...record, wave }
  let { stage, lost } = trial
  if (isRunning(trial)) {
    lost += [...admittedBy(record)].filter((name) => !names.has(name)).length
    const failed = members.find(({ failure }) => failure?.trial === trial.id)
    if (failed?.failure) {
      stage = {
        name: 'checking',
        failure: { reason: failed.failure.reason, instance: failed.name },
      }
    } else if (lost >= maxLost) {
      const reason =
        'two processes exited, were killed or lost their connection while trying it; if the program is meant to exit, set --job or job: true'
      stage = { name: 'halted', cause: 'lost', failure: { reason } }
    } else if (members.some((each) => each.health === 'proven' && isAhead(each, record))) {
      stage = { name: 'spreading' }
    }
  }
  if (stage.name === 'checking') stage = check(record, trial, stage.failure, members) ?? stage
  const pioneers = trial.pioneers?.filter((name) => names.has(name))
  // The lost instance may have held a lock, so its successor needs the time to fail too.
  const lastBake = stage.name === 'spreading' && lost === trial.lost ? trial.lastBake : undefined
  return { ...record, wave, trial: { ...trial, stage, pioneers, lost, lastBake } }
}

function admittedBy({ trial, wave }: RolloutRecord): Set<string> {
  return new Set([...(trial?.pioneers ?? []), ...wave])
}

/** Without them, a value that kills each process after its wave would be handed out forever. */
function withPioneers(record: RolloutRecord, members: readonly Member[]): RolloutRecord {
  const { trial } = record
  if (trial === undefined) return record
  const live = new Set(liveOf(members).map(({ name }) => name))
  const admitted = isRunning(trial) ? [...admittedBy(record)].filter((name) => live.has(name)) : []
  let length = 0
  const pioneers = admitted.filter((name) => {
    length += JSON.stringify(name).length + 1
    return length <= recordLimits.pioneersLength
  })
  return { ...record, trial: { ...trial, pioneers: pioneers.length > 0 ? pioneers : undefined } }
}

/** The change is at fault only if the instance that failed lasts with the stable values, or rejects it outright. */
function check(
  { stable }: RolloutRecord,
  { repeats }: Trial,
  failure: Failure,
  members: readonly Member[],
): Stage | undefined {
  const failed = members.find(({ name }) => name === failure.instance)
  const stableFailsToo = failed?.failure?.stableFailsToo
  const isInconclusive =
    failed === undefined ||
    (stableFailsToo ?? failed.hasLeft) ||
    liveOf(members).some((each) => each.health === 'down' && runs(each, stable))
  if (isInconclusive) {
    return repeats < maxRepeats
      ? { name: 'paused', failure }
      : { name: 'halted', cause: 'inconclusive', failure }
  }
  return stableFailsToo === false ? { name: 'halted', cause: 'failed', failure } : undefined
}

/** Makes the stored values the stable version or that of the trial, unless they must wait for a trial. */
function follow(
  record: RolloutRecord,
  stored: StoredValues,
  { members, nextId }: Facts,
): RolloutRecord {
  const { stable, trial } = record
  const { state, sameAs, alike } = stored
  const newest = trial?.version.state ?? stable.state
  // Another coordinator may have seen a change that this one has yet to receive.
  if (isSameState(state, newest) || state.revision < newest.revision) return record
  // Values that were written again stay readable after a compaction only under their new state.
  if (trial && sameAs.includes(trial.version.id)) {
    return { ...record, trial: { ...trial, version: { ...trial.version, state } } }
  }
  if (sameAs.includes(stable.id)) {
    const undone = trial ? { ...record, trial: undefined, invited: [], wave: [] } : record
    return { ...undone, stable: { ...stable, state } }
  }
  const version = { id: nextId, state }
  if (trial === undefined || isUnreadable(trial, members)) return begin(record, version, nextId)
  // Leased keys come and go automatically, so a change to them is neither a fix nor an undo.
  if (alike.includes(trial.version.id)) {
    const { name } = trial.stage
    if (name === 'halted' && alike.includes(stable.id)) return begin(record, version, nextId)
    const hasStopped = name === 'halted' || name === 'paused'
    return hasStopped ? { ...record, trial: { ...trial, version } } : record
  }
  if (!isUnderWay(record, members)) return begin(record, version, nextId)
  // Keys that keep coming and going look like undos, and must not replace every trial.
  const isUndo = stored.undoesPart && !trial.followsUndo
  return isUndo ? begin(record, version, nextId, { followsUndo: true }) : record
}

/** Whether a compaction keeps the trial from finishing. An instance that joined later can skip it. */
function isUnreadable(trial: Trial, members: readonly Member[]): boolean {
  const live = liveOf(members)
  const refusing = live.filter(({ refuses }) => refuses === trial.version.id)
  if (!isRunning(trial)) return false
  return refusing.some((each) => isVeteran(each, trial) || refusing.length === live.length)
}

/** Whether the trial has reached an instance, and none is down with its values. */
function isUnderWay(record: RolloutRecord, members: readonly Member[]): boolean {
  const { trial, invited, wave } = record
  const ahead = liveOf(members).filter((each) => isAhead(each, record))
  if (!isRunning(trial) || ahead.some(({ health }) => health === 'down')) return false
  return trial?.stage.name === 'spreading' || ahead.length + invited.length + wave.length > 0
}

/** Repeats a trial that is paused, begins the last bake, or ends a trial that has succeeded. */
function conclude(record: RolloutRecord, facts: Facts, wasBaking: boolean): RolloutRecord {
  const { members, nextId, isQuiet } = facts
  const { trial } = record
  if (trial === undefined) return record
  const live = liveOf(members)
  // An instance that exits at each start is absent in between, so the others' health is not enough.
  const isRepaired = live.every(isServing) && (hasRecovered(trial, members) || isQuiet)
  if (trial.stage.name === 'paused' && isRepaired) {
    return begin(record, trial.version, nextId, { repeats: trial.repeats + 1 })
  }
  if (!isRunning(trial)) return record
  if (hasSucceeded(record, trial, members, wasBaking)) return promoted(record, trial.version)
  const hasSpread =
    trial.stage.name === 'spreading' &&
    live.every((each) => !isVeteran(each, trial) || (isServing(each) && runs(each, trial.version)))
  return hasSpread ? { ...record, trial: { ...trial, lastBake: trial.lastBake ?? nextId } } : record
}

/** @param wasBaking says that the trial has not spread before this step */
function hasSucceeded(
  record: RolloutRecord,
  { id, version, stage, lost, lastBake }: Trial,
  members: readonly Member[],
  wasBaking: boolean,
): boolean {
  const live = liveOf(members)
  // A program that does not notice the change has nothing to prove.
  const isDone = (each: Member): boolean =>
    isHealthy(each) && runs(each, version) && (each.health === 'proven' || !isAhead(each, record))
  if (stage.name === 'baking') return live.length > 0 && live.every(isDone)
  if (wasBaking) {
    // An instance that has just left may have held a lock, so its successor needs the last bake.
    const hasShrunk = members.some((each) => each.hasLeft && !runs(each, version))
    const isJobDone = members.some(({ outlasted }) => outlasted === id)
    return live.every(isDone) && (isJobDone || !hasShrunk)
  }
  if (lost === 0 && members.length > 0 && members.every(isDone)) return true
  // Instances have come or gone, so the reports alone do not show that the bake time has passed.
  if (lastBake === undefined || !members.some(({ outlasted }) => outlasted === lastBake)) {
    return false
  }
  const isAwaited = (each: Member): boolean =>
    each.joinedAt < lastBake && each.refuses !== version.id
  const isFailing = (each: Member): boolean =>
    isAhead(each, record) && (each.health === 'down' || each.isFaltering === true)
  return live.every((each) => (isAwaited(each) ? isDone(each) : !isFailing(each)))
}
