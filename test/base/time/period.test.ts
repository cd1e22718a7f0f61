import { expect, test } from 'vitest'
import { parseBound } from '../../../src/base/time/period.js'

const nowMs = Date.parse('2026-03-30T15:00Z')
const summerMs = Date.parse('2026-03-29T01:00Z')
const london = { offsetAt: (ms: number) => (ms < summerMs ? 0 : 3_600_000), nameAt: () => '' }

test.each([
  ['14:02', '2026-03-30T13:01:59.999Z', '2026-03-30T13:02:59.999Z'],
  ['14:02:05', '2026-03-30T13:02:04.999Z', '2026-03-30T13:02:05.999Z'],
  ['14:02:05.000', '2026-03-30T13:02:05.000Z', '2026-03-30T13:02:05.000Z'],
  ['9am', '2026-03-30T07:59:59.999Z', '2026-03-30T08:00:59.999Z'],
  ['2026-03-01', '2026-02-28T23:59:59.999Z', '2026-03-01T23:59:59.999Z'],
  ['yesterday', '2026-03-28T23:59:59.999Z', '2026-03-29T22:59:59.999Z'],
  ['@60', '1970-01-01T00:00:59.999Z', '1970-01-01T00:01:00.999Z'],
  ['1h', '2026-03-30T14:00:00.000Z', '2026-03-30T14:00:00.000Z'],
])('the period %s is after %s, up to %s', (text, since, until) => {
  expect(parseBound('since', text, nowMs, london)).toEqual({ timeMs: Date.parse(since) })
  expect(parseBound('until', text, nowMs, london)).toEqual({ timeMs: Date.parse(until) })
})
