import { expect, test } from 'vitest'
import {
  admit,
  isSecondCluster,
  learnFrom,
  newIdentities,
  relationTo,
  supports,
  upgradedBit,
} from '../../../src/member/admission/identities.js'
import { Introduction } from '../../../src/wire/index.js'

const pairs = (directories: object) =>
  Object.entries(directories).map(([member, id]) => [BigInt(member), BigInt(id)] as const)

const standing = (directories: object, more = {}) => ({
  ...newIdentities(10n),
  admitted: new Map(pairs(directories)),
  bootstrapId: 0n,
  restoredHash: 0,
  ...more,
})

const introduction = (directories: object, more = {}) =>
  Introduction.create({
    directoryId: 20n,
    admitted: pairs(directories).map(([memberId, directoryId]) => ({ memberId, directoryId })),
    ...more,
  })

const recorded = { bootstrapId: 7n }
const upgraded = { upgraded: true }

test.each([
  ['the same record', { 1: 10 }, recorded, { 2: 20 }, recorded, 'same'],
  ['another record', { 1: 10 }, recorded, { 1: 10, 2: 20 }, { bootstrapId: 8n }, 'foreign'],
  ['no record yet, and a common directory', { 1: 10 }, recorded, { 1: 10, 2: 20 }, {}, 'same'],
  ['no record yet, and nothing in common', { 1: 10 }, recorded, { 2: 20 }, upgraded, 'foreign'],
  ['a fork after the record', { 1: 10, 3: 30 }, recorded, { 2: 20, 3: 31 }, recorded, 'foreign'],
  [
    'a fork in an upgraded cluster',
    { 1: 10, 3: 30 },
    { ...upgraded, ...recorded },
    { 2: 20, 3: 31 },
    { ...upgraded, ...recorded },
    'foreign',
  ],
  [
    'another restore and the same empty member',
    { 1: 10, 3: 30 },
    { restoredRevision: 5, restoredHash: 1 },
    { 2: 20, 3: 30 },
    { restoredRevision: 5, restoredHash: 2 },
    'foreign',
  ],
  ['a new ID from an upgrade', { 2: 21 }, recorded, { 2: upgradedBit | 20n }, recorded, 'same'],
  ['a second upgrade', { 1: 10, 2: 21 }, upgraded, { 2: 20 }, upgraded, 'same'],
  [
    'another upgraded cluster',
    { 1: 10 },
    { ...upgraded, ...recorded },
    { 2: 20 },
    { ...upgraded, bootstrapId: 8n },
    'foreign',
  ],
])('a peer with %s', (_, ours, own, theirs, peer, relation) => {
  expect(relationTo(standing(ours, own), introduction(theirs, peer))).toBe(relation)
})

test.each([
  [{ restoredRevision: 5, restoredHash: 1 }, 'pending'],
  [{ restoredRevision: 5, restoredHash: 2 }, 'foreign'],
  [{ restoredRevision: 6, restoredHash: 1 }, 'foreign'],
  // 0.4.0 reports no hash.
  [{ restoredRevision: 5 }, 'pending'],
])('a restored directory meets a peer with %j', (peer, relation) => {
  const own = standing({}, { restoredRevision: 5, restoredHash: 1 })
  expect(relationTo(own, introduction({}, peer))).toBe(relation)
  expect(relationTo(own, introduction({ 2: 20 }, peer))).toBe(relation)
})

test.each([
  ['two intact peers and a new one', [2n, 3n], [4n], true],
  ['two intact peers', [2n, 3n], [], false],
  ['one intact peer and three new ones', [2n], [3n, 4n, 5n], false],
])('one of five initial members is confirmed by %s', (_, intact, empty, isAdmitted) => {
  const initialIds = [1n, 2n, 3n, 4n, 5n]
  const voters = initialIds.map((memberId) => ({ memberId }))
  const supporters = new Map([
    ...intact.map((id) => [id, introduction({ 2: 20 }, { voters })] as const),
    ...empty.map((id) => [id, introduction({}, { voters })] as const),
  ])
  const candidate = { memberId: 1n, initialIds, isFirstStart: false }
  expect(admit(standing({}), candidate, supporters) !== undefined).toBe(isAdmitted)
})

const restored = { restoredRevision: 5, restoredHash: 1 }
const otherBackup = { restoredRevision: 6 }
const running = { 1: 10 }

test.each([
  ['running, an empty peer', running, {}, {}, {}, 'pending'],
  ['running, a partial match', { 1: 10, 3: 30 }, {}, { 1: 10, 3: 31 }, {}, 'foreign'],
  ['upgraded, a restored peer', running, upgraded, running, restored, 'same'],
  ['restored, an upgraded peer', running, restored, running, upgraded, 'same'],
  ['empty, a stranger', {}, {}, { 2: 20 }, {}, 'pending'],
  ['empty, a peer that knows this directory', {}, {}, {}, { yourDirectoryId: 10n }, 'pending'],
  ['empty, a peer that knows another', {}, {}, {}, { yourDirectoryId: 11n }, 'replaced'],
  ['empty, a peer that saw it run', {}, {}, {}, { youTookPart: true }, 'replaced'],
  ['restoring, a peer that saw it run', {}, restored, {}, { youTookPart: true }, 'foreign'],
  ['restoring, an empty peer', {}, restored, {}, {}, 'pending'],
  ['restoring, a cluster that started empty', {}, restored, { 2: 20 }, {}, 'foreign'],
  ['restoring, an upgraded cluster', {}, restored, { 2: 20 }, upgraded, 'pending'],
])('own state and peer: %s', (_, ours, own, theirs, peer, relation) => {
  expect(relationTo(standing(ours, own), introduction(theirs, peer))).toBe(relation)
})

