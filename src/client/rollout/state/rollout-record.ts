// The JSON in which a fleet remembers its rollout. A fleet is the instances that have the same report
// prefix and the same list of prefixes. It holds no value of a setting, nor a hash of one.
// Also runs in the browser.

import { parseJson } from '../../../base/encoding/parse-json.js'
import { abridge } from '../../../base/encoding/quoting.js'
import { currentFormat, newerFormatProblem } from '../../../base/formats.js'
import { isCount, isObject, isState, type SettingsState } from './instance-report.js'

/** `length` counts UTF-16 code units. A longer host name or reason is shortened. */
export const recordLimits = {
  length: 131_072,
  worked: 4,
  attempts: 4,
  idLength: 64,
  hostBytes: 255,
  reasonBytes: 1024,
}

/** Begins the ID of an attempt whose program has been ready, see {@link readyId}. Its key holds no turn. */
export const readyPrefix = 'ready-'

/** A run of the program with the candidate that has no outcome yet. */
export interface Attempt {
  /** The name of its leased key. Without that key, the attempt is unfinished. */
  readonly id: string
  readonly host: string
  readonly pid: number
  /** `turn` has stopped a running program, and `start` has not. `stopped` is known to be unfinished. */
  readonly phase: 'turn' | 'start' | 'stopped'
}

/** The rejection of a candidate. */
export interface Verdict {
  /** The program `failed` before it was ready, `crashed` afterward, or two attempts are `unfinished` before that. */
  readonly kind: 'failed' | 'crashed' | 'unfinished'
  readonly reason: string
  /** The instance that failed, if known. */
  readonly host?: string | undefined
  readonly pid?: number | undefined
}

/** The newest change that an instance has tried. A rewrite of the same values keeps its `state`. */
export interface Candidate {
  readonly state: SettingsState
  /** Those since the last success, oldest first. */
  readonly attempts: readonly Attempt[]
  /** How long the first program took to become ready with it. */
  readonly readyMs?: number | undefined
  readonly verdict?: Verdict | undefined
  /** The revision at which a verdict was last lifted. A failure reported up to then no longer counts. */
  readonly liftedAt?: number | undefined
  /** A host on which the last good values have failed too. Its next start tries the candidate first. */
  readonly stranded?: string | undefined
}

/**
 * A copy from another cluster can name revisions of another history. So a client that reads the keys at
 * a state's revision must compare their marks with the state's.
 */
export interface RolloutRecord {
  readonly prefixes: readonly string[]
  /** The newest state that an instance has run with for a minute, or finished a job with. */
  readonly good?: SettingsState | undefined
  /** The later states that an instance was ready with and that have not failed, newest first. */
  readonly worked: readonly SettingsState[]
  /** Read it through {@link firstFailureOf}. */
  readonly failure?: SettingsState | undefined
  /** Whether `failure` came after readiness. It outlasts the verdict, which a new candidate replaces. */
  readonly isFailureLate?: boolean | undefined
  readonly candidate?: Candidate | undefined
}

/** A stored record may list the attempts that were ready separately. */
interface StoredJson extends RolloutRecord {
  readonly candidate?: Candidate & { readonly readyAttempts?: readonly Attempt[] }
}

export type ParsedRecord =
  | { readonly record: RolloutRecord }
  | { readonly problem: string; readonly isNewer?: boolean }

/** The ID names the state, because the attempts beside a rejected candidate are about its fallbacks. */
export function readyId({ revision }: SettingsState, unique: string): string {
  return `${readyPrefix}${revision}-${unique}`
}

export function readyAttemptsAt(state: SettingsState, attempts: readonly Attempt[]): Attempt[] {
  return attempts.filter(({ id }) => id.startsWith(readyId(state, '')))
}

export function wasReady({ id }: Attempt): boolean {
  return id.startsWith(readyPrefix)
}

/** The newest state that some instance ran well with. */
export function ranWellOf({ worked, good }: RolloutRecord): SettingsState | undefined {
  return worked[0] ?? good
}

/** The first state that failed after {@link ranWellOf}. */
export function firstFailureOf(record: RolloutRecord): SettingsState | undefined {
  const { failure, candidate } = record
  const ranWellAt = ranWellOf(record)?.revision ?? 0
  // If the first failure has run well after all, a later rejection takes its place.
  const failures = [failure, candidate?.verdict && candidate.state]
  return failures.find((state) => state && state.revision > ranWellAt)
}

