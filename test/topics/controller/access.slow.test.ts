import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest'
import { anonymous } from '../../../src/base/caller.js'
import { BcryptPasswords } from '../../../src/store/index.js'
import { topicKey } from '../../../src/topics/controller/metadata/metadata-schema.js'
import { brokerCallsId } from '../../../src/topics/controller/routing/broker-calls.js'
import {
  AppendRequest,
  AuthUserAddRequest,
  AuthUserChangePasswordRequest,
  BrokerRequest,
  CreateTopicRequest,
  DeleteTopicRequest,
  DescribeQuorumRequest,
  ExportRecordsRequest,
  ListTopicsRequest,
  Permission,
  PermissionType,
  ReadRequest,
} from '../../../src/wire/index.js'
import { SimulatedTopic } from './simulated-topic.js'

const leader = 1n
const entry = 3n
const key = topicKey('orders')

const addUser = (name) => ({ userAdd: AuthUserAddRequest.create({ name, password: 'old' }) })
const grant = (permType) => ({
  roleGrantPermission: { name: 'shop', perm: Permission.create({ key, permType }) },
})
const removal = { userDelete: { name: 'ann' } }
const newPassword = {
  userChangePassword: AuthUserChangePasswordRequest.create({ name: 'ann', password: 'new' }),
}
const unrelated = { roleAdd: { name: 'other' } }

// The simulated clock cannot wait for bcrypt's worker thread.
beforeAll(() => {
  let salt = 0
  const { prototype } = BcryptPasswords
  vi.spyOn(prototype, 'hash').mockImplementation(async (password) => `${salt++}:${password}`)
  vi.spyOn(prototype, 'matches').mockImplementation(async (password, hash) =>
    hash.endsWith(`:${password}`),
  )
})
afterAll(() => void vi.restoreAllMocks())

/** Ann may use `orders`, which has one record and is hosted only by `leader`. She calls `entry`. */
async function setUp({ enables = true } = {}) {
  const topic = await SimulatedTopic.withReplicas(1)
  const { clock } = topic
  const { topicId } = await topic.describe()
  const change = async (...changes) => {
    for (const each of changes) await clock.complete(topic.at(2n).store.auth.change(each))
    await clock.advance(200)
  }
  await topic.append('one')
  await change(addUser('root'), { userGrantRole: { user: 'root', role: 'root' } })
  await change(addUser('ann'), { roleAdd: { name: 'shop' } }, grant(PermissionType.READWRITE))
  await change({ userGrantRole: { user: 'ann', role: 'shop' } })
  if (enables) await change({ enable: {} })
  const { topics, store } = topic.at(entry)
  const { auth } = store
  const certificate = (commonName = 'ann') => auth.identify(() => ({ commonName }))
  const logIn = async (name = 'ann', password = 'old') => {
    const { token } = await clock.complete(auth.authenticate({ name, password }))
    return auth.identify(() => ({ token }))
  }
  const outcomeOf = (request) =>
    clock.complete(request).then(
      () => 'served',
      (error) => error.code,
    )
  const read = ReadRequest.create({ topic: 'orders' })
  const append = AppendRequest.create({ topic: 'orders', records: [Buffer.from('from ann')] })
  const wait = { partitions: [{ topic: 'orders', topicId, partition: 0, offset: 1 }], waitMs: 1 }
  const quorum = DescribeQuorumRequest.create({ name: 'orders' })
  const appendMany = async (options) => {
    const request = { topic: 'orders', topicId, batches: [append] }
    return Promise.all(await topics.appendMany(request, options))
  }
  const outcomes = async (caller) => ({
    waitIsReady: (await clock.complete(topics.wait(wait, { caller }))).ready.length > 0,
    read: await outcomeOf(topics.read(read, { caller })),
    follow: await outcomeOf(topics.follow(read, { caller }).next()),
    quorum: await outcomeOf(topics.quorum(quorum, { caller })),
    append: await outcomeOf(topics.append(append, { caller })),
    appendMany: await outcomeOf(appendMany({ caller })),
  })
  /** Cuts a member off from the key-value store's group only. */
  const lag = async (id) => {
    topic.network().isolate(id)
    await clock.advance(5000)
  }
  return {
    topic,
    topicId,
    topics,
    change,
    certificate,
    logIn,
    outcomeOf,
    outcomes,
    lag,
    read,
    append,
    appendMany,
  }
}

