/** Throws an error that explains the problem, or else lists the accepted forms. */
export type Reject = (problem?: string) => never

/** The parts of a date and time as they were written. None has been checked against the calendar. */
export interface WrittenDate {
  /** A number counts days from today. Undefined if there is only a time of day. */
  readonly day: WrittenDay | number | undefined
  /** From 0 for Sunday. */
  readonly weekday: number | undefined
  readonly time: WrittenTime
  /** Minutes ahead of UTC, or the meanings of an ambiguous abbreviation. Undefined for local time. */
  readonly offset: number | ZoneMeanings | undefined
}

/** Hours ahead of UTC, by the first word of the zone's English name. */
export type ZoneMeanings = Readonly<Record<string, number>>

export interface WrittenDay {
  readonly year: number | undefined
  /** From 1. */
  readonly month: number
  readonly day: number
}

export interface WrittenTime {
  readonly hour: number
  readonly minute: number
  readonly second: number
  readonly ms: number
  /** The smallest unit that was written. An hour, as in `9am`, counts as its first minute. */
  readonly unit: 'day' | 'minute' | 'second' | 'fraction'
}

const months =
  'january february march april may june july august september october november december'.split(' ')
const weekdays = 'sunday monday tuesday wednesday thursday friday saturday'.split(' ')

/** The hours ahead of UTC for the abbreviations that `date` prints. */
const zoneHours = new Map<string, number | ZoneMeanings>(
  Object.entries({
    z: 0,
    ut: 0,
    utc: 0,
    gmt: 0,
    wet: 0,
    west: 1,
    cet: 1,
    cest: 2,
    eet: 2,
    eest: 3,
    msk: 3,
    wat: 1,
    cat: 2,
    sast: 2,
    eat: 3,
    idt: 3,
    pkt: 5,
    wib: 7,
    hkt: 8,
    jst: 9,
    kst: 9,
    awst: 8,
    acst: 9.5,
    aest: 10,
    acdt: 10.5,
    aedt: 11,
    nzst: 12,
    nzdt: 13,
    edt: -4,
    est: -5,
    mdt: -6,
    mst: -7,
    pdt: -7,
    hst: -10,
    bst: { British: 1, Bangladesh: 6 },
    cdt: { Central: -5, Cuba: -4 },
    cst: { Central: -6, Cuba: -5, China: 8, Taipei: 8, Taiwan: 8 },
    ist: { India: 5.5, Irish: 1, Israel: 2 },
    pst: { Pacific: -8, Philippine: 8 },
  }),
)

const timeOfDay =
  /(?<= )(\d{1,2})(?::(\d\d)(?::(\d\d)(?:[.,](\d+))?)?|(?= ?[ap]\.?m))(?: ?([ap])\.?m\.?)?(?![\d:])/
const utcOffset = /(?<= )(?:utc|gmt)?([+-])(\d{1,2})(?::?(\d\d))?(?= )/

/**
 * Reads the forms in docs/guides/history.md. Every character must be accounted for, so that no part
 * of the input is silently ignored. No library does that: chrono-node and any-date-parser drop offsets
 * and guess at ambiguous dates, and Luxon's standard formats lack those of `date` and git.
 */
export function readDate(input: string, reject: Reject): WrittenDate {
  let rest = ` ${separated(input.toLowerCase())} `
  const take = (pattern: RegExp): RegExpExecArray | undefined => {
    const match = pattern.exec(rest) ?? undefined
    if (match !== undefined) rest = rest.replace(pattern, ' ')
    return match
  }
  const time = take(timeOfDay)
  const offset = take(utcOffset)
  const words = rest.split(/[ ,]+/).filter((word) => word !== '' && word !== 'at')
  const takeWord = (matches: (word: string) => boolean): string | undefined => {
    const at = words.findIndex(matches)
    return at < 0 ? undefined : words.splice(at, 1)[0]
  }
  const weekday = takeWord((word) => indexOfName(weekdays, word) >= 0)
  const zone = takeWord((word) => zoneHours.has(word))
  if (words.length === 0 && (time === undefined || weekday !== undefined)) return reject()
  const hours = zoneHours.get(zone ?? '')
  const named = typeof hours === 'number' ? hours * 60 : hours
  return {
    day: words.length === 0 ? undefined : dayOf(words.join(' '), reject),
    weekday: weekday === undefined ? undefined : indexOfName(weekdays, weekday),
    time: timeOf(time ?? [], reject),
    offset: offset === undefined ? named : minutesOf(offset, reject),
  }
}