const registered = (directories: object) => ({ registered: new Map(pairs(directories)) })

test.each([
  ['an empty peer', restored, introduction({}), registered({ 2: 20 })],
  ['a peer of the same bootstrap', {}, introduction(running), registered({ 2: 20 })],
  ['one more peer', registered({ 1: 10, 3: 30 }), introduction({}), registered({ 2: 20, 3: 30 })],
  ['a second directory', registered({ 2: 21 }), introduction({}), undefined],
  ['a foreign peer', {}, introduction({ 2: 20 }), undefined],
  ['another backup', restored, introduction({}, otherBackup), undefined],
])('what a running member stores about %s', (_, own, peer, stored) => {
  expect(learnFrom(standing(running, own), 2n, peer, false)).toEqual(stored)
})

test('the new directory of a peer that has run is not stored', () => {
  expect(learnFrom(standing(running), 2n, introduction({}), true)).toBeUndefined()
})

test.each([
  [{ yourDirectoryId: 10n }, true],
  [{}, false],
])('a peer with %o supports the directory: %s', (peer, expected) => {
  expect(supports(standing({}), introduction({}, peer))).toBe(expected)
})

/** Member 1 of three, with supporters whose IDs start at 2. */
const admittance = (own: object, candidate: object, peers: Introduction[]) =>
  admit(
    standing({}, own),
    { memberId: 1n, initialIds: [1n, 2n, 3n], mayCreate: () => true, ...candidate },
    new Map(peers.map((peer, at) => [BigInt(at + 2), peer])),
  )
const admittedWith = (directories: object, more = {}) => ({
  admitted: new Map(pairs(directories)),
  restoredRevision: 0,
  restoredHash: 0,
  upgraded: false,
  ...more,
})
const both = { 1: 10, 2: 20 }
const added = { initialIds: [2n, 3n] }
const needsData = { mayCreate: () => false }

test.each([
  ['a quorum', {}, {}, [{}], admittedWith(both)],
  ['half of the members', {}, { initialIds: [1n, 2n, 3n, 4n] }, [{}], undefined],
  ['a peer that is not listed', {}, { initialIds: [1n, 3n, 4n] }, [{}], undefined],
  ['a member that expects data', {}, needsData, [{}], undefined],
  ['a peer that expects data', {}, {}, [{ expectsData: true }], undefined],
  ['its own backup', restored, needsData, [{ expectsData: true }], admittedWith(both, restored)],
  [
    'an empty peer and a restored one',
    {},
    {},
    [{}, { ...restored, directoryId: 30n }],
    admittedWith({ ...both, 3: 30 }, restored),
  ],
  ['two backups', {}, needsData, [restored, otherBackup], admittedWith(both, restored)],
  ['an added member', {}, added, [{}, {}], undefined],
])('a bootstrap with %s', (_, own, candidate, peers, expected) => {
  const supporters = peers.map((peer) => introduction({}, peer))
  expect(admittance(own, candidate, supporters)).toEqual(expected)
})

const withVoters = (ids: bigint[], directories: object = { 2: 20 }, more = {}) =>
  introduction(directories, { voters: ids.map((memberId) => ({ memberId })), ...more })

test.each([
  ['an initial member', {}, {}, withVoters([1n, 2n, 3n]), false],
  ['a member of its bootstrap', {}, {}, withVoters([1n, 2n, 3n], both), true],
  ['a confirmed first start', {}, { isFirstStart: true }, withVoters([1n, 2n, 3n]), true],
  ['a restored member', restored, {}, withVoters([1n, 2n, 3n]), true],
  ['an added voter', {}, added, withVoters([1n, 2n, 3n]), true],
  ['an added learner', {}, added, withVoters([2n, 3n]), false],
  ['the only other voter', {}, {}, withVoters([1n, 2n]), true],
])('whether one running peer admits %s', (_, own, candidate, peer, isAdmitted) => {
  expect(admittance(own, candidate, [peer])).toEqual(isAdmitted ? admittedWith(both) : undefined)
})

test('the voters are those of the most advanced peer', () => {
  const behind = withVoters([1n, 2n, 3n])
  const ahead = withVoters([1n, 2n, 3n, 4n, 5n], { 2: 20 }, { appliedIndex: 9 })
  expect(admittance({}, {}, [behind, behind])).toEqual(admittedWith(both))
  expect(admittance({}, {}, [behind, ahead])).toBeUndefined()
  expect(admittance({}, {}, [ahead, behind])).toBeUndefined()
})

test.each([
  [[1n, 2n, 3n], [2n], false],
  [[1n, 2n, 3n], [2n, 3n], true],
  [[1n, 2n], [2n], true],
  [[1n], [2n], true],
])('the voters %s are outvoted by %s: %s', (voters, foreign, expected) => {
  expect(isSecondCluster(voters, new Set(foreign))).toBe(expected)
})
