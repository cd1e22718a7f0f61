import { describe, expect, test } from 'vitest'
import {
  checkedPeerUrls,
  planHealing,
  requireAddable,
  requireFreeName,
  requireMovable,
  requirePromotable,
  requireRemovable,
  requireReplaceable,
} from '../../../src/store/membership/member-rules.js'

const limits = { maxLearners: 1, strict: true }
const learner = { peerUrls: ['http://new:1'], isLearner: true }
const voter = { ...learner, isLearner: false }

/**
 * Builds a cluster from one letter per member: `v` voter, `d` voter that is down, `u` unstarted
 * voter, `l` caught-up learner, `b` lagging learner. IDs start at 1.
 */
function cluster(word: string) {
  const members = [...word].map((letter, at) => ({
    id: BigInt(at + 1),
    name: letter === 'u' ? '' : `m${at + 1}`,
    peerUrls: [`http://m${at + 1}:1`],
    clientUrls: [],
    isLearner: letter === 'l' || letter === 'b',
  }))
  const idsOf = (letters: string) =>
    new Set(members.filter((_, at) => letters.includes(word[at] ?? '')).map(({ id }) => id))
  return { members, active: idsOf('vlb'), inSync: idsOf('vl') }
}

function outcome(check: () => unknown): string {
  try {
    check()
    return 'ok'
  } catch (error) {
    return error instanceof Error && 'code' in error ? String(error.code) : String(error)
  }
}

describe('adding a member', () => {
  test.each([
    ['v', 'ok'],
    ['vv', 'ok'],
    ['vvv', 'ok'],
    ['vu', 'too-few-started-members'],
    ['vvd', 'unhealthy-cluster'],
    ['vvvvd', 'ok'],
    ['vvvdd', 'unhealthy-cluster'],
  ])('as a voter to %s: %s', (word, expected) => {
    expect(outcome(() => requireAddable(cluster(word), voter, limits))).toBe(expected)
  })

  test.each([
    ['v', 'ok'],
    ['vvd', 'ok'],
    ['vu', 'ok'],
    ['vl', 'too-many-learners'],
  ])('as a learner to %s: %s', (word, expected) => {
    expect(outcome(() => requireAddable(cluster(word), learner, limits))).toBe(expected)
  })

  test('requires a unique URL, and can skip the health check', () => {
    const taken = { ...voter, peerUrls: ['http://new:1', 'http://m2:1'] }
    expect(outcome(() => requireAddable(cluster('vv'), taken, limits))).toBe('peer-url-exists')
    const lax = { ...limits, strict: false }
    expect(outcome(() => requireAddable(cluster('vvd'), voter, lax))).toBe('ok')
    expect(outcome(() => requireAddable(cluster('vl'), learner, lax))).toBe('too-many-learners')
  })
})

test.each([
  ['v', 1n, 'too-few-started-members'],
  ['vv', 2n, 'ok'],
  ['vvv', 1n, 'ok'],
  ['vvd', 3n, 'ok'],
  ['vvd', 2n, 'unhealthy-cluster'],
  ['vu', 2n, 'ok'],
  ['vu', 1n, 'too-few-started-members'],
  ['vvvdd', 5n, 'ok'],
  ['vvvdd', 1n, 'unhealthy-cluster'],
  ['vdl', 3n, 'ok'],
  ['vv', 9n, 'member-not-found'],
])('in %s, removing member %s: %s', (word, id, expected) => {
  expect(outcome(() => requireRemovable(cluster(word), id, limits))).toBe(expected)
})

test('the last voter cannot be removed, even without the health check', () => {
  const lax = { strict: false }
  expect(outcome(() => requireRemovable(cluster('vl'), 1n, lax))).toBe('too-few-started-members')
  expect(outcome(() => requireRemovable(cluster('vvd'), 2n, lax))).toBe('ok')
})

