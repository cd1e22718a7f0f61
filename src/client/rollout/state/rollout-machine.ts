// Every change of a rollout record, and every decision that follows from one. It does no I/O.
// README.md has the rules. Also runs in the browser.

import type { SettingsState } from './instance-report.js'
import { isSameMark } from './instance-state.js'
import {
  type Attempt,
  type Candidate,
  firstFailureOf,
  isFirstFailureLate,
  type RolloutRecord,
  ranWellOf,
  readyAttemptsAt,
  readyId,
  recordLimits,
  type Verdict,
  wasReady,
} from './rollout-record.js'

/** This many unfinished attempts in a row reject a change. */
const maxUnfinished = 2
/** By how much a start may be slower than an earlier one before it looks stuck. */
export const startSlackMs = 1000

/** What an instance has found out about a state. A *retrial* began although it was rejected. */
export type RolloutEvent =
  /** `running` is what the instance had until then. */
  | {
      readonly type: 'began'
      readonly attempt: Attempt
      readonly running?: SettingsState | undefined
    }
  /** The program was not started after all. */
  | { readonly type: 'withdrawn'; readonly id: string }
  | { readonly type: 'stopped'; readonly attempt: Attempt; readonly afterMs: number }
  /** A program that had been ready was unhealthy, and has been stopped without a verdict. */
  | { readonly type: 'lapsed'; readonly attempt: Attempt }
  | {
      readonly type: 'ready'
      readonly afterMs: number
      readonly isRetrial: boolean
      /** It has been ready before, and may have crashed since. */
      readonly isFallback?: boolean
    }
  /** The program is ready, and has run for a minute or finished its job. */
  | { readonly type: 'settled' }
  /** The last good values have failed on this host. Without one, that host has had its retrial. */
  | { readonly type: 'stranded'; readonly host: string | undefined }
  /** A *belated* failure is that of an earlier process, and may be of any age. */
  | { readonly type: 'failed'; readonly verdict: Verdict; readonly isBelated?: boolean }

/** What the leased keys beside the record say. */
export interface Traffic {
  /** The instances that wait for a turn, including the holder of the lock. */
  readonly queued: number
  /** The instances that are restarting, or unhealthy with a change. */
  readonly turns: number
  /** How many may restart at once, if the first instance has said so. */
  readonly width: number | undefined
  /** The reports under the prefix, which are at least those of the fleet. */
  readonly reports: number
}

export function isSameState(a: SettingsState, b: SettingsState | undefined): boolean {
  return a.marks.every((mark, at) => isSameMark(mark, b?.marks[at]))
}

/** The rejection of this state, if it is the candidate. */
export function verdictOn(record: RolloutRecord, state: SettingsState): Verdict | undefined {
  return candidateAt(record, state)?.verdict
}

/** What the holder of the lock does about a change that it needs. */
export function decideTurn(
  record: RolloutRecord,
  state: SettingsState,
  { turns, width, reports }: Traffic,
): 'rejected' | 'outdated' | 'wait' | 'alone' | 'follow' {
  if (verdictOn(record, state)) return 'rejected'
  if (isOutdated(record, state)) return 'outdated'
  if (width === undefined) return turns > 0 ? 'wait' : 'alone'
  // The fleet may have shrunk since the width was set.
  return turns >= Math.min(width, widthFor(reports)) ? 'wait' : 'follow'
}

/** Whether a program has become ready with this state, and nothing speaks against it. */
export function mayFollow(record: RolloutRecord, state: SettingsState): boolean {
  const candidate = candidateAt(record, state)
  return candidate?.readyMs !== undefined && candidate.verdict === undefined
}

/** The record's version of this state, if instances are starting with it and it has yet to last a minute. */
export function stateOnTrial(
  record: RolloutRecord,
  state: SettingsState,
): SettingsState | undefined {
  const { candidate, worked, good } = record
  if (isSameState(state, good)) return undefined
  if (candidate?.verdict) return worked.find((each) => isSameState(each, state))
  return mayFollow(record, state) ? candidate?.state : undefined
}

/** Whether an instance that has become ready with this {@link stateOnTrial} should keep an attempt open. */
export function needsAttempt({ candidate }: RolloutRecord, state: SettingsState): boolean {
  return readyAttemptsAt(state, candidate?.attempts ?? []).length < maxUnfinished
}