/** Whether {@link firstFailureOf} came after the program was ready. */
export function isFirstFailureLate(record: RolloutRecord): boolean {
  const first = firstFailureOf(record)
  if (first === undefined) return false
  if (first === record.failure) return record.isFailureLate === true
  return record.candidate?.verdict?.kind === 'crashed'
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
  if (isObject(json) && isCount(json.format) && json.format > currentFormat('rolloutRecord')) {
    return { problem: newerFormatProblem('the key', 'rolloutRecord', json.format), isNewer: true }
  }
  if (!isRecord(json)) return { problem: 'damaged rollout record' }
  const { good, worked, failure } = json
  const candidate = json.candidate && {
    ...json.candidate,
    attempts: [...json.candidate.attempts, ...(json.candidate.readyAttempts ?? [])],
  }
  const revisions = [good, ...worked, failure, candidate?.state].map((each) => each?.revision)
  return [...revisions, candidate?.liftedAt].some((revision = 0) => revision >= writtenAt)
    ? { problem: 'a rollout record from another cluster' }
    : { record: normalized({ ...json, candidate }) }
}

/** Keeps the known fields, in a fixed order and within their limits. */
function normalized(record: RolloutRecord): RolloutRecord {
  const { prefixes, good, worked, failure, isFailureLate, candidate } = record
  const state = ({ revision, marks }: SettingsState): SettingsState => ({
    revision,
    marks: marks.map(({ keys, modRevision }) => ({ keys, modRevision })),
  })
  const verdict = candidate?.verdict
  return {
    prefixes,
    good: good && state(good),
    worked: worked.map(state),
    failure: failure && state(failure),
    isFailureLate: isFailureLate === true || undefined,
    candidate: candidate && {
      state: state(candidate.state),
      attempts: candidate.attempts.slice(-recordLimits.attempts).map(({ id, host, pid, phase }) => {
        return { id, host: abridge(host, recordLimits.hostBytes), pid, phase }
      }),
      readyMs: candidate.readyMs,
      verdict: verdict && {
        kind: verdict.kind,
        reason: abridge(verdict.reason, recordLimits.reasonBytes),
        host: verdict.host && abridge(verdict.host, recordLimits.hostBytes),
        pid: verdict.pid,
      },
      liftedAt: candidate.liftedAt,
      stranded: candidate.stranded && abridge(candidate.stranded, recordLimits.hostBytes),
    },
  }
}

function isRecord(json: unknown): json is StoredJson {
  if (!isObject(json) || json.format !== currentFormat('rolloutRecord')) return false
  const { prefixes, good, worked, failure, candidate } = json
  if (!Array.isArray(prefixes) || !prefixes.every((each) => typeof each === 'string')) return false
  const fits = (state: unknown): boolean => isState(state, prefixes.length)
  return (
    Array.isArray(worked) &&
    worked.length <= recordLimits.worked &&
    worked.every(fits) &&
    [good, failure].every((state) => state === undefined || fits(state)) &&
    (candidate === undefined ||
      (isObject(candidate) &&
        fits(candidate.state) &&
        [candidate.attempts, candidate.readyAttempts ?? []].every(
          (list) => Array.isArray(list) && list.every(isAttempt),
        ) &&
        [candidate.readyMs, candidate.liftedAt].every(isOptionalCount) &&
        isOptionalText(candidate.stranded) &&
        (candidate.verdict === undefined || isVerdict(candidate.verdict))))
  )
}

function isAttempt(json: unknown): boolean {
  return (
    isObject(json) &&
    typeof json.id === 'string' &&
    json.id.length <= recordLimits.idLength &&
    typeof json.host === 'string' &&
    isCount(json.pid) &&
    ['turn', 'start', 'stopped'].some((phase) => phase === json.phase)
  )
}

function isVerdict(json: unknown): boolean {
  return (
    isObject(json) &&
    ['failed', 'crashed', 'unfinished'].some((kind) => kind === json.kind) &&
    typeof json.reason === 'string' &&
    isOptionalText(json.host) &&
    isOptionalCount(json.pid)
  )
}

function isOptionalCount(json: unknown): boolean {
  return json === undefined || isCount(json)
}

function isOptionalText(json: unknown): boolean {
  return json === undefined || typeof json === 'string'
}
