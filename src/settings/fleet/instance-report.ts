// The JSON that an instance of a service keeps in a leased key, to say which settings it runs with.
// It holds no value of a setting, nor a hash of one. Also runs in the browser.

import { parseJson } from '../../base/encoding/parse-json.js'
import { abridge } from '../../base/encoding/quoting.js'
import { currentFormat, newerFormatProblem } from '../../base/formats.js'
import { type Fields, isCount, isObject } from './json-fields.js'
import { encodeMember, type MemberStatus, parseMember } from './member-status.js'

/** `length` counts UTF-16 code units. A longer host name or reason is shortened. */
const reportLimits = { length: 32_768, prefixes: 100, hostBytes: 255, reasonBytes: 1024 }

/**
 * Identifies the contents of one prefix without its history: a put raises `modRevision`, and a
 * deletion without a put lowers `keys`.
 */
export interface PrefixMark {
  /** The number of keys, including leased keys, folder markers and those of nested prefixes. */
  readonly keys: number
  /** The highest among those keys, or 0. */
  readonly modRevision: number
}

/** The keys of an instance's prefixes, as it read them from the cluster. */
export interface SettingsState {
  readonly revision: number
  /** One per prefix. */
  readonly marks: readonly PrefixMark[]
}

/**
 * The newest state that an instance has read and does not use. It must follow every later write,
 * even one of the same value, because readers disregard the rejection of a state that has passed.
 */
export interface Rejection extends SettingsState {
  /** The stored key, including any namespace. Absent if no single key is at fault. */
  readonly key?: string | undefined
  readonly reason: string
  /** The revision of the change at fault. For a deletion during an outage, it may be a later one. */
  readonly cause?: number | undefined
}

export interface InstanceReport {
  readonly host: string
  readonly pid: number
  /** Stored prefixes, including any namespace and the trailing separator. */
  readonly prefixes: readonly string[]
  /** Each prefix stands for just that key. */
  readonly exact?: boolean | undefined
  /** Absent until the instance uses a state from the cluster, as opposed to its cache. */
  readonly running?: SettingsState | undefined
  readonly rejected?: Rejection | undefined
  /** The instance has stopped, and this is its last report. */
  readonly exited?: boolean | undefined
  /** Present if the instance takes part in rollouts. */
  readonly member?: MemberStatus | undefined
}

export type ParsedReport = { readonly report: InstanceReport } | { readonly problem: string }

/** Whether the instance has stopped without a sign of failure. */
export function hasLeftCleanly({ exited, rejected, member }: InstanceReport): boolean {
  return exited === true && rejected === undefined && member?.health !== 'down'
}

export function isSameMark(a: PrefixMark, b: PrefixMark | undefined): boolean {
  return a.keys === b?.keys && a.modRevision === b.modRevision
}

/** Whether they are the same keys, which may have been read at different revisions. */
export function isSameState(a: SettingsState, b: SettingsState | undefined): boolean {
  return a.marks.every((mark, at) => isSameMark(mark, b?.marks[at]))
}

/** Keeps the known fields, in a fixed order. */
export function normalizedState({ revision, marks }: SettingsState): SettingsState {
  return { revision, marks: marks.map(({ keys, modRevision }) => ({ keys, modRevision })) }
}

export function markOf(entries: Iterable<{ readonly modRevision: number }>): PrefixMark {
  let keys = 0
  let modRevision = 0
  for (const entry of entries) {
    keys++
    modRevision = Math.max(modRevision, entry.modRevision)
  }
  return { keys, modRevision }
}

/** `layers` holds all the keys of each prefix at `revision`. */
export function stateOf(snapshot: {
  readonly revision: number
  readonly layers: readonly Iterable<{ readonly modRevision: number }>[]
}): SettingsState {
  return { revision: snapshot.revision, marks: snapshot.layers.map(markOf) }
}

/**
 * Equal reports have equal text. A rejected key that does not fit is left out.
 * @throws RangeError if the prefixes exceed {@link reportLimits}
 */
export function encodeReport(report: InstanceReport): string {
  const { prefixes, rejected } = report
  const member = report.member && encodeMember(report.member)
  const format = currentFormat('instanceReport')
  const text = JSON.stringify({ format, ...normalized(report), member })
  if (text.length <= reportLimits.length && prefixes.length <= reportLimits.prefixes) return text
  if (rejected?.key !== undefined) {
    return encodeReport({ ...report, rejected: { ...rejected, key: undefined } })
  }
  throw new RangeError(
    `a report is limited to ${reportLimits.prefixes} prefixes and ${reportLimits.length} characters`,
  )
}

/** Ignores unknown fields. The strings of the result are untrusted, but a `problem` quotes none. */
export function parseReport(text: string): ParsedReport {
  const json = text.length <= reportLimits.length ? parseJson(text) : undefined
  if (!isObject(json) || !isCount(json.format)) return { problem: 'not an instance report' }
  if (json.format > currentFormat('instanceReport')) {
    return { problem: newerFormatProblem('the key', 'instanceReport', json.format) }
  }
  if (!isReport(json)) return { problem: 'damaged instance report' }
  return { report: { ...normalized(json), member: parseMember(json.member) } }
}

/** Keeps the known fields within their limits, and in a fixed order, by which a server recognizes a report. */
function normalized(report: InstanceReport): InstanceReport {
  const { host, pid, prefixes, exact, running, rejected, exited } = report
  return {
    host: abridge(host, reportLimits.hostBytes),
    pid,
    prefixes,
    exact: exact || undefined,
    running: running && normalizedState(running),
    rejected: rejected && {
      ...normalizedState(rejected),
      key: rejected.key,
      reason: abridge(rejected.reason, reportLimits.reasonBytes),
      cause: rejected.cause,
    },
    exited: exited || undefined,
  }
}

function isReport(json: Fields): json is Fields & InstanceReport {
  const { host, pid, prefixes, exact, running, rejected, exited } = json
  return (
    typeof host === 'string' &&
    isCount(pid) &&
    Array.isArray(prefixes) &&
    prefixes.length > 0 &&
    prefixes.length <= reportLimits.prefixes &&
    prefixes.every((each) => typeof each === 'string' && (each !== '' || !exact)) &&
    (exact === undefined || typeof exact === 'boolean') &&
    (exited === undefined || typeof exited === 'boolean') &&
    (running === undefined || isState(running, prefixes.length)) &&
    (rejected === undefined || isRejection(rejected, prefixes.length))
  )
}

function isRejection(json: unknown, prefixCount: number): boolean {
  return (
    isState(json, prefixCount) &&
    typeof json.reason === 'string' &&
    (json.cause === undefined || isCount(json.cause)) &&
    (json.key === undefined || typeof json.key === 'string')
  )
}

export function isState(json: unknown, prefixCount: number): json is Fields & SettingsState {
  return (
    isObject(json) &&
    isCount(json.revision) &&
    Array.isArray(json.marks) &&
    json.marks.length === prefixCount &&
    json.marks.every((mark) => isObject(mark) && isCount(mark.keys) && isCount(mark.modRevision))
  )
}
