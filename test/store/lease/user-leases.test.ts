import { expect, test, vi } from 'vitest'
import { anonymous, asProgram } from '../../../src/base/caller.js'
import { pause } from '../../../src/base/time/clock.js'
import { MemoryEngine } from '../../../src/store/engine/index.js'
import { KeyValueState, thisRelease } from '../../../src/store/mvcc/index.js'
import { LeaseTable } from '../../../src/store/mvcc/tables/lease-table.js'
import { Proposer } from '../../../src/store/proposer.js'
import { Command, CommandHeader } from '../../../src/wire/index.js'
import { bytes, rejection } from '../../support/requests.js'
import { type ClusterOptions, type Store, StoreCluster } from '../store-cluster.js'

const as = (user: string) => ({ caller: { ...anonymous, user } })
const userAdd = (name: string) => ({
  name,
  password: '',
  hashedPassword: '',
  options: { noPassword: true },
})
/** Room for ten times this many leases. */
const quotaFor = (limit: number) => ({
  limits: { maxTxnOperations: 128, maxRequestBytes: 1e6, quotaBytes: limit * 640 },
})
const heapFor = (limit: number) => ({
  memory: {
    limits: () => ({ availableBytes: 2 ** 40, heapBytes: limit * 10_000, rowCacheBytes: 0 }),
    onWarning: () => {},
  },
})

/** Users ann and bob may write under `a`, and ops is an administrator. Lease 1 predates authentication. */
async function start(options: ClusterOptions | ((id: bigint) => ClusterOptions), hasAuth = true) {
  const versions = new Set<string>()
  const cluster = await StoreCluster.start((id) => ({
    ...(typeof options === 'function' ? options(id) : options),
    onRequiredVersion: (version) => versions.add(version),
  }))
  const leader = await cluster.leader()
  for (const [id, store] of cluster.stores) {
    await cluster.wait(store.publish({ id, name: `m${id}`, peerUrls: [], clientUrls: [] }))
  }
  const change = (request) => cluster.wait(leader.auth.change(request))
  await change({ roleAdd: { name: 'a' } })
  const perm = { permType: 2, key: bytes('a'), rangeEnd: bytes('b') }
  await change({ roleGrantPermission: { name: 'a', perm } })
  for (const [user, role] of Object.entries({ root: 'root', ops: 'root', ann: 'a', bob: 'a' })) {
    await change({ userAdd: userAdd(user) })
    await change({ userGrantRole: { user, role } })
  }
  await cluster.wait(leader.leaseGrant({ id: 1n, ttl: 600 }))
  if (hasAuth) await change({ enable: {} })
  await cluster.settled()
  /** Sends all grants at once, spread over `stores`. Returns how many got each outcome. */
  const take = async (user: string, count: number, stores: readonly Store[] = cluster.all()) => {
    const grants = Array.from({ length: count }, (_, at) =>
      stores[at % stores.length].leaseGrant({ ttl: 600 }, as(user)).then(
        () => 'ok',
        ({ code }) => code,
      ),
    )
    const outcomes = Object.groupBy(await cluster.wait(Promise.all(grants)), String)
    return Object.fromEntries(Object.entries(outcomes).map(([code, all]) => [code, all.length]))
  }
  const usage = async (viewer: string, user = '') =>
    (await cluster.wait(leader.auth.leases.usage({ limit: 0, user }, as(viewer)))).users
  const dispose = () => cluster[Symbol.asyncDispose]()
  return { cluster, leader, change, take, usage, versions, [Symbol.asyncDispose]: dispose }
}

test('a user gets exactly its share of the quota, through any members, and harms nobody', async () => {
  await using setup = await start(quotaFor(5))
  const { cluster, leader, take } = setup
  expect(await take('ann', 20)).toEqual({ ok: 5, 'too-many-leases': 15 })
  expect(await take('bob', 5)).toEqual({ ok: 5 })
  expect(await take('ops', 8)).toEqual({ ok: 8 })
  await cluster.settled()
  const { commit } = leader.getRaftStatus()
  expect(await take('ann', 3)).toEqual({ 'too-many-leases': 3 })
  expect(leader.getRaftStatus().commit, 'further grants stay out of the log').toBe(commit)
  const hashes = await cluster.wait(Promise.all(cluster.all().map((store) => store.hash())))
  expect(new Set(hashes.map(({ hash }) => hash)).size).toBe(1)
})

