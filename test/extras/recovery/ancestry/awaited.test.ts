import { expect, test } from 'vitest'
import {
  absentMembers,
  strandedMembers,
  withDismissed,
  withReport,
  withReturned,
} from '../../../../src/extras/recovery/ancestry/awaited.js'

const member = (id, name, host = name) => ({
  id,
  name,
  peerUrls: [`http://${host}:2380`],
  isLearner: false,
})
const upTo = (index) => ({
  clusterId: 1n,
  origins: [],
  memberIds: [],
  end: { index, term: 1, revision: index, timeMs: index },
})
const fork = {
  id: 'f',
  dateMs: 1,
  revision: 1000,
  parent: upTo(10),
  givenUp: [],
  replaces: [],
  awaited: { voters: 3, members: [member(1n, 'a'), member(2n, 'b'), member(3n, 'c')] },
}
const seed = member(11n, 'a')
const namesOf = (members) => members.map(({ name }) => name).join('')

test.each([
  ['a new address', [member(12n, 'b', 'x')], 'c'],
  ['a new name', [member(12n, 'x', 'b')], 'c'],
  ["one's name and another's address", [member(12n, 'b', 'c')], 'c'],
  ['a learner', [{ ...member(12n, 'b'), isLearner: true }], 'bc'],
  ['too few strangers', [member(12n, 'x')], 'bc'],
  ['enough strangers', [member(12n, 'x'), member(13n, 'y')], ''],
])('absent members after %s', (_, others, absent) => {
  const members = [seed, ...others]
  expect(namesOf(absentMembers(withReturned(withReturned(fork, members), members)))).toBe(absent)
})

const later = { ...member(2n, 'b'), history: upTo(20) }
const replaced = withReturned(fork, [seed, member(12n, 'b', 'x'), member(13n, 'y')])

test.each([
  ['later writes', fork, later, 'b'],
  ['a machine whose place another has taken', replaced, later, 'b'],
  ['a stranger', fork, { ...later, ...member(4n, 'x') }, ''],
  ['a member that is back', withReturned(fork, [member(12n, 'b')]), later, ''],
  ['a member that was given up', withDismissed(fork, 2n), later, ''],
  ['writes that were given up', { ...fork, givenUp: [upTo(20)] }, later, ''],
  [
    'a copy of the recovered data',
    fork,
    { ...later, history: { ...upTo(20), ancestry: [fork] } },
    '',
  ],
  ['topics, but no later write', fork, { ...later, history: { ...upTo(10), hasTopics: true } }, ''],
])('a report of %s', (_, given, offer, stranded) => {
  expect(namesOf(strandedMembers(withReport(given, [given], offer)))).toBe(stranded)
})