/** Puts a space between the date and the time, and removes what logs put around them. */
function separated(text: string): string {
  return text
    .replace(/^\[(.*)\]$/, '$1')
    .replace(/([+-]\d{4}) \([a-z ]+\)$/, '$1')
    .replace(/ m=[+-][\d.]+$/, '')
    .replace(/^(\d{4})(\d\d)(\d\d)t(\d\d)(\d\d)(\d\d)/, '$1-$2-$3 $4:$5:$6')
    .replace(/(?<=\d)[t_](?=\d)|(?<=\/\d{4}):/, ' ')
}

/** A name can be cut to three letters or more. */
function indexOfName(names: readonly string[], word: string): number {
  const stem = word.replace(/\.$/, '')
  return stem.length < 3 ? -1 : names.findIndex((name) => name.startsWith(stem))
}

function timeOf(match: readonly (string | undefined)[], reject: Reject): WrittenTime {
  const [, hours = '0', minute = '0', second = '0', fraction = '', half] = match
  let hour = Number(hours)
  if (half !== undefined) {
    if (hour < 1 || hour > 12) reject('there is no such time of day')
    hour = (hour % 12) + (half === 'p' ? 12 : 0)
  }
  const ms = Number(fraction.padEnd(3, '0').slice(0, 3))
  return { hour, minute: Number(minute), second: Number(second), ms, unit: unitOf(match) }
}

function unitOf([, hours, , second, fraction]: readonly (
  | string
  | undefined
)[]): WrittenTime['unit'] {
  if (hours === undefined) return 'day'
  if (second === undefined) return 'minute'
  return fraction === undefined ? 'second' : 'fraction'
}

function minutesOf([, sign, hours, minutes = '0']: RegExpExecArray, reject: Reject): number {
  if (Number(hours) > 23 || Number(minutes) > 59) reject('there is no such UTC offset')
  return (sign === '-' ? -1 : 1) * (Number(hours) * 60 + Number(minutes))
}

function dayOf(text: string, reject: Reject): WrittenDay | number {
  if (text === 'today') return 0
  if (text === 'yesterday') return -1
  const [, year, , month, day] = /^(\d{4})([-/.])(\d\d?)\2(\d\d?)$/.exec(text) ?? []
  if (year !== undefined) return { year: Number(year), month: Number(month), day: Number(day) }
  const yearLast = /^(\d\d?)([-/.])(\d\d?)\2(\d{4})$/.exec(text)
  if (yearLast !== null) {
    const numbers = [Number(yearLast[1]), Number(yearLast[3])]
    const low = Math.min(...numbers)
    const high = Math.max(...numbers)
    if (high <= 12 && low !== high) {
      reject('the day and the month could be swapped; put the year first, as in 2026-03-01')
    }
    return { year: Number(yearLast[4]), month: low, day: high }
  }
  const { groups } =
    /^(?<day>\d\d?)[-/ ](?<name>[a-z.]+)(?:[-/ ](?<year>\d{4}))?$/.exec(text) ??
    /^(?<name>[a-z.]+) (?<day>\d\d?)(?: (?<year>\d{4}))?$/.exec(text) ??
    reject()
  const index = indexOfName(months, groups?.name ?? '')
  if (index < 0) reject()
  const written = groups?.year === undefined ? undefined : Number(groups.year)
  return { year: written, month: index + 1, day: Number(groups?.day) }
}
