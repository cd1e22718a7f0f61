// The JSON in which a fleet keeps its rollout. A fleet is the rolling instances that have the same
// report prefix and the same list of prefixes. It holds no value of a setting, nor a hash of one.
// Also runs in the browser.

import { parseJson } from '../../base/encoding/parse-json.js'
import { abridge } from '../../base/encoding/quoting.js'
import { currentFormat, newerFormatProblem } from '../../base/formats.js'
import { isState, normalizedState, type SettingsState } from './instance-report.js'
import { type Fields, isCount, isListOf, isObject, isText } from './json-fields.js'
import { maxReasonBytes } from './member-status.js'

/** Lengths count UTF-16 code units. `wave` includes the invitations. `name` is that of a report, as JSON. */
export const recordLimits = { length: 131_072, wave: 250, name: 250, pioneersLength: 32_768 }

/** How often an inconclusive trial begins again. */
export const maxRepeats = 3

/**
 * One set of values. It keeps its ID when the same values are written again. A record from another
 * cluster can name revisions of another history, so whoever reads the keys must compare their marks.
 */
export interface Version {
  readonly id: number
  readonly state: SettingsState
}

export interface Failure {
  /** Quotes no value. */
  readonly reason: string
  /** The name of the report of the instance that failed, if known. */
  readonly instance?: string | undefined
}

const haltCauses = ['failed', 'lost', 'inconclusive'] as const

/**
 * - `failed`: an instance failed with the change, and then lasted without it.
 * - `lost`: two admitted instances vanished.
 * - `inconclusive`: the stable values failed too, in each repetition of the trial.
 */
export type HaltCause = (typeof haltCauses)[number]

export type Stage =
  /** One instance runs the change. Only those that fail without it follow. */
  | { readonly name: 'baking' }
  /** The first instance is proven. The others follow in waves, and then all bake together. */
  | { readonly name: 'spreading' }
  /** An instance has failed, and is returning to the stable values. */
  | { readonly name: 'checking'; readonly failure: Failure }
  /** The stable values have failed too. The trial begins again once the fleet is healthy. */
  | { readonly name: 'paused'; readonly failure: Failure }
  /** Only a retry, a promotion or another change ends this. */
  | { readonly name: 'halted'; readonly failure: Failure; readonly cause: HaltCause }

export interface Trial {
  readonly id: number
  readonly version: Version
  readonly stage: Stage
  /** The admitted instances in order, as far as their names fit. They count as lost even after their wave. */
  readonly pioneers?: readonly string[] | undefined
  /** How many admitted instances have vanished. */
  readonly lost: number
  /** How many inconclusive trials of this version came directly before. */
  readonly repeats: number
  /** The revision since which the whole fleet bakes. Instances that join later are not awaited. */
  readonly lastBake?: number | undefined
  /** It has replaced a healthy trial that was partly undone, so no such undo replaces it in turn. */
  readonly followsUndo?: boolean | undefined
}

/** Asks an instance whether it is alive, because the report of one that was killed stays for a while. */
export interface Invitation {
  readonly id: number
  readonly instance: string
}

export interface RolloutRecord {
  readonly prefixes: readonly string[]
  /** What every process starts with. */
  readonly stable: Version
  readonly trial?: Trial | undefined
  readonly invited: readonly Invitation[]
  /** The instances that are admitted to the {@link targetOf}, by the names of their reports. */
  readonly wave: readonly string[]
}

/** A record in format 1 can lack a stable version, and then counts as absent. */
export type ParsedRecord =
  | { readonly record: RolloutRecord | undefined }
  | { readonly problem: string; readonly isNewer?: boolean }

/** Whether the trial is admitting instances. */
export function isRunning(trial: Trial | undefined): boolean {
  return trial?.stage.name === 'baking' || trial?.stage.name === 'spreading'
}

/** The version to which an admitted instance switches. */
export function targetOf({ stable, trial }: RolloutRecord): Version {
  return trial && isRunning(trial) ? trial.version : stable
}

/** Equal records have equal text. */
export function encodeRecord(record: RolloutRecord): string {
  return JSON.stringify({ format: currentFormat('rolloutRecord'), ...normalized(record) })
}

/**
 * Ignores unknown fields. The strings of the result are untrusted, but a `problem` quotes none.
 * @param writtenAt the key's modification revision
 */
