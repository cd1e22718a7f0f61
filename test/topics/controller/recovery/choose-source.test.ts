import { expect, test } from 'vitest'
import { advanceHold, judgeCopy } from '../../../../src/topics/controller/recovery/choose-source.js'

const hosts = [{ id: 1n, name: 'a' }]
const standing = { topic: 'orders', placement: { hosts, term: 2, revision: 5 } }

/** Judges member 1's copy, given how the partition has changed since. */
function judge(now: object) {
  const disk = { memberId: 1n, origins: ['x'], standings: new Map([[9n, standing]]) }
  return judgeCopy(
    { last: { index: 7, term: 2 }, isIntact: true },
    disk,
    9n,
    { ...standing, ...now },
    'x',
  )
}

test('an intact copy of an unchanged partition is a witness', () => {
  expect(judge({})).toEqual({ offset: Infinity, isWitness: true })
})

test.each([
  ['another topic has its ID', { topic: 'other' }],
  ['the partition has left its broker', { placement: { hosts: [], term: 2, revision: 6 } }],
  ['a loss was accepted', { placement: { hosts, term: 2 ** 40, revision: 5 } }],
  [
    'the partition is of another cluster',
    { lineage: { epochs: [{ id: 'y', offset: 0, term: 0 }] } },
  ],
])('a copy does not count if %s', (_, now) => {
  expect(judge(now)).toBeUndefined()
})

const first = { id: 'x', offset: 0, term: 0 }
const second = { id: 'y', offset: 4, term: 9, isComplete: true, holdId: 20 }

/** Advances hold 20 with a disk that has these epochs. */
function advance(epochs: object[], hold = {}) {
  const disk = { standings: new Map([[9n, { ...standing, lineage: { epochs } }]]) }
  const lineage = { epochs: [first], hold: { id: 20, hosts: [], ...hold } }
  return advanceHold(9n, { lineage }, [disk])
}

test('a hold moves to the epoch that ended it, and to its brokers', () => {
  expect(advance([first, second])).toMatchObject({ epochs: [first, second], hold: { hosts } })
})

test.each([
  ['the epoch ended another hold', [first, { ...second, holdId: 21 }], {}],
  ['the epoch may have begun with a loss', [first, { ...second, isComplete: false }], {}],
  ['the lineages share no epoch', [second], {}],
  ['the operator has chosen a moment', [first, second], { untilMs: 1 }],
])('a hold stays if %s', (_, epochs, hold) => {
  expect(advance(epochs, hold)).toBeUndefined()
})