function all(outcome) {
  const waitIsReady = outcome !== 'served'
  const appends = { append: outcome, appendMany: outcome }
  return { waitIsReady, read: outcome, follow: outcome, quorum: outcome, ...appends }
}

describe('through a member that has missed a grant', () => {
  const quorum = DescribeQuorumRequest.create({ name: 'orders' })
  const requests = {
    read: ({ topics, read }, options) => topics.read(read, options),
    follow: ({ topics, read }, options) => topics.follow(read, options).next(),
    append: ({ topics, append }, options) => topics.append(append, options),
    appendMany: ({ appendMany }, options) => appendMany(options),
    quorum: ({ topics }, options) => topics.quorum(quorum, options),
    list: ({ topics }, options) => topics.catalog.list(ListTopicsRequest.create({}), options),
    async wait({ topics, topicId }, options) {
      const partitions = [{ topic: 'orders', topicId, partition: 0, offset: 1 }]
      expect(await topics.wait({ partitions, waitMs: 1 }, options)).toEqual({ ready: [] })
    },
  }

  /** Ann has no role on `entry`, and is root everywhere else. */
  async function afterGrant(...later) {
    const setup = await setUp()
    await setup.change({ userRevokeRole: { name: 'ann', role: 'shop' } })
    const caller = await setup.logIn()
    setup.topic.network().isolate(entry)
    await setup.change({ userGrantRole: { user: 'ann', role: 'root' } }, ...later)
    setup.topic.heal()
    return { ...setup, caller }
  }

  test.each(Object.keys(requests))('%s is served', async (name) => {
    const setup = await afterGrant()
    expect(await setup.outcomeOf(requests[name](setup, { caller: setup.caller }))).toBe('served')
  })

  test('a token that was revoked after the grant is rejected', async () => {
    const { topics, append, caller, outcomeOf } = await afterGrant(newPassword)
    expect(await outcomeOf(topics.append(append, { caller }))).toBe('invalid-auth-token')
  })
})

