/** Throws an error that explains the problem, or else lists the accepted forms. */
export type Reject = (problem?: string) => never

/** The parts of a date and time as they were written. None has been checked against the calendar. */
export interface WrittenDate {
  /** A number counts days from today. Undefined if there is only a time of day. */
  readonly day: WrittenDay | number | undefined
  /** From 0 for Sunday. */
  readonly weekday: number | undefined
  readonly time: WrittenTime
  /** The minutes ahead of UTC that the offset or zone name can stand for. Undefined for local time. */
  readonly offsets: readonly number[] | undefined
}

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
}

const months =
  'january february march april may june july august september october november december'.split(' ')
const weekdays = 'sunday monday tuesday wednesday thursday friday saturday'.split(' ')

/** The hours ahead of UTC for the zone names that `date` prints. Some stand for several zones. */
const zoneHours = new Map<string, readonly number[]>(
  Object.entries({
    ...Object.fromEntries(['z', 'ut', 'utc', 'gmt', 'wet'].map((name) => [name, [0]])),
    ...Object.fromEntries(['west', 'bst', 'cet', 'wat'].map((name) => [name, [1]])),
    ...Object.fromEntries(['cest', 'eet', 'cat', 'sast'].map((name) => [name, [2]])),
    ...Object.fromEntries(['eest', 'msk', 'eat', 'idt'].map((name) => [name, [3]])),
    pkt: [5],
    ist: [5.5, 1, 2],
    wib: [7],
    hkt: [8],
    awst: [8],
    jst: [9],
    kst: [9],
    acst: [9.5],
    aest: [10],
    acdt: [10.5],
    aedt: [11],
    nzst: [12],
    nzdt: [13],
    edt: [-4],
    est: [-5],
    cdt: [-5],
    cst: [-6, 8, -5],
    mdt: [-6],
    mst: [-7],
    pdt: [-7],
    pst: [-8],
    hst: [-10],
  }),
)

const timeOfDay =
  /(?<= )(\d{1,2})(?::(\d\d)(?::(\d\d)(?:[.,](\d+))?)?|(?= ?[ap]\.?m))(?: ?([ap])\.?m\.?)?(?![\d:])/
const utcOffset = /(?<= )(?:utc|gmt)?([+-])(\d{1,2})(?::?(\d\d))?(?= )/

/**
 * Reads the forms that people type and that `date`, git and logs print, in English. Every character
 * must be accounted for, so that no part of the input is silently ignored.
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
  const named = zone === undefined ? undefined : zoneHours.get(zone)?.map((hours) => hours * 60)
  return {
    day: words.length === 0 ? undefined : dayOf(words.join(' '), reject),
    weekday: weekday === undefined ? undefined : indexOfName(weekdays, weekday),
    time: timeOf(time ?? [], reject),
    offsets: offset === undefined ? named : [minutesOf(offset, reject)],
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
    .replace(/\bnoon\b/, '12:00')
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
  return { hour, minute: Number(minute), second: Number(second), ms }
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
    const [low, high] = [Math.min(...numbers), Math.max(...numbers)]
    if (high <= 12 && low !== high) {
      reject('the day and the month could be swapped; put the year first, as in 2026-03-01')
    }
    return { year: Number(yearLast[4]), month: low, day: high }
  }
  const plain = text.replace(/(?<=\d)(?:st|nd|rd|th)\b/, '')
  const { groups } =
    /^(?<day>\d\d?)[-/ ](?<name>[a-z.]+)(?:[-/ ](?<year>\d{4}))?$/.exec(plain) ??
    /^(?<name>[a-z.]+) (?<day>\d\d?)(?: (?<year>\d{4}))?$/.exec(plain) ??
    reject()
  const index = indexOfName(months, groups?.name ?? '')
  if (index < 0) reject()
  const written = groups?.year === undefined ? undefined : Number(groups.year)
  return { year: written, month: index + 1, day: Number(groups?.day) }
}