export function parseRecord(text: string, writtenAt: number): ParsedRecord {
  const json = text.length <= recordLimits.length ? parseJson(text) : undefined
  const damaged = { problem: 'damaged rollout state' }
  if (!isObject(json) || !isCount(json.format) || !isListOf(json.prefixes, isText)) {
    return newerThan(json) ?? damaged
  }
  const record = json.format === 1 ? fromFormat1(json, json.prefixes.length) : json
  if (record === undefined) return { record }
  if (record.format !== currentFormat('rolloutRecord') || !isRecord(record, json.prefixes.length)) {
    return newerThan(json) ?? damaged
  }
  return [record.stable, record.trial?.version].some(
    (each) => each && each.state.revision >= writtenAt,
  )
    ? { problem: 'rollout state from another cluster' }
    : { record: normalized(record) }
}

function newerThan(json: unknown): ParsedRecord | undefined {
  const format = isObject(json) && json.format
  if (!isCount(format) || format <= currentFormat('rolloutRecord')) return undefined
  return { problem: newerFormatProblem('the key', 'rolloutRecord', format), isNewer: true }
}

/** The proven state, or else the oldest that has worked, becomes stable. A verdict halts its candidate. */
function fromFormat1(json: Fields, prefixCount: number): Fields | undefined {
  const { prefixes, good, worked, candidate } = json
  const state = good ?? (Array.isArray(worked) ? worked.at(-1) : undefined)
  if (state === undefined) return undefined
  if (!isState(state, prefixCount)) return json
  const stable = { id: state.revision, state }
  const record = { format: 2, prefixes, stable, invited: [], wave: [] }
  const { state: tried, verdict }: Fields = isObject(candidate) ? candidate : {}
  if (!isObject(verdict) || !isState(tried, prefixCount) || tried.revision <= stable.id)
    return record
  // Format 1 does not say whether the stable values were tried, so nothing may be undone on its word.
  const cause = verdict.kind === 'unfinished' ? 'lost' : 'inconclusive'
  const stage = { name: 'halted', cause, failure: { reason: verdict.reason } }
  const id = tried.revision
  return { ...record, trial: { id, version: { id, state: tried }, stage, lost: 0, repeats: 0 } }
}

/** Keeps the known fields, in a fixed order and within their limits. */
function normalized({ prefixes, stable, trial, invited, wave }: RolloutRecord): RolloutRecord {
  const version = ({ id, state }: Version): Version => ({ id, state: normalizedState(state) })
  return {
    prefixes,
    stable: version(stable),
    trial: trial && {
      id: trial.id,
      version: version(trial.version),
      stage: normalizedStage(trial.stage),
      lost: trial.lost,
      repeats: trial.repeats,
      pioneers: trial.pioneers?.length ? trial.pioneers : undefined,
      lastBake: trial.lastBake,
      followsUndo: trial.followsUndo,
    },
    invited: invited.map(({ id, instance }) => ({ id, instance })),
    wave,
  }
}

function normalizedStage(stage: Stage): Stage {
  if (stage.name === 'baking' || stage.name === 'spreading') return { name: stage.name }
  const { reason, instance } = stage.failure
  const failure = { reason: abridge(reason, maxReasonBytes), instance }
  return stage.name === 'halted'
    ? { name: stage.name, failure, cause: stage.cause }
    : { name: stage.name, failure }
}

function isRecord(json: Fields, prefixCount: number): json is Fields & RolloutRecord {
  const { stable, trial, invited, wave } = json
  const isVersion = (each: unknown): boolean =>
    isObject(each) && isCount(each.id) && isState(each.state, prefixCount)
  return (
    isVersion(stable) &&
    isListOf(invited, isInvitation) &&
    isListOf(wave, isText) &&
    (trial === undefined ||
      (isObject(trial) &&
        [trial.id, trial.lost, trial.repeats].every(isCount) &&
        (trial.pioneers === undefined || isListOf(trial.pioneers, isText)) &&
        (trial.lastBake === undefined || isCount(trial.lastBake)) &&
        typeof (trial.followsUndo ?? false) === 'boolean' &&
        isVersion(trial.version) &&
        isStage(trial.stage)))
  )
}

function isInvitation(json: unknown): json is Invitation {
  return isObject(json) && isCount(json.id) && isText(json.instance)
}

function isStage(json: unknown): boolean {
  if (!isObject(json)) return false
  const { name, failure, cause } = json
  if (name === 'baking' || name === 'spreading') return true
  const isKnown =
    name === 'halted'
      ? haltCauses.some((each) => each === cause)
      : name === 'checking' || name === 'paused'
  return (
    isKnown &&
    isObject(failure) &&
    isText(failure.reason) &&
    (failure.instance === undefined || isText(failure.instance))
  )
}
