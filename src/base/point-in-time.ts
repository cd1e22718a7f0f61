import { quote } from './quoting.js'

/** A point in a store's history. A time stands for the last revision at or before it. */
export type PointInTime = { revision: number } | { timeMs: number }

/** Returns how far local time is ahead of UTC at an instant, in milliseconds. */
export type TimeZone = (timeMs: number) => number

/** The latest time that a Date can hold. */
export const maxDateMs = 8.64e15

const minuteMs = 60_000
const dayMs = 24 * 60 * minuteMs
const unitMs: Record<string, number> = {
  w: 7 * dayMs,
  d: dayMs,
  h: 60 * minuteMs,
  m: minuteMs,
  s: 1000,
  ms: 1,
}
const maxLength = 64
const durationPart = /(\d+(?:\.\d+)?)(ms|[wdhms])/g
const duration = new RegExp(`^(?:${durationPart.source})+(?: ago)?$`)
const dateAndTime =
  /^(\d{4}-\d\d-\d\d)(?:[T ](\d\d:\d\d)(?::(\d\d)(?:\.(\d+))?)? ?(Z|[+-]\d\d:\d\d)?)?$/i
const forms =
  'use a duration ago (15m, 1h30m, 2d), a local time (2026-03-01 14:30), ' +
  'RFC 3339 (2026-03-01T14:30:00Z) or a revision'

const systemZone: TimeZone = (timeMs) => -new Date(timeMs).getTimezoneOffset() * minuteMs

/**
 * Parses a revision, a duration before `nowMs`, an RFC 3339 time, or a date in `zone` with an
 * optional time of day. Throws a RangeError for anything that does not name exactly one point.
 */
export function parsePointInTime(input: string, nowMs: number, zone = systemZone): PointInTime {
  const reject = (problem: string): never => {
    throw new RangeError(`invalid time ${quote(input)}: ${problem}`)
  }
  const text = input.trim()
  if (text.length > maxLength) return reject(forms)
  if (/^\d+$/.test(text)) {
    const revision = Number(text)
    if (revision === 0) return reject('revisions start at 1')
    return Number.isSafeInteger(revision) ? { revision } : reject('the revision is too large')
  }
  const timeMs = duration.test(text) ? nowMs - durationMs(text) : parseDate(text, zone, reject)
  // The protocol uses 0 for "no time".
  return timeMs > 0 ? { timeMs } : reject('it must be after 1970-01-01T00:00:00Z')
}

/** Formats a time as RFC 3339 with milliseconds and the offset of `zone`. */
export function formatLocalTime(timeMs: number, zone = systemZone): string {
  const offsetMs = zone(timeMs)
  return new Date(timeMs + offsetMs).toISOString().slice(0, -1) + formatOffset(offsetMs)
}

function formatOffset(offsetMs: number): string {
  if (offsetMs === 0) return 'Z'
  return (offsetMs < 0 ? '-' : '+') + new Date(Math.abs(offsetMs)).toISOString().slice(11, 16)
}

function durationMs(text: string): number {
  let total = 0
  for (const [, count, unit = ''] of text.matchAll(durationPart)) {
    total += Number(count) * (unitMs[unit] ?? 0)
  }
  return Math.round(total)
}

function parseDate(text: string, zone: TimeZone, reject: (problem: string) => never): number {
  const [, date, time = '00:00', second = '00', fraction = '', offset] =
    dateAndTime.exec(text) ?? reject(forms)
  // Unix time has no leap seconds, so one stands for the end of the second before it.
  const isLeap = second === '60'
  const seconds = isLeap ? '59.999' : `${second}.${fraction.padEnd(3, '0').slice(0, 3)}`
  const written = `${date}T${time}:${seconds}Z`
  const wallMs = Date.parse(written)
  // Date.parse rolls February 30 and 24:00 over.
  if (Number.isNaN(wallMs) || new Date(wallMs).toISOString() !== written) {
    return reject('there is no such date or time of day')
  }
  const offsetMs = offset ? parseOffset(offset, reject) : localOffset(wallMs, zone, reject)
  const timeMs = wallMs - offsetMs
  if (isLeap && (timeMs + 1) % dayMs !== 0) return reject('there is no such time of day')
  return timeMs
}

function parseOffset(offset: string, reject: (problem: string) => never): number {
  if (offset.toUpperCase() === 'Z') return 0
  const [hours, minutes] = [Number(offset.slice(1, 3)), Number(offset.slice(4))]
  if (hours > 23 || minutes > 59) return reject('there is no such UTC offset')
  return (offset.startsWith('-') ? -1 : 1) * (hours * 60 + minutes) * minuteMs
}

/** Finds the one offset at which clocks in `zone` showed `wallMs`. */
function localOffset(wallMs: number, zone: TimeZone, reject: (problem: string) => never): number {
  const nearby = new Set([zone(wallMs - dayMs), zone(wallMs), zone(wallMs + dayMs)])
  const fitting = [...nearby].filter((offsetMs) => zone(wallMs - offsetMs) === offsetMs)
  if (fitting.length > 1) {
    const offsets = fitting.map(formatOffset).join(' or ')
    return reject(`this local time occurs twice because clocks go back; add ${offsets}`)
  }
  return fitting[0] ?? reject('this local time does not exist because clocks go forward')
}