test.each([
  ['vl', 2n, 'ok'],
  ['vb', 2n, 'learner-not-ready'],
  ['vv', 2n, 'not-a-learner'],
  ['vl', 9n, 'member-not-found'],
  ['vuul', 4n, 'too-few-started-members'],
])('in %s, promoting member %s: %s', (word, id, expected) => {
  expect(outcome(() => requirePromotable(cluster(word), id, limits))).toBe(expected)
})

test.each([
  ['vvd', 'm3', 'ok'],
  ['vvd', 'm2', 'member-runs'],
  ['vvd', 'm9', 'member-not-found'],
])('in %s, replacing %s: %s', (word, name, expected) => {
  expect(outcome(() => requireReplaceable(cluster(word), name))).toBe(expected)
})

test('an ambiguous name replaces neither member', () => {
  const { members, active } = cluster('vvvdd')
  const named = members.map((member) => (member.id === 5n ? { ...member, name: 'm4' } : member))
  expect(() => requireReplaceable({ members: named, active }, 'm4')).toThrow(
    'members 0000000000000004 and 0000000000000005 are both named "m4"',
  )
})

test.each([
  ['new', 'new', '', 'ok'],
  ['m1', 'new', '', 'member-name-exists'],
  ['m1', 'new', 'm3', 'member-name-exists'],
  ['m4', 'new', '', 'member-name-exists'],
  ['m3', 'm3', '', 'ok'],
  ['m3', 'new', 'm3', 'ok'],
  ['m4', 'new', 'm3', 'ok'],
])(
  'while m4 is replacing m3, %s joins at host %s to replace "%s": %s',
  (name, host, replaces, expected) => {
    const members = cluster('vvdb').members.map((each) =>
      each.isLearner ? { ...each, replaces: 3n } : each,
    )
    const joining = { name, peerUrls: [`http://${host}:1`], replaces }
    expect(outcome(() => requireFreeName(members, joining))).toBe(expected)
  },
)

describe('automatic promotion', () => {
  const plan = (word: string, autoPromote: boolean, replaces?: bigint) => {
    const { members, ...condition } = cluster(word)
    const known = members.map((member) =>
      member.isLearner && replaces !== undefined ? { ...member, replaces } : member,
    )
    const healing = planHealing({ ...condition, members: known }, 1n, { strict: true, autoPromote })
    return healing && [healing.learner.id, healing.replaced?.id]
  }

  test.each([
    ['vvl', true, undefined, [3n, undefined]],
    ['vvl', false, undefined, undefined],
    ['vvb', true, undefined, undefined],
    ['vdvl', false, 2n, [4n, 2n]],
    ['vvdl', false, 2n, undefined],
    ['vvl', false, 2n, undefined],
    ['vdvb', true, 2n, undefined],
    // The member to replace has already been removed.
    ['vvl', false, 9n, [3n, undefined]],
    ['vvl', true, 1n, [3n, undefined]],
  ])('in %s, promoting: %s, replacing %s: %s', (word, autoPromote, replaces, expected) => {
    expect(plan(word, autoPromote, replaces)).toEqual(expected)
  })
})

test('a member can only move to URLs that no other member uses', () => {
  const move = (id: bigint, url: string) => outcome(() => requireMovable(cluster('vv'), id, [url]))
  expect(move(1n, 'http://m1:1')).toBe('ok')
  expect(move(1n, 'http://m2:1')).toBe('peer-url-exists')
  expect(move(9n, 'http://new:1')).toBe('member-not-found')
})

test('new member URLs must have a host and port only', () => {
  expect(checkedPeerUrls(['https://b:2', ' http://[::1]:1 '])).toEqual([
    'http://[::1]:1',
    'https://b:2',
  ])
  const wrong = [[], ['x'], ['http://a'], ['http://a:1/'], ['http://a:99999'], ['unix://']]
  for (const urls of wrong) {
    expect(outcome(() => checkedPeerUrls(urls))).toBe('member-urls-invalid')
  }
})

test('a new member can have Unix socket URLs', () => {
  const urls = ['unix://localhost:2380', 'unixs:///run/peer.sock']
  expect(checkedPeerUrls(urls)).toEqual(urls)
})