describe('through a member that lags', () => {
  const denied = 'permission-denied'
  const invalid = 'invalid-auth-token'
  const revocation = { roleRevokePermission: { role: 'shop', key, rangeEnd: Buffer.of() } }
  const readdition = [removal, addUser('ann'), { userGrantRole: { user: 'ann', role: 'shop' } }]

  test.each([
    ['the user is removed', [removal], invalid, denied],
    ['the role is revoked', [{ userRevokeRole: { name: 'ann', role: 'shop' } }], denied, denied],
    ['the role is deleted', [{ roleDelete: { role: 'shop' } }], denied, denied],
    ['the permission is revoked', [revocation], denied, denied],
    ['the password changes', [newPassword], invalid, 'served'],
    ['the user is re-created', readdition, invalid, 'served'],
    ['another role is added', [unrelated], 'served', 'served'],
    ['authentication is disabled', [removal, { disable: {} }], 'served', 'served'],
  ])('the leader decides after %s', async (_name, changes, withToken, withCertificate) => {
    const { topic, change, certificate, logIn, outcomes, lag } = await setUp()
    const token = await logIn()
    await lag(entry)
    await change(...changes)
    expect(await outcomes(token)).toEqual(all(withToken))
    const waitIsReady = withToken === 'served' || withCertificate !== 'served'
    expect(await outcomes(certificate())).toEqual({ ...all(withCertificate), waitIsReady })
    const appended = [withToken, withCertificate].filter((each) => each === 'served')
    expect(await topic.read()).toHaveLength(1 + 2 * appended.length)
  })

  test('a user who may only read any more cannot append', async () => {
    const { change, certificate, outcomes, lag } = await setUp()
    await lag(entry)
    await change(grant(PermissionType.READ))
    expect(await outcomes(certificate())).toEqual({
      ...all('served'),
      append: denied,
      appendMany: denied,
    })
  })

  test('a signed token is bound to its auth revision', async () => {
    const { topic, change, outcomes, lag } = await setUp()
    const { authRevision } = topic.at(entry).store.auth.status()
    await lag(entry)
    await change(unrelated)
    const caller = { ...anonymous, user: 'ann', authRevision }
    expect(await outcomes(caller)).toEqual(all('auth-revision-old'))
  })

  test('enabling authentication ends anonymous access, but not that of a certificate', async () => {
    const { topics, change, outcomes, outcomeOf, lag, append } = await setUp({ enables: false })
    await lag(entry)
    await change({ enable: {} })
    expect(await outcomes(anonymous)).toEqual(all('user-name-empty'))
    const appendAs = (certificateName) =>
      outcomeOf(topics.append(append, { caller: { ...anonymous, certificateName } }))
    expect([await appendAs('ann'), await appendAs('bob')]).toEqual(['served', denied])
  })

  test('exporting records requires the root role', async () => {
    const { topics, topicId, change, certificate, outcomeOf, lag } = await setUp()
    const request = ExportRecordsRequest.create({ topic: 'orders', topicId })
    const exportRecords = () => outcomeOf(topics.exportRecords(request, { caller: certificate() }))
    await change({ userGrantRole: { user: 'ann', role: 'root' } })
    await lag(entry)
    await change(unrelated)
    expect(await exportRecords()).toBe('served')
    await change({ userRevokeRole: { name: 'ann', role: 'root' } })
    expect(await exportRecords()).toBe(denied)
  })

  test('a running follow outlives a password change, but not its user', async () => {
    const { topic, topics, change, logIn, outcomeOf, lag, read } = await setUp()
    const caller = await logIn()
    await lag(entry)
    const following = topics.follow(read, { caller })
    const nextAfter = async (each) => {
      const next = following.next()
      await change(each)
      const outcome = next.then(({ value }) => `${value.records}`).catch((error) => error.code)
      await topic.append('two')
      return topic.clock.complete(outcome)
    }
    expect(await outcomeOf(following.next())).toBe('served')
    expect(await nextAfter(newPassword)).toBe('two')
    expect(await nextAfter(removal)).toBe(denied)
  })

  test('a read that waits outlives a password change', async () => {
    const { topic, topics, change, logIn, outcomeOf, read } = await setUp()
    const reading = topics.read({ ...read, offset: 1, waitMs: 9000 }, { caller: await logIn() })
    await change(newPassword)
    await topic.append('two')
    expect(await outcomeOf(reading)).toBe('served')
  })

  test('a resent append that is denied reports that it may have been stored', async () => {
    const { topic, topics, change, certificate, outcomeOf, lag, append } = await setUp()
    await lag(entry)
    topic.network(brokerCallsId).cut(leader, entry)
    const appending = topics.append({ ...append, producerId: 1n }, { caller: certificate() })
    await change(removal)
    topic.network(brokerCallsId).mend(leader, entry)
    expect(await outcomeOf(appending)).toBe('leader-failed')
  })

  test.each([
    ['create', CreateTopicRequest.create({ name: 'orders', partitions: 1, replicationFactor: 1 })],
    ['delete', DeleteTopicRequest.create({ name: 'orders' })],
  ])('%s rejects a token that turns out to be revoked', async (method, request) => {
    const { topic, topics, change, logIn, outcomeOf, lag } = await setUp()
    const caller = await logIn()
    await lag(entry)
    await change(newPassword)
    topic.heal()
    expect(await outcomeOf(topics[method](request, { caller }))).toBe(invalid)
  })
})

test('a leader that lags serves a new user and a new password', async () => {
  const { change, certificate, logIn, outcomes, lag } = await setUp()
  await lag(leader)
  await change(addUser('bob'), { userGrantRole: { user: 'bob', role: 'shop' } }, newPassword)
  expect(await outcomes(certificate('bob'))).toEqual(all('served'))
  for (const caller of [await logIn('bob'), await logIn('ann', 'new')]) {
    expect(await outcomes(caller)).toEqual({ ...all('served'), waitIsReady: true })
  }
})

test('a leader that lags serves anonymous clients once authentication is disabled', async () => {
  const { change, outcomes, lag } = await setUp()
  await lag(leader)
  await change({ disable: {} })
  expect(await outcomes(anonymous)).toEqual(all('served'))
})

test('users need no quorum of the key-value store', async () => {
  const { logIn, outcomes, lag } = await setUp()
  const caller = await logIn()
  for (const id of [leader, entry]) await lag(id)
  expect(await outcomes(caller)).toEqual(all('served'))
})

test('a leader serves a request without an admission, as a member sends for itself', async () => {
  const { topic, outcomeOf, append } = await setUp()
  const request = BrokerRequest.create({ append: { ...append, topic: '' }, groupId: topic.groupId })
  const transport = topic.network(brokerCallsId).transportOf(entry)
  const { signal } = new AbortController()
  expect(
    await outcomeOf(transport.sendRequest(leader, BrokerRequest.encode(request), signal)),
  ).toBe('served')
})