test('a revoked or expired lease makes room, also on a member that has yet to apply that', async () => {
  await using setup = await start(quotaFor(2))
  const { cluster, leader, take } = setup
  for (const [id, ttl] of [
    [2n, 600],
    [3n, 5],
  ] as const) {
    await cluster.wait(leader.leaseGrant({ id, ttl }, as('ann')))
  }
  expect(await rejection(cluster.wait(leader.leaseGrant({ id: 2n }, as('ann'))))).toBe(
    'lease-exists',
  )
  const follower = await cluster.follower()
  await cluster.settled()
  cluster.stall(follower)
  await cluster.wait(leader.leaseRevoke({ id: 2n }, as('ann')))
  const taken = take('ann', 2, [follower])
  cluster.resume(follower)
  expect(await taken).toEqual({ ok: 1, 'too-many-leases': 1 })
  await cluster.clock.until(() => leader.storageStatus().leases === 2)
  expect(await take('ann', 1)).toEqual({ ok: 1 })
})

test("without a quota, the smallest member's memory is the room on every member", async () => {
  await using setup = await start((id) => heapFor(id === 2n ? 4 : 1000))
  expect(await setup.take('ann', 9)).toEqual({ ok: 4, 'too-many-leases': 5 })
})

test('members that are upgraded later learn the memory of the earlier ones', async () => {
  const release = { ...thisRelease, version: '0.11.0' }
  const { propose } = Proposer.prototype
  using _ = vi.spyOn(Proposer.prototype, 'propose').mockImplementation(function (
    this: Proposer,
    command,
    options,
  ) {
    // 0.11.0 stores the record without this field.
    const dropped = release.version === '0.11.0' &&
      command.publishMember && {
        publishMember: { ...command.publishMember, leaseCapacity: undefined },
      }
    return propose.call(this, { ...command, ...dropped }, options)
  })
  await using setup = await start((id) => ({
    ...heapFor(id === 2n ? 4 : 1000),
    ...(id === 3n && { release }),
  }))
  const { cluster } = setup
  const last = cluster.store(3n)
  release.version = thisRelease.version
  await cluster.wait(last.publish({ id: 3n, name: 'm3', peerUrls: [], clientUrls: [] }))
  await cluster.wait(pause(cluster.clock, 1000, undefined))
  expect(await setup.take('ann', 9, [last])).toEqual({ ok: 4, 'too-many-leases': 5 })
})

test.each([
  ['without authentication', {}, false],
  ['while a member runs 0.11.0', { release: { ...thisRelease, version: '0.11.0' } }, true],
])(
  '%s, leases have no user or limit, and a downgrade stays possible',
  async (_, third, hasAuth) => {
    await using setup = await start((id) => ({ ...quotaFor(2), ...(id === 3n && third) }), hasAuth)
    expect(await setup.take('ann', 4, [setup.cluster.store(1n)])).toEqual({ ok: 4 })
    expect(await setup.usage('root')).toEqual([])
    expect(setup.versions).not.toContain('0.12.0')
  },
)

test('only an administrator sees or revokes the leases of others', async () => {
  await using setup = await start(quotaFor(5))
  const { cluster, leader, take, usage } = setup
  await take('ann', 3)
  await take('ops', 2)
  await cluster.wait(leader.leaseGrant({ id: 2n, ttl: 600 }, as('bob')))
  await cluster.wait(leader.put({ key: bytes('a/shared'), lease: 2n }))
  const ann = { user: 'ann', leases: 3, limit: 5, isRemoved: false }
  expect(await usage('ann')).toEqual([ann])
  expect(await usage('ann', 'bob')).toEqual([])
  expect(await usage('ops')).toMatchObject([
    ann,
    { user: 'ops', limit: 0 },
    { user: '', leases: 1 },
    { user: 'bob' },
  ])
  const usersSeenBy = async (viewer: string, text = '') =>
    (await cluster.wait(leader.leased({ limit: 9, text }, as(viewer)))).leases.map(
      ({ user }) => user,
    )
  expect(await usersSeenBy('ann')).toEqual(['ann', 'ann', 'ann', ''])
  expect(await usersSeenBy('ann', 'bob')).toEqual([])
  expect(await usersSeenBy('ops', 'bob')).toEqual(['bob'])
  const denied = cluster.wait(leader.auth.leases.revoke({ user: 'bob' }, as('ann')))
  expect(await rejection(denied)).toBe('permission-denied')
})

