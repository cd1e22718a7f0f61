import { expect, test } from 'vitest'
import { anonymous } from '../../../src/base/caller.js'
import { bytes, rejection } from '../../support/requests.js'
import type { Store } from '../store-cluster.js'
import {
  enableAuthFor,
  put,
  schemaOf,
  setQuota,
  setSchema,
  startWithRules,
} from './rules-cluster.js'

const shop = { properties: { discount: { type: 'integer', maximum: 50 } } }
const prefix = bytes('shop/')

test('a schema is set only if the stored settings match, and is read on any member', async () => {
  await using started = await startWithRules(3)
  const { cluster, leader, wait } = started
  const follower = await cluster.follower()
  await wait(put(leader, 'shop/discount', '500'))
  await expect(wait(setSchema(follower, 'shop/', shop))).rejects.toThrow(
    'the stored settings do not match the schema of "shop/": "shop/discount" must be <= 50',
  )
  await wait(put(leader, 'shop/discount', '5'))
  await wait(setSchema(leader, 'shop/', shop))
  expect((await wait(follower.rules.schema({ prefix }))).schema).toEqual({
    ...schemaOf(shop),
    exactFormats: true,
  })
  await wait(leader.rules.change({ prefix, removeSchema: true }))
  await expect(wait(follower.rules.schema({ prefix }))).rejects.toThrow('"shop/" has no schema')
  await wait(put(follower, 'shop/discount', '500'))
})

test('a write during the check of a new schema is checked too', async () => {
  await using started = await startWithRules(1)
  const { leader: store, wait, checkerOf } = started
  checkerOf(store).before = () => put(store, 'shop/discount', '500')
  expect(await rejection(wait(setSchema(store, 'shop/', shop)))).toBe('schema-violation')
  expect((await wait(store.rules.list({}))).rules).toEqual([])
})

test('an invalid rule stays out of the log', async () => {
  await using started = await startWithRules(1)
  const { leader: store, wait } = started
  const { commit } = store.getRaftStatus()
  const changes = [
    () => store.rules.change({ prefix }),
    () => setSchema(store, 'shop', shop),
    () => setSchema(store, 'shop/', { type: 'no such type' }),
    () => setQuota(store, 'data/', {}),
  ]
  for (const change of changes) expect(await rejection(wait(change()))).toBe('invalid-rule')
  expect(store.getRaftStatus().commit).toBe(commit)
})

test('a member without a validator sets no schema', async () => {
  await using started = await startWithRules(1, { schemaChecker: undefined })
  const changed = setSchema(started.leader, 'shop/', shop)
  expect(await rejection(started.wait(changed))).toBe('schema-check-failed')
})

test('a member that has not published its version holds back no rule', async () => {
  await using started = await startWithRules(1)
  const { cluster, leader, wait } = started
  await wait(leader.cluster.addMember({ peerUrls: ['http://127.0.0.1:1'], isLearner: true }))
  await cluster.settled()
  await expect(wait(setQuota(leader, 'data/', { bytes: 1 }))).resolves.toBeDefined()
})

const setBytes = (store: Store, limit: number) =>
  store.rules.change({
    prefix,
    setQuota: { bytes: limit, writesPerSecond: 0 },
    keepWritesPerSecond: true,
  })
const setRate = (store: Store, writesPerSecond: number) =>
  store.rules.change({ prefix, setQuota: { bytes: 0, writesPerSecond }, keepBytes: true })

test('simultaneous changes of a prefix on different members all hold', async () => {
  await using started = await startWithRules(3)
  const { cluster, leader, wait } = started
  const follower = await cluster.follower()
  const changes = [
    setBytes(leader, 5000),
    setRate(follower, 20),
    setSchema(follower, 'shop/', shop),
  ]
  await wait(Promise.all(changes))
  expect((await wait(leader.rules.list({}))).rules).toMatchObject([
    { quota: { bytes: 5000, writesPerSecond: 20 }, schemaBytes: expect.toSatisfy((n) => n > 0) },
  ])
  expect((await wait(setBytes(leader, 0))).quota).toEqual({ bytes: 0, writesPerSecond: 20 })
  expect(await rejection(wait(setRate(leader, 0)))).toBe('invalid-rule')
  const removal = leader.rules.change({ prefix, removeQuota: true, keepBytes: true })
  expect(await rejection(wait(removal))).toBe('invalid-rule')
})

