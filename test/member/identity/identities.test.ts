import { expect, test } from 'vitest'
import {
  admit,
  newIdentities,
  relationTo,
  upgradedBit,
} from '../../../src/member/identity/identities.js'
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
