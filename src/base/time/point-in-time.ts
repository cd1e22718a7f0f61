import { quote } from '../encoding/quoting.js'
import {
  type Reject,
  readDate,
  type WrittenDate,
  type WrittenDay,
  type ZoneMeanings,
} from './written-date.js'

/** A point in a store's history. A time stands for the last revision at or before it. */
export type PointInTime = { revision: number } | { timeMs: number }

export interface WrittenPoint {
  readonly point: PointInTime
  /** If the text names a whole day, minute or second: its last millisecond. `point` is its first. */
  readonly lastMs?: number | undefined
}

export interface TimeZone {
  /** How far local time is ahead of UTC at an instant, in milliseconds. */
  offsetAt(timeMs: number): number
  /** The English name at an instant, such as "Pacific Standard Time". */
  nameAt(timeMs: number): string
}

/** The latest time that a Date can hold. */
export const maxDateMs = 8.64e15

const minuteMs = 60_000
const dayMs = 24 * 60 * minuteMs
const unitMs = new Map(
  (
    [
      ['w wk wks week weeks', 7 * dayMs],
      ['d day days', dayMs],
      ['h hr hrs hour hours', 60 * minuteMs],
      ['m min mins minute minutes', minuteMs],
      ['s sec secs second seconds', 1000],
      ['ms msec millisecond milliseconds', 1],
    ] as const
  ).flatMap(([names, ms]) => names.split(' ').map((name) => [name, ms] as const)),
)
const maxLength = 128
const lastDateMs = Date.UTC(10_000, 0)
const revisionForm = /^(?:revision |rev\.? ?|r|#)?(\d+|[1-9]\d{0,2}(?:,\d{3})+)$/i
/** With an `@` as `date` takes it, or with an offset as git prints it. */
const unixTime = /^(?:@(\d+(?:\.\d+)?)|(\d{9,10}) [+-]\d{4})$/
const durationPart = /(\d+(?:\.\d+)?)[ .]?([a-z]+)(?:, |[ .]|(?=\d)|$)/giy
const forms =
  'use a duration ago (15m, 2 hours ago), a local time (2026-03-01 14:30, yesterday 9:00), ' +
  'RFC 3339 (2026-03-01T14:30:00Z) or a revision'

const systemZone: TimeZone = {
  offsetAt: (timeMs) => -new Date(timeMs).getTimezoneOffset() * minuteMs,
  nameAt: (timeMs) =>
    new Intl.DateTimeFormat('en-US', { timeZoneName: 'long' })
      .formatToParts(timeMs)
      .find(({ type }) => type === 'timeZoneName')?.value ?? '',
}

/**
 * Parses a revision, a duration before `nowMs`, or a date and time, by default in `zone`. Throws a
 * RangeError for anything that does not name exactly one point.
 */
export function parsePointInTime(input: string, nowMs: number, zone = systemZone): PointInTime {
  return parseWrittenPoint(input, nowMs, zone).point
}

/** Like {@link parsePointInTime}, and tells how precise the text is. */
export function parseWrittenPoint(input: string, nowMs: number, zone = systemZone): WrittenPoint {
  const reject: Reject = (problem = forms) => {
    throw new RangeError(`invalid time ${quote(input)}: ${problem}`)
  }
  if (input.trim().length > maxLength) return reject()
  const text = input.trim().replace(/\s+/g, ' ')
  const digits = revisionForm.exec(text)?.[1]
  if (digits !== undefined) {
    const revision = Number(digits.replaceAll(',', ''))
    if (revision === 0) return reject('revisions start at 1')
    return Number.isSafeInteger(revision)
      ? { point: { revision } }
      : reject('the revision is too large')
  }
  const [, at, raw] = unixTime.exec(text) ?? []
  const agoMs = durationMs(text, reject)
  let timeMs = Math.round(Number(at ?? raw) * 1000)
  if (timeMs > lastDateMs) return reject('a Unix time is in seconds')
  let lastMs: number | undefined
  if (agoMs !== undefined) timeMs = nowMs - agoMs
  else if (Number.isNaN(timeMs)) {
    const written = readDate(text, reject)
    timeMs = instantOf(written, nowMs, zone, reject)
    lastMs = lastMsOf(written, timeMs, zone)
  } else if (!text.includes('.')) lastMs = timeMs + 999
  // The protocol uses 0 for "no time".
  return timeMs > 0
    ? { point: { timeMs }, lastMs }
    : reject('it must be after 1970-01-01T00:00:00Z')
}

function lastMsOf(
  { time, offset }: WrittenDate,
  firstMs: number,
  zone: TimeZone,
): number | undefined {
  if (time.unit === 'fraction' || time.second === 60) return undefined
  if (time.unit !== 'day') return firstMs + (time.unit === 'minute' ? minuteMs : 1000) - 1
  const lastMs = firstMs + dayMs - 1
  if (offset !== undefined) return lastMs
  // A local day is longer or shorter if the clocks change during it.
  return lastMs + zone.offsetAt(firstMs) - zone.offsetAt(lastMs)
}

/** Formats a time as RFC 3339 with milliseconds and the offset of `zone`. */
export function formatLocalTime(timeMs: number, zone = systemZone): string {
  const offsetMs = zone.offsetAt(timeMs)
  return new Date(timeMs + offsetMs).toISOString().slice(0, -1) + formatOffset(offsetMs)
}

function formatOffset(offsetMs: number): string {
  if (offsetMs === 0) return 'Z'
  return (offsetMs < 0 ? '-' : '+') + new Date(Math.abs(offsetMs)).toISOString().slice(11, 16)
}

/** Returns undefined if the text is not a duration. */
function durationMs(text: string, reject: Reject): number | undefined {
  if (/^now$/i.test(text)) return 0
  const parts = text.replace(/[ .]ago$/i, '')
  let total = 0
  let length = 0
  for (const [part, count = '', unit = ''] of parts.matchAll(durationPart)) {
    if (unit === 'M' || /^(?:mo|months?|y|years?)$/i.test(unit)) {
      reject('months and years vary in length; use minutes (m), days (d) or a date')
    }
    const ms = unitMs.get(unit.toLowerCase())
    if (ms === undefined) return undefined
    total += Number(count) * ms
    length += part.length
  }
  return length > 0 && length === parts.length ? Math.round(total) : undefined
}

function instantOf(written: WrittenDate, nowMs: number, zone: TimeZone, reject: Reject): number {
  const { day = 0, weekday, time, offset } = written
  const offsetAt = (wallMs: number): number => {
    if (offset === undefined) return localOffset(wallMs, zone, reject)
    return typeof offset === 'number' ? offset * minuteMs : ownOffset(offset, wallMs, zone, reject)
  }
  const today = new Date(
    nowMs + (typeof offset === 'number' ? offset * minuteMs : zone.offsetAt(nowMs)),
  )
  const dayStartMs =
    typeof day === 'number'
      ? today.setUTCHours(0, 0, 0, 0) + day * dayMs
      : startOf(day, today, reject)
  if (weekday !== undefined && weekday !== new Date(dayStartMs).getUTCDay()) {
    reject('that date falls on another day of the week')
  }
  const { hour, minute, second, ms } = time
  if (hour > 23 || minute > 59 || second > 60) reject('there is no such date or time of day')
  // Unix time has no leap seconds, so one stands for the end of the second before it.
  const secondsMs = second === 60 ? minuteMs - 1 : second * 1000 + ms
  const wallMs = dayStartMs + (hour * 60 + minute) * minuteMs + secondsMs
  const timeMs = wallMs - offsetAt(wallMs)
  if (second === 60 && (timeMs + 1) % dayMs !== 0) reject('there is no such time of day')
  if (written.day === undefined && timeMs > nowMs) {
    reject('that time has not come yet today; add "yesterday" or a date')
  }
  return timeMs
}

/**
 * Of the zones that share an abbreviation, only the local one can be meant. An equal offset is not
 * enough: New York has the offset of Cuba's CST, and Singapore that of the Philippines' PST.
 */
function ownOffset(meanings: ZoneMeanings, wallMs: number, zone: TimeZone, reject: Reject): number {
  for (const [name, hours] of Object.entries(meanings)) {
    const offsetMs = hours * 60 * minuteMs
    const timeMs = wallMs - offsetMs
    if (zone.offsetAt(timeMs) === offsetMs && zone.nameAt(timeMs).startsWith(name)) return offsetMs
  }
  return reject('several time zones have this name; use a UTC offset, such as +01:00')
}

/** A date without a year, as in syslog, is the latest one up to `today`. */
function startOf({ year, month, day }: WrittenDay, today: Date, reject: Reject): number {
  const isPast = (month - 1 - today.getUTCMonth() || day - today.getUTCDate()) <= 0
  const start = new Date(0)
  start.setUTCFullYear(year ?? today.getUTCFullYear() - (isPast ? 0 : 1), month - 1, day)
  const exists = start.getUTCMonth() === month - 1 && start.getUTCDate() === day
  return exists ? start.getTime() : reject('there is no such date or time of day')
}

/** Finds the one offset at which clocks in `zone` showed `wallMs`. */
function localOffset(wallMs: number, zone: TimeZone, reject: Reject): number {
  const nearby = new Set([-dayMs, 0, dayMs].map((shiftMs) => zone.offsetAt(wallMs + shiftMs)))
  const fitting = [...nearby].filter((offsetMs) => zone.offsetAt(wallMs - offsetMs) === offsetMs)
  if (fitting.length > 1) {
    const offsets = fitting.map(formatOffset).join(' or ')
    return reject(`this local time occurs twice because clocks go back; add ${offsets}`)
  }
  return fitting[0] ?? reject('this local time does not exist because clocks go forward')
}