test("a deleted user's leases stay, count for its name, and are revoked in batches", async () => {
  await using setup = await start(quotaFor(1100))
  const { cluster, leader, change, take, usage } = setup
  await take('ann', 1100, [leader])
  await change({ userDelete: { name: 'ann' } })
  expect(await take('ann', 3)).toEqual({ 'permission-denied': 3 })
  expect(await usage('root', 'ann')).toMatchObject([{ leases: 1100, isRemoved: true }])
  expect(await usage('ann')).toEqual([])
  await change({ userAdd: userAdd('ann') })
  expect(await take('ann', 1)).toEqual({ 'too-many-leases': 1 })
  const revoke = () => leader.auth.leases.revoke({ user: 'ann' }, asProgram)
  const { propose } = Proposer.prototype
  let mostAhead = 0
  using _ = vi.spyOn(Proposer.prototype, 'propose').mockImplementation(function (
    this: Proposer,
    ...args
  ) {
    mostAhead = Math.max(mostAhead, leader.status.proposals().pending)
    return propose.apply(this, args)
  })
  expect(await cluster.wait(revoke())).toMatchObject({ revoked: 1000, remaining: 100 })
  expect(mostAhead).toBe(199)
  expect(await cluster.wait(revoke())).toMatchObject({ revoked: 100, remaining: 0 })
  expect(leader.storageStatus().leases).toBe(1)
})

/** Ann owns `t/`. She has added `t/1` and `t/sub/lead`, who owns `t/sub/` and has added `t/sub/2`. */
async function startTeam(limit: number) {
  const setup = await start(quotaFor(limit))
  const { cluster, leader } = setup
  const changeUser = (actor: string, request: object) =>
    cluster.wait(leader.auth.changeUser(request, as(actor)))
  const add = (actor: string, name: string, own: string[] = []) =>
    changeUser(actor, { name, create: true, noPassword: true, own })
  await changeUser('root', { name: 'ann', own: ['t/'] })
  await add('ann', 't/1')
  await add('ann', 't/sub/lead', ['t/sub/'])
  await add('t/sub/lead', 't/sub/2')
  await cluster.settled()
  const revoke = (actor: string, user: string) =>
    cluster.wait(leader.auth.leases.revoke({ user }, as(actor)))
  return { ...setup, changeUser, add, revoke }
}

test("an owner's users share one limit, which replacing or nesting them does not raise", async () => {
  await using setup = await startTeam(5)
  const { cluster, take, add, changeUser, revoke } = setup
  expect(await take('t/1', 3)).toEqual({ ok: 3 })
  expect(await take('t/sub/2', 9)).toEqual({ ok: 2, 'too-many-leases': 7 })
  await changeUser('ann', { name: 't/1', remove: true })
  await add('ann', 't/3')
  await add('root', 't/by-root')
  await cluster.settled()
  expect(await take('t/3', 3)).toEqual({ 'too-many-leases': 3 })
  expect(await take('ann', 5)).toEqual({ ok: 5 })
  expect(await revoke('ann', 't/1')).toMatchObject({ revoked: 3, remaining: 0 })
  expect(await take('t/3', 6)).toEqual({ ok: 3, 'too-many-leases': 3 })
  expect(await take('t/by-root', 6)).toEqual({ ok: 5, 'too-many-leases': 1 })
  await cluster.settled()
  const hashes = await cluster.wait(Promise.all(cluster.all().map((store) => store.hash())))
  expect(new Set(hashes.map(({ hash }) => hash)).size).toBe(1)
})

test('a member that has restored a snapshot counts the same leases for a team', () => {
  const leases = new LeaseTable()
  const lease = (id: bigint, user: string) => ({ id, user, ttlSeconds: 5 })
  leases.replace([lease(1n, 't/a'), lease(2n, 't/b/c'), lease(3n, 'tt/a')])
  expect(leases.countUnder('t/')).toBe(2)
  leases.replace([lease(1n, 't/a')])
  expect(leases.countUnder('t/')).toBe(1)
})

test('an owner sees and revokes only the leases of ordinary users inside her prefix', async () => {
  await using setup = await startTeam(5)
  const { change, take, usage, add, revoke } = setup
  await add('root', 't/admin')
  await change({ userGrantRole: { user: 't/admin', role: 'root' } })
  for (const user of ['ann', 'bob', 't/1', 't/admin', 't/sub/2']) await take(user, 1)
  const namesSeenBy = async (viewer: string) => (await usage(viewer)).map(({ user }) => user)
  expect(await namesSeenBy('ann')).toEqual(['ann', 't/1', 't/sub/2'])
  expect(await namesSeenBy('t/sub/lead')).toEqual(['t/sub/2'])
  expect(await namesSeenBy('t/1')).toEqual(['t/1'])
  for (const [actor, user] of [
    ['ann', 'bob'],
    ['ann', 't/admin'],
    ['t/sub/lead', 't/1'],
    ['t/1', 't/1'],
  ]) {
    expect(await rejection(revoke(actor, user))).toBe('permission-denied')
  }
})

