import { expect, test } from 'vitest'
import { judgeInstance } from '../../../src/settings/fleet/instance-state.js'

const first = { keys: 2, modRevision: 5 }
const second = { keys: 3, modRevision: 8 }
const older = { keys: 2, modRevision: 3 }
const stored = [first, second].map((mark) => ({ mark, settledAt: 10 }))
const writtenAt = 12
const instance = { host: 'web', pid: 1, prefixes: ['a/', 'b/'] }

test.each([
  ['both prefixes as stored', 'current', 8, [first, second]],
  ['an older first prefix', 'behind', 8, [older, second]],
  ['an older second prefix', 'behind', 7, [first, older]],
  ['an overwritten value', 'behind', 7, [first, { ...second, modRevision: 7 }]],
  ['a deleted key', 'behind', 9, [first, { ...second, keys: 4 }]],
  ['everything but later leased keys', 'current', 10, [older, older]],
  ['a revision from before a restore', 'behind', writtenAt, [older, older]],
])('an instance that runs with %s is %s', (_, state, revision, marks) => {
  const report = { ...instance, running: { revision, marks } }
  expect(judgeInstance(report, writtenAt, stored)).toBe(state)
})

test.each([
  ['the stored state', 'rejecting', [first, second], [older, older]],
  ['the stored state at startup', 'rejecting', [first, second], undefined],
  ['an earlier state of one prefix', 'behind', [first, older], [older, older]],
  ['an earlier state at startup', 'behind', [older, second], undefined],
  ['an earlier state, and runs with the stored one,', 'current', [first, older], [first, second]],
])('an instance that rejected %s is %s', (_, state, rejected, running) => {
  const report = {
    ...instance,
    running: running && { revision: 8, marks: running },
    rejected: { revision: 9, marks: rejected, reason: 'invalid port' },
  }
  expect(judgeInstance(report, writtenAt, stored)).toBe(state)
})

test('only the readable prefixes are judged, and a rejection counts in any', () => {
  const judge = (fields, known = [stored[0], undefined]) =>
    judgeInstance({ ...instance, ...fields }, writtenAt, known)
  const running = { revision: 8, marks: [first, older] }
  const rejected = { revision: 9, marks: [first, second], reason: 'too short' }
  expect(judge({ running })).toBe('current')
  expect(judge({ running: { revision: 8, marks: [older, second] } })).toBe('behind')
  expect(judge({ running, rejected })).toBe('rejecting')
  expect(judge({ running }, [undefined, undefined])).toBe('unknown')
})
