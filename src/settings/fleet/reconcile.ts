// Every decision of a coordinator, as pure functions without a clock. ../rollout/README.md explains the rules.

import { admit } from './admission.js'
import { hasRecovered, isAhead, isSwitching, liveOf, type Member, runs } from './fleet-members.js'
import { isSameState, type SettingsState } from './instance-report.js'
import { isServing } from './member-status.js'
import {
  type Failure,
  isRunning,
  maxRepeats,
  type RolloutRecord,
  type Stage,
  type Trial,
  type Version,
} from './rollout-record.js'

const maxLost = 2
/** A late failure hits the first instances first, so the record need not name the whole fleet. */
const maxPioneers = 16

export interface StoredValues {
  readonly state: SettingsState
  /** The IDs of the record's versions that have the same keys and values. */
  readonly sameAs: readonly number[]
  /** The IDs of those that differ at most in leased keys. */
  readonly alike: readonly number[]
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
  return withPioneers(admit(conclude(followed, facts), members, nextId), members)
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

function begin(record: RolloutRecord, version: Version, id: number, repeats = 0): RolloutRecord {
  const trial: Trial = { id, version, stage: { name: 'baking' }, lost: 0, repeats }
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
      const reason = 'two instances were killed, crashed or lost their connection while trying it'
      stage = { name: 'halted', cause: 'lost', failure: { reason } }
    } else if (members.some((each) => each.health === 'proven' && isAhead(each, record))) {
      stage = { name: 'spreading' }
    }
  }
  if (stage.name === 'checking') stage = check(record, trial, stage.failure, members) ?? stage
  const pioneers = trial.pioneers?.filter((name) => names.has(name))
  return { ...record, wave, trial: { ...trial, stage, pioneers, lost } }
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
  const pioneers = admitted.length > 0 ? admitted.slice(0, maxPioneers) : undefined
  return { ...record, trial: { ...trial, pioneers } }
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

/** Makes the stored values the subject of the record: its stable version, or that of its trial. */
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
  // Leased keys can change faster than a trial ends, so they neither restart one nor lift a halt.
  if (trial && alike.includes(trial.version.id)) {
    const { name } = trial.stage
    if (name === 'paused' || (name === 'halted' && !alike.includes(stable.id))) {
      return { ...record, trial: { ...trial, version } }
    }
    const isCompacted = liveOf(members).some(({ refuses }) => refuses === trial.version.id)
    if (name !== 'halted' && !isCompacted) return record
  }
  return begin(record, version, nextId)
}

/** Ends a trial that has succeeded, or repeats one that is paused. */
function conclude(record: RolloutRecord, { members, nextId, isQuiet }: Facts): RolloutRecord {
  const { trial } = record
  const live = liveOf(members)
  if (trial === undefined || !live.every(isServing)) return record
  // An instance that exits at each start is absent in between, so the others' health is not enough.
  if (trial.stage.name === 'paused' && (hasRecovered(trial, members) || isQuiet)) {
    return begin(record, trial.version, nextId, trial.repeats + 1)
  }
  if (!isRunning(trial) || !live.every((each) => runs(each, trial.version))) return record
  // A change that no program would notice has nothing to prove.
  const affectsNobody = live.length > 0 && !live.some((each) => isAhead(each, record))
  const hasSucceeded = trial.stage.name === 'spreading' || affectsNobody
  return hasSucceeded ? { ...promoted(record, trial.version), wave: [] } : record
}