test('an owner skips a lease with a key outside her access, even one attached at the last moment', async () => {
  await using setup = await startTeam(5)
  const { cluster, leader, revoke } = setup
  for (const id of [2n, 3n, 4n]) await cluster.wait(leader.leaseGrant({ id, ttl: 600 }, as('t/1')))
  await cluster.wait(leader.put({ key: bytes('t/key'), lease: 2n }))
  await cluster.wait(leader.put({ key: bytes('other'), lease: 3n }))
  const { propose } = Proposer.prototype
  const proposed = []
  using _ = vi.spyOn(Proposer.prototype, 'propose').mockImplementation(function (
    this: Proposer,
    command,
    options,
  ) {
    const id = command.leaseRevoke?.id
    if (id !== undefined) proposed.push(id)
    if (id === 4n) void leader.put({ key: bytes('other/late'), lease: id })
    return propose.call(this, command, options)
  })
  expect(await revoke('ann', 't/1')).toMatchObject({ revoked: 1, remaining: 0 })
  expect(proposed).toEqual([2n, 4n])
  const { kvs } = await cluster.wait(leader.range({ key: bytes('a'), rangeEnd: bytes('z') }))
  expect(kvs.map(({ key }) => String(key))).toEqual(['other', 'other/late'])
})

test("an owner's revocation spares a lease whose ID another user has taken meanwhile", async () => {
  await using setup = await startTeam(5)
  const { cluster, leader, revoke } = setup
  await cluster.wait(leader.leaseGrant({ id: 2n, ttl: 600 }, as('t/1')))
  const { propose } = Proposer.prototype
  using _ = vi.spyOn(Proposer.prototype, 'propose').mockImplementationOnce(async function (
    this: Proposer,
    ...args
  ) {
    await leader.leaseRevoke({ id: 2n })
    await leader.leaseGrant({ id: 2n, ttl: 600 }, as('bob'))
    return propose.apply(this, args)
  })
  expect(await revoke('ann', 't/1')).toMatchObject({ revoked: 0, remaining: 0 })
  expect(await setup.usage('bob')).toMatchObject([{ leases: 1 }])
})

test('apply records a user only if the entry says so, and decides at its own position', async () => {
  const engine = new MemoryEngine()
  let state = await KeyValueState.open(engine)
  const apply = async (command: object, header = {}) => {
    const entry = Command.create({ ...command, header: CommandHeader.create(header) })
    const outcome = await state.apply(
      state.appliedIndex + 1,
      1,
      Command.decode(Command.encode(entry)),
    )
    state.commit()
    state = await KeyValueState.open(engine)
    return (outcome.response as { code?: string }).code
  }
  const grant = (id: bigint, header: object) => apply({ leaseGrant: { id, ttl: 5 } }, header)
  for (const name of ['root', 'änn']) await apply({ changeAuth: { userAdd: userAdd(name) } })
  await apply({ changeAuth: { userGrantRole: { user: 'root', role: 'root' } } })
  await apply({ changeAuth: { enable: {} } })
  expect(await grant(1n, { user: 'gone' }), 'as in an old log').toBeUndefined()
  expect(await grant(2n, { user: 'gone', leaseLimit: 0 })).toBe('permission-denied')
  expect(await grant(2n, { user: 'änn', leaseLimit: 1 })).toBeUndefined()
  const checkpoints = [{ id: 2n, remainingTtl: 3 }]
  await apply({ leaseCheckpoint: { checkpoints } }, { allRights: true })
  expect([1n, 2n].map((id) => state.leases.get(id)?.user)).toEqual([undefined, 'änn'])
  expect(engine.get('m')?.[0], 'the row format').toBe(7)
  expect(await grant(3n, { user: 'änn', leaseLimit: 1 })).toBe('too-many-leases')
  const revoke = (id: bigint) =>
    apply({ leaseRevoke: { id } }, { allRights: true, leaseUser: 'änn' })
  expect([await revoke(1n), await revoke(2n)]).toEqual(['lease-not-found', undefined])
})
