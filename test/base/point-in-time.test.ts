import { expect, test } from 'vitest'
import { formatLocalTime, parsePointInTime, type TimeZone } from '../../src/base/point-in-time.js'

const now = Date.parse('2026-06-15T12:00:00Z')
const hour = 3_600_000
const berlin: TimeZone = (ms) =>
  ms >= Date.parse('2026-03-29T01:00Z') && ms < Date.parse('2026-10-25T01:00Z') ? 2 * hour : hour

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

test('a whole number is a revision', () => {
  expect(parsePointInTime('2026', now)).toEqual({ revision: 2026 })
})

test.each([
  ...['', 'yesterday', '-5m', '1M', '1h30', '1.5', '1e3', '14:30', '01/02/2026', '2026-1-2'].map(
    (text) => [text, 'use a duration ago'],
  ),
  ['1s'.repeat(40), 'use a duration ago'],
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
  expect(formatLocalTime(now + 7, () => hours * hour)).toBe(text)
  expect(parsePointInTime(text, 0)).toEqual({ timeMs: now + 7 })
})

test("the default zone is the system's", () => {
  const timeMs = new Date(2026, 5, 1, 14, 30).getTime()
  expect(parsePointInTime('2026-06-01 14:30', now)).toEqual({ timeMs })
})