/** The attempts whose program has been ready with this state, and that have no outcome yet. */
export function openAttempts(record: RolloutRecord, state: SettingsState): Attempt[] {
  const attempts = candidateAt(record, state)?.attempts ?? []
  return attempts.filter((each) => wasReady(each) && each.phase !== 'stopped')
}

/** The control group: instances that run earlier values, and say how their probes fare. */
export interface Witnesses {
  readonly up: number
  /** Those whose probes fail with the last good values. */
  readonly down: number
  /** Whether an unhealthy instance is trying the last good values, to see if they fail too. */
  readonly isRetreating: boolean
}

/**
 * Why a program's probes fail. With `pending`, a retreat is about to tell. With `unknown`, only one
 * can, and `doubtful` adds that a program has been ready with the state.
 */
export type Cause = 'rejected' | 'change' | 'outage' | 'pending' | 'unknown' | 'doubtful'

export function causeOfLapse(
  record: RolloutRecord,
  state: SettingsState,
  { up, down, isRetreating }: Witnesses,
): Cause {
  const candidate = candidateAt(record, state)
  if (candidate ? candidate.verdict : isInDoubt(record, state)) return 'rejected'
  if (up > down) return 'change'
  if (down > 0) return 'outage'
  if (isRetreating) return 'pending'
  const hasWorked = candidate
    ? mayFollow(record, state)
    : record.worked.some((each) => isSameState(each, state))
  return hasWorked ? 'doubtful' : 'unknown'
}

export function widthFor(instances: number): number {
  return Math.max(1, Math.floor(instances / 4))
}

/**
 * What a starting instance that has values to fall back on does about the stored ones. `join` means
 * `defer` if a sibling serves. Otherwise it means `use`, so that a fleet that starts as a whole does
 * not start with old values.
 */
export function decideStart(
  record: RolloutRecord,
  state: SettingsState,
  host: string,
): 'rejected' | 'retrial' | 'defer' | 'join' | 'attempt' | 'use' {
  const candidate = candidateAt(record, state)
  if (candidate?.verdict) return candidate.stranded === host ? 'retrial' : 'rejected'
  if (mayFollow(record, state) || isOutdated(record, state)) return 'use'
  const attempts = candidate?.attempts ?? []
  if (attempts.every(({ phase }) => phase === 'stopped')) return 'attempt'
  return attempts.every(({ phase }) => phase === 'start') ? 'join' : 'defer'
}

/** The states to fall back on from this one, newest first. */
export function fallbackStates(record: RolloutRecord, state?: SettingsState): SettingsState[] {
  const { worked, good } = record
  if (good && isSameState(good, state)) return []
  const others = worked.filter((each) => !isSameState(each, state))
  return [...new Set([others[0], good ?? others.at(-1)])].flatMap((each) => each ?? [])
}

/**
 * A start tries the highest rank first: the newest state, and last those that may have failed.
 * @param isOldestCached a cache keeps its proven values in that place
 */
export function fallbackRank(
  record: RolloutRecord,
  state: SettingsState,
  isOldestCached: boolean,
): number {
  const { good } = record
  const failedAt = firstFailureOf(record)?.revision ?? Number.POSITIVE_INFINITY
  // The record no longer tracks the failures of unproven values from before its good ones.
  const isUntracked =
    !isOldestCached && state.revision < (good?.revision ?? 0) && !isSameState(state, good)
  return state.revision >= failedAt || isInDoubt(record, state) || isUntracked ? 0 : state.revision
}

/** Whether a state that has worked on one instance may have failed on another since. */
export function isInDoubt({ good, worked, failure }: RolloutRecord, state: SettingsState): boolean {
  if (failure === undefined || state.revision <= (good?.revision ?? 0)) return false
  return ![good, ...worked].some((each) => isSameState(state, each))
}

/** The record's own version of a state, if it names that state. */
export function recordedState(
  record: RolloutRecord,
  state: SettingsState,
): SettingsState | undefined {
  const { candidate, worked, failure } = record
  return [candidate?.state, ...worked, failure].find((each) => isSameState(state, each))
}

/**
 * Repeating an event changes nothing. A state that is newer than the candidate replaces it.
 * @param revision the cluster's revision when the record was read
 */
