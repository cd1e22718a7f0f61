import { expect, onTestFinished, test, vi } from 'vitest'
import {
  formatLocalTime,
  parsePointInTime,
  type TimeZone,
} from '../../../src/base/time/point-in-time.js'

const now = Date.parse('2026-06-15T12:00:00Z')
const hour = 3_600_000
const berlin: TimeZone = {
  offsetAt: (ms) =>
    ms >= Date.parse('2026-03-29T01:00Z') && ms < Date.parse('2026-10-25T01:00Z') ? 2 * hour : hour,
  nameAt: () => 'Central European Time',
}

test.each([
  ['15m', '2026-06-15T11:45Z'],
  [' 1h30m ago ', '2026-06-15T10:30Z'],
  ['1.5h', '2026-06-15T10:30Z'],
  ['1w2d', '2026-06-06T12:00Z'],
  ['1s500ms', '2026-06-15T11:59:58.500Z'],
  ['0s', '2026-06-15T12:00Z'],
  ['2026-01-02T03:04:05Z', '2026-01-02T03:04:05Z'],
  ['2026-01-02t03:04:05.6z', '2026-01-02T03:04:05.600Z'],
  ['2026-01-02 03:04:05.123999999-05:30', '2026-01-02T08:34:05.123Z'],
  ['2016-12-31T15:59:60-08:00', '2016-12-31T23:59:59.999Z'],
  ['2024-02-29', '2024-02-28T23:00Z'],
  ['2026-06-01 14:30', '2026-06-01T12:30Z'],
  ['2026-03-29T01:59:59', '2026-03-29T00:59:59Z'],
  ['2026-03-29 03:00', '2026-03-29T01:00Z'],
  ['2026-10-25 02:30+01:00', '2026-10-25T01:30Z'],
  ['2026-10-25 03:00', '2026-10-25T02:00Z'],
])('%j is %s', (text, expected) => {
  expect(parsePointInTime(text, now, berlin)).toEqual({ timeMs: Date.parse(expected) })
})

const spellings = {
  '2026-06-15T10:00Z': [
    '2 hours ago',
    '2 Hours',
    '120min',
    '120 mins ago',
    '2hr',
    '2.hours.ago',
    '1 h 60 min',
    '1 hour, 30 minutes, 1800 seconds ago',
    '12:00',
    'today 12pm',
    '10:00 UTC',
    'Jun 15 12:00:00',
  ],
  '2026-06-15T11:00Z': ['1 hour ago'],
  '2026-06-15T12:00Z': ['now'],
  '2026-06-14T22:00Z': ['today'],
  '2026-06-13T22:00Z': ['yesterday', 'Yesterday 12am', 'June 14', '14 June 2026', '14.06.2026'],
  '2026-06-14T07:30Z': [
    'yesterday 9:30',
    'yesterday at 9:30 a.m.',
    '9:30 yesterday',
    '2026-6-14 9:30',
  ],
  '2025-12-31T22:00Z': ['Dec 31 23:00', '12/31/2025, 11:00:00\u202fPM'],
  '2026-03-01T13:30:05Z': [
    // date, in several locales and with -R, -I and +%s
    'Sun Mar  1 13:30:05 UTC 2026',
    'Sun Mar  1 02:30:05 PM CET 2026',
    'Sun 01 Mar 2026 08:30:05 AM EST',
    'Sun  1 Mar 22:30:05 JST 2026',
    'Sun Mar  1 10:30:05 -03 2026',
    'Sun, 01 Mar 2026 14:30:05 +0100',
    '2026-03-01T13:30:05,000000000+00:00',
    '@1772371805',
    // git
    'Sun Mar 1 19:00:05 2026 +0530',
    '2026-03-01 14:30:05 +0100',
    '1772371805 +0100',
    // systemd, Go, Python, PostgreSQL, nginx, HTTP and JavaScript
    'Sun 2026-03-01 14:30:05 CET',
    '2026-03-01T14:30:05+0100',
    '2026/03/01 14:30:05',
    '2026-03-01 14:30:05.000 +0100 CET m=+0.000012',
    '2026-03-01 14:30:05,000',
    '2026-03-01 15:30:05+02',
    '[01/Mar/2026:13:30:05 +0000]',
    'Sun, 01 Mar 2026 13:30:05 GMT',
    'Sun Mar 01 2026 14:30:05 GMT+0100 (Central European Standard Time)',
    '20260301T133005Z',
    'March 1, 2026 at 2:30:05 PM',
  ],
}

test.each(Object.entries(spellings).flatMap(([time, texts]) => texts.map((text) => [text, time])))(
  'the spelling %j is %s',
  (text, expected) => {
    expect(parsePointInTime(text, now, berlin)).toEqual({ timeMs: Date.parse(expected) })
  },
)

