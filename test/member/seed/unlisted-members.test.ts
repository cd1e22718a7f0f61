import { expect, test } from 'vitest'
import { unlistedQuorumProblem } from '../../../src/member/seed/unlisted-members.js'

/** Each letter names a member, and a capital one a learner. */
const members = (names: string, url = 'http://prod') =>
  [...names].map((name) => ({ name, peerUrls: [`${url}-${name}:2380`], isLearner: name < 'a' }))

test.each([
  ['the same members under another ID', 'abc', members('abc'), false, true],
  ['members that have enabled TLS', 'abc', members('abc', 'https://prod'), false, true],
  ['a replaced member', 'abc', members('abd'), false, true],
  ['half of the voters', 'abcdEF', members('ab'), true, true],
  ['updated peer URLs under the same ID', 'abc', members('abc', 'http://new'), true, true],
  ['another cluster with the same names', 'abc', members('abc', 'http://staging'), false, false],
  ['the first member of a cluster that has grown', 'abc', members('a'), true, false],
])('%s', (_, saved, initial, isSameId, mayRestore) => {
  expect(unlistedQuorumProblem(members(saved), initial, isSameId) === undefined).toBe(mayRestore)
})