export function advance(
  before: RolloutRecord,
  seen: SettingsState,
  event: RolloutEvent,
  revision: number,
): RolloutRecord {
  if (event.type === 'withdrawn') {
    return withAttempts(before, (attempts) => attempts.filter(({ id }) => id !== event.id))
  }
  if (event.type === 'lapsed') {
    const state = stateOnTrial(before, seen)
    if (state === undefined) return before
    const attempt = { ...event.attempt, id: readyId(state, event.attempt.id) }
    return withAttempts(before, (attempts) => replaced(attempts, attempt))
  }
  if (event.type === 'began' && wasReady(event.attempt)) {
    return withAttempts(before, (attempts) => replaced(attempts, event.attempt))
  }
  if (event.type === 'failed' && event.isBelated && isOvertaken(before, seen, event.verdict))
    return before
  const candidate = isOutdated(before, seen)
    ? undefined
    : (candidateAt(before, seen) ?? { state: seen, attempts: [] })
  const record = candidate ? { ...before, candidate } : before
  const state = candidate?.state ?? seen
  switch (event.type) {
    case 'began': {
      const { attempt, running } = event
      if (candidate === undefined || candidate.verdict) return record
      // The record may be new, or may have been deleted.
      const worked = running && !ranWellOf(record) ? [running] : record.worked
      return withAttempts({ ...record, worked }, (attempts) => replaced(attempts, attempt))
    }
    case 'stopped':
      if (candidate === undefined || candidate.verdict) return record
      return stopped(record, candidate, event.attempt, event.afterMs)
    case 'stranded':
      if (candidate?.verdict === undefined) return before
      return { ...record, candidate: { ...candidate, stranded: event.host } }
    case 'failed':
      return failed(record, state, event.verdict)
    default:
      return succeeded(record, state, event, revision)
  }
}

/** Marks the attempts whose leased key is gone as unfinished. */
export function swept(record: RolloutRecord, turns: readonly string[]): RolloutRecord {
  // Sweeping those of a rejected start would only make every reader write.
  const isSettled = (attempt: Attempt) =>
    record.candidate?.verdict && !record.worked.some((each) => readyAttemptsAt(each, [attempt])[0])
  return withAttempts(record, (attempts) =>
    attempts.map((each) =>
      turns.includes(each.id) || isSettled(each) ? each : { ...each, phase: 'stopped' },
    ),
  )
}

/**
 * Lifts the rejection, so that one instance tries the candidate again. Returns the same record if
 * there is none. Write the result only if the key is unchanged.
 * @param revision the cluster's revision when the record was read
 */
export function retried(record: RolloutRecord, revision: number): RolloutRecord {
  const { candidate } = record
  if (candidate?.verdict === undefined) return record
  return { ...record, candidate: { state: candidate.state, attempts: [], liftedAt: revision } }
}

function candidateAt({ candidate }: RolloutRecord, state: SettingsState): Candidate | undefined {
  return isSameState(state, candidate?.state) ? candidate : undefined
}

function isOutdated({ candidate }: RolloutRecord, state: SettingsState): boolean {
  if (candidate === undefined || isSameState(state, candidate.state)) return false
  return state.revision < candidate.state.revision
}

/** Whether a state has become good, or may have been retried, since this failure. */
function isOvertaken(record: RolloutRecord, state: SettingsState, { host, pid }: Verdict): boolean {
  const { liftedAt, attempts = [] } = candidateAt(record, state) ?? {}
  if (isSameState(state, record.good) || state.revision < (record.good?.revision ?? 0)) return true
  return liftedAt !== undefined && !attempts.some((each) => each.host === host && each.pid === pid)
}

function replaced(attempts: readonly Attempt[], attempt: Attempt): Attempt[] {
  return [...attempts.filter(({ id }) => id !== attempt.id), attempt]
}

/** Two unfinished attempts fail their state: the candidate, or a fallback once that is rejected. */
function withAttempts(
  record: RolloutRecord,
  change: (attempts: readonly Attempt[]) => readonly Attempt[],
): RolloutRecord {
  const { candidate } = record
  if (candidate === undefined) return record
  const attemptsAt = (state: SettingsState, all: readonly Attempt[]) =>
    candidate.verdict ? readyAttemptsAt(state, all) : all
  const states = candidate.verdict ? record.worked : [candidate.state]
  const attempts = change(candidate.attempts)
  const next = { ...record, candidate: { ...candidate, attempts } }
  for (const state of states) {
    const unfinished = attemptsAt(state, attempts).filter(({ phase }) => phase === 'stopped')
    if (unfinished.length >= maxUnfinished) return failed(next, state, verdictFor(unfinished))
  }
  return next
}