test.each([
  ['0.11.0', false],
  ['0.12.0', true],
])('beside a member of %s, a limit is kept', async (version, isKeptByApply) => {
  await using started = await startWithRules(3, {}, version)
  const { cluster, wait, required } = started
  const [store] = cluster.all() as [Store]
  await wait(setQuota(store, 'shop/', { bytes: 1, writesPerSecond: 20 }))
  expect(required).not.toContain('0.12.0')
  expect((await wait(setBytes(store, 5000))).quota).toEqual({ bytes: 5000, writesPerSecond: 20 })
  expect(required.has('0.12.0')).toBe(isKeptByApply)
})

test('a schema that expands needs 0.12.0 on every member', async () => {
  await using started = await startWithRules(3, {}, '0.11.0')
  const [store] = started.cluster.all() as [Store]
  const changed = store.rules.change({ prefix, setExpandingSchema: schemaOf(shop) })
  expect(await rejection(started.wait(changed))).toBe('not-capable')
})

test.each([
  ['0.11.0', false],
  ['0.12.0', true],
])(
  'with a member on %s, exact formats are %s, whatever the request says',
  async (version, isExact) => {
    await using started = await startWithRules(3, {}, version)
    const { cluster, wait } = started
    const [store, other] = cluster.all() as [Store, Store]
    const schema = {
      ...schemaOf({ properties: { url: { format: 'uri' } } }),
      exactFormats: !isExact,
    }
    await wait(store.rules.change({ prefix, setSchema: schema }))
    expect((await wait(other.rules.list({}))).exactFormats).toBe(isExact)
    expect((await wait(other.rules.schema({ prefix }))).schema?.exactFormats).toBe(isExact)
    await wait(put(other, 'shop/url', 'http://db:5432'))
    const [loose] = await wait(Promise.allSettled([put(other, 'shop/url', 'http://db:port')]))
    expect(loose.status).toBe(isExact ? 'rejected' : 'fulfilled')
  },
)

test('a schema defers references until it is set again without expanding', async () => {
  await using started = await startWithRules(1)
  const { leader: store, wait } = started
  await wait(store.rules.change({ prefix, setExpandingSchema: schemaOf(shop) }))
  expect((await wait(store.rules.list({}))).rules).toMatchObject([{ schemaExpands: true }])
  await wait(put(store, 'shop/discount', `\${DISCOUNT}`))
  expect(await rejection(wait(setSchema(store, 'shop/', shop)))).toBe('schema-violation')
  expect(await rejection(wait(put(store, 'shop/discount', '500')))).toBe('schema-violation')
})

test('only root changes rules, and others see those of the prefixes that they may read', async () => {
  await using started = await startWithRules(1)
  const { leader: store, wait, checkerOf } = started
  for (const name of ['shop/', 'shop/mine/', 'theirs/']) await wait(setSchema(store, name, shop))
  const asAnn = await wait(enableAuthFor(store, 'shop/mine/', 'shop/'))
  const { rules } = await wait(store.rules.list({}, asAnn))
  expect(rules.map((rule) => rule.prefix.toString())).toEqual(['shop/mine/'])
  await wait(store.rules.schema({ prefix: bytes('shop/mine/') }, asAnn))
  expect(await rejection(wait(store.rules.schema({ prefix }, asAnn)))).toBe('permission-denied')
  expect(await rejection(wait(store.rules.list({}, { caller: anonymous })))).toBe('user-name-empty')
  const changed = store.rules.change({ prefix, setSchema: schemaOf({}) }, asAnn)
  expect(await rejection(wait(changed))).toBe('permission-denied')
  expect(checkerOf(store).checks).toBe(3)
})

test('the reported use of a quota follows writes and compactions', async () => {
  await using started = await startWithRules(1)
  const { cluster, leader: store, wait } = started
  const listed = async () => (await wait(store.rules.list({ withUsage: true }))).rules[0]?.usedBytes
  const versionBytes = 256 + 'data/a'.length + 100
  const write = () => wait(put(store, 'data/a', 'x'.repeat(100)))
  await write()
  await wait(setQuota(store, 'data/', { bytes: 10_000 }))
  await cluster.clock.advance(10_000)
  expect(store.rules.quotas()).toEqual([
    {
      prefix: bytes('data/'),
      bytes: 10_000,
      writesPerSecond: 0,
      usedBytes: versionBytes,
      waitingWrites: 0,
    },
  ])
  await write()
  expect(store.rules.quotas()[0]?.usedBytes).toBe(2 * versionBytes)
  expect(await listed()).toBe(2 * versionBytes)
  await wait(store.compact({ revision: store.header().revision }))
  expect(await listed()).toBe(versionBytes)
  await write()
  await cluster.clock.advance(10_000)
  expect(store.rules.quotas()[0]?.usedBytes).toBe(2 * versionBytes)
  expect(cluster.troubles).toEqual([])
})