function parseIn(zone: string, text: string) {
  vi.stubEnv('TZ', zone)
  onTestFinished(() => void vi.unstubAllEnvs())
  return parsePointInTime(text, now)
}

test.each([
  ['Asia/Manila', '2026-01-10 12:00 PST', '+08:00'],
  ['America/Los_Angeles', '2026-01-10 12:00 PST', '-08:00'],
  ['Asia/Shanghai', '2026-01-10 12:00 CST', '+08:00'],
  ['Asia/Taipei', '2026-01-10 12:00 CST', '+08:00'],
  ['America/Chicago', '2026-01-10 12:00 CST', '-06:00'],
  ['America/Chicago', '2026-06-10 12:00 CDT', '-05:00'],
  ['America/Havana', '2026-06-10 12:00 CDT', '-04:00'],
  ['Asia/Kolkata', '2026-01-10 12:00 IST', '+05:30'],
  ['Asia/Jerusalem', '2026-01-10 12:00 IST', '+02:00'],
  ['Europe/Dublin', '2026-06-10 12:00 IST', '+01:00'],
  ['Europe/London', '2026-06-10 12:00 BST', '+01:00'],
  ['Asia/Manila', '2026-01-10 12:00 EST', '-05:00'],
  ['UTC', '2026-01-10 12:00 -0800 PST', '-08:00'],
])('in %s, %j has the offset %s', (zone, text, offset) => {
  expect(parseIn(zone, text)).toEqual({ timeMs: Date.parse(`${text.slice(0, 10)}T12:00${offset}`) })
})

test.each([
  ['UTC', '2026-01-10 12:00 PST'],
  ['Asia/Singapore', '2026-01-10 12:00 PST'],
  ['America/New_York', '2026-01-10 12:00 CST'],
  ['America/New_York', '2026-06-10 12:00 CDT'],
  ['Europe/Berlin', '2026-01-10 12:00 CST'],
  ['Europe/Berlin', '2026-06-10 12:00 IST'],
])('in %s, %j is ambiguous', (zone, text) => {
  expect(() => parseIn(zone, text)).toThrow('several time zones')
})

test.each(['2026', '2,026', 'revision 2,026', 'Revision 2026', 'rev 2026', 'r2026', '#2026'])(
  '%j is a revision',
  (text) => expect(parsePointInTime(text, now)).toEqual({ revision: 2026 }),
)

test.each([
  ...[
    '',
    'last week',
    'Monday',
    'Monday 9:00',
    'in 5m',
    '+5m',
    '1h30',
    '1.5',
    '1e3',
    '20,26',
    'UTC',
    '2026-03',
    '2026-03-01 14',
    '2026-03-01 14:30 XYZ',
    '2026-03-01 14:30 15:30',
    '1/2/26',
    '5m later',
  ].map((text) => [text, 'use a duration ago']),
  ['1s'.repeat(65), 'use a duration ago'],
  ['1M', 'months and years'],
  ['2 months ago', 'months and years'],
  ['01/02/2026', 'could be swapped'],
  ['14:30', 'has not come yet'],
  ['Mon Mar 1 2026', 'another day of the week'],
  ['2026-03-01 13:00 pm', 'no such time'],
  ['@1772371805000', 'in seconds'],
  ['0', 'revisions start at 1'],
  ['9007199254740993', 'too large'],
  ['2026-02-29', 'no such date'],
  ['2026-13-01', 'no such date'],
  ['2026-01-01 24:00', 'no such date'],
  ['2026-01-01T10:00:60Z', 'no such time'],
  ['2026-01-01T10:00:00+24:00', 'no such UTC offset'],
  ['0026-01-01', 'after 1970'],
  ['99999d', 'after 1970'],
  ['2026-03-29 02:30', 'does not exist'],
  ['2026-10-25 02:30', 'add +02:00 or +01:00'],
])('%j is rejected: %s', (text, problem) => {
  expect(() => parsePointInTime(text, now, berlin)).toThrow(problem)
})

test.each([
  [0, '2026-06-15T12:00:00.007Z'],
  [5.75, '2026-06-15T17:45:00.007+05:45'],
  [-3.5, '2026-06-15T08:30:00.007-03:30'],
])('a time formatted at offset %d parses back', (hours, text) => {
  expect(formatLocalTime(now + 7, { ...berlin, offsetAt: () => hours * hour })).toBe(text)
  expect(parsePointInTime(text, 0)).toEqual({ timeMs: now + 7 })
})

test("the default zone is the system's", () => {
  const timeMs = new Date(2026, 5, 1, 14, 30).getTime()
  expect(parsePointInTime('2026-06-01 14:30', now)).toEqual({ timeMs })
})