function verdictFor(unfinished: readonly Attempt[]): Verdict {
  const { host, pid } = unfinished.at(-1) as Attempt
  const [kind, what] = unfinished.some(wasReady)
    ? (['crashed', 'ended before the program had stayed healthy for a minute'] as const)
    : (['unfinished', 'were stopped before the program was ready'] as const)
  return { kind, reason: `${maxUnfinished} attempts ${what}`, host, pid }
}

/** Once a change has worked, only a start that looked stuck counts, so that a scale-down does not. */
function stopped(
  record: RolloutRecord,
  { readyMs, attempts }: Candidate,
  attempt: Attempt,
  afterMs: number,
): RolloutRecord {
  const others = attempts.filter(({ id }) => id !== attempt.id)
  const isStuck =
    readyMs === undefined ? others.length < attempts.length : afterMs > readyMs + startSlackMs
  return withAttempts(record, () =>
    isStuck ? [...others, { ...attempt, phase: 'stopped' }] : others,
  )
}

function failed(before: RolloutRecord, state: SettingsState, verdict: Verdict): RolloutRecord {
  const record = { ...before, worked: before.worked.filter((each) => !isSameState(each, state)) }
  const first = firstFailureOf(record)
  const wasLate = isFirstFailureLate(record)
  const isLate = verdict.kind === 'crashed'
  // A program that was ready has got past whatever failed an earlier start.
  const next =
    first && first.revision <= state.revision && (wasLate || !isLate)
      ? { ...record, failure: first, isFailureLate: wasLate }
      : { ...record, failure: state, isFailureLate: isLate }
  const candidate = candidateAt(record, state)
  // A late failure replaces an early one, which mere readiness would lift.
  const isNews = !candidate?.verdict || (isLate && candidate.verdict.kind !== 'crashed')
  return candidate && isNews ? { ...next, candidate: { ...candidate, verdict } } : next
}

function succeeded(
  before: RolloutRecord,
  state: SettingsState,
  event: Extract<RolloutEvent, { type: 'ready' | 'settled' }>,
  revision: number,
): RolloutRecord {
  const verdict = verdictOn(before, state)
  const isEnough = event.type === 'settled' || verdict?.kind === 'unfinished'
  if (verdict && !isEnough && !event.isRetrial) return before
  // Readiness is no answer to a failure that came after it.
  const lifts = verdict && (isEnough || verdict.kind === 'failed')
  let record = lifts ? retried(before, revision) : before
  const candidate = candidateAt(record, state)
  const isKnown = record.worked.some((each) => isSameState(each, state))
  if (candidate === undefined) {
    const failedAt = firstFailureOf(record)?.revision ?? Number.POSITIVE_INFINITY
    const hasFailed = state.revision >= failedAt || isSameState(state, record.failure)
    const isDoubted = event.type === 'ready' && (hasFailed || event.isFallback)
    if (!isKnown && (isDoubted || isSameState(state, record.good))) return record
  } else if (event.type === 'settled') {
    record = { ...record, candidate: { ...candidate, attempts: [] } }
  } else if (candidate.verdict === undefined) {
    const readyMs = candidate.readyMs ?? Math.round(event.afterMs)
    const attempts = candidate.attempts.filter(wasReady)
    record = { ...record, candidate: { ...candidate, attempts, readyMs } }
  }
  if (state.revision <= (record.good?.revision ?? 0)) return record
  const others = record.worked.filter((each) => !isSameState(each, state))
  if (event.type === 'settled') {
    return {
      ...record,
      good: state,
      // These values have not failed on that host.
      candidate: record.candidate && { ...record.candidate, stranded: undefined },
      worked: others.filter((each) => each.revision > state.revision),
    }
  }
  if (isKnown && candidate === undefined) return record
  const worked = [state, ...others].sort((a, b) => b.revision - a.revision)
  return { ...record, worked: newestAndOldest(worked, recordLimits.worked) }
}

/** Shortens a list of fallbacks, newest first. The oldest is the least likely to share a fault. */
export function newestAndOldest<T>(list: readonly T[], limit: number): T[] {
  return list.filter((_, at) => at < limit - 1 || at === list.length - 1)
}
