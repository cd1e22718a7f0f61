// The requests that fill a fixture. Extend them when a release stores something new.

import { freePort } from '../../src/embed/testing/free-ports.js'
import {
  AuthService,
  ClusterService,
  HistoryService,
  KvService,
  LeaseService,
  MaintenanceService,
  TopicsService,
} from '../../src/wire/generated/services.js'
import {
  AlarmAction,
  AlarmType,
  Compare,
  DeleteRangeRequest,
  Permission,
  PermissionType,
  PutRequest,
  RequestOp,
  TxnRequest,
} from '../../src/wire/index.js'
import { bytes } from '../support/requests.js'
import { waitFor } from '../support/wait-for.js'
import { type FixtureClient, passwordOf } from './fixture-client.js'
import { type Features, producerAppends, producerId } from './fixture-contents.js'

export const checkpointedLease = { id: 0x7fff_ffff_ffff_fff0n, ttl: 86_400 }
/** A value that must not have reached the engine's files at the kill. */
export const walOnlyValue = 'only in the WAL'

const mebibyte = Buffer.alloc(1024 * 1024)

export async function detectFeatures(client: FixtureClient): Promise<Features> {
  const implemented = async (status: Promise<string>) => (await status) !== 'UNIMPLEMENTED'
  return {
    alarms: await implemented(client.statusOf(MaintenanceService.alarm)),
    auth: await implemented(client.statusOf(AuthService.userList)),
    membership: await implemented(client.statusOf(ClusterService.memberRemove)),
    topics: await implemented(client.statusOf(TopicsService.listTopics)),
    revisionInfo: await implemented(client.statusOf(HistoryService.info)),
  }
}

/** Writes what ends up in the engine's files: LevelDB tables, the saved index or a snapshot. */
export async function writeStoredPart(client: FixtureClient, features: Features): Promise<void> {
  await client.send(LeaseService.leaseGrant, checkpointedLease)
  await withReason(client, 'outlives its revision', () =>
    client.put('checkpointed', 'value', checkpointedLease.id),
  )
  await writeHistory(client)
  if (features.membership) {
    const peerUrls = [`http://127.0.0.1:${await freePort()}`]
    const { member } = await client.send(ClusterService.memberAdd, { peerUrls, isLearner: true })
    await client.send(ClusterService.memberRemove, { id: member.id })
  }
  if (features.topics) await writeTopics(client)
  else await client.put('__metastore/user-key', 'written before the prefix was reserved')
  if (features.auth) await writeUsers(client)
  if (features.revisionInfo) await writeRevisionInfo(client)
}

/** Releases without revision info ignore the reason. */
async function withReason<T>(
  client: FixtureClient,
  reason: string,
  write: () => Promise<T>,
): Promise<T> {
  client.metadata.set('metastore-reason-bin', Buffer.from(reason))
  try {
    return await write()
  } finally {
    client.metadata.remove('metastore-reason-bin')
  }
}

/** Adds a second author, a reason, a rollback and a lease expiry. */
async function writeRevisionInfo(client: FixtureClient): Promise<void> {
  const key = bytes('txn/authored')
  await client.logIn('alice')
  const targetRevision = await withReason(client, 'größer ✓', () => client.put(key, 'good'))
  await client.logIn('root')
  await client.put(key, 'bad')
  await withReason(client, 'undo', () =>
    client.send(HistoryService.rollback, { key, targetRevision }),
  )
  await client.send(LeaseService.leaseGrant, { id: 4n, ttl: 1 })
  await client.put('expired', 'four', 4n)
  await waitFor('the lease has expired', async () => {
    return (await client.send(KvService.range, { key: bytes('expired') })).count === 0
  })
}

async function writeHistory(client: FixtureClient): Promise<void> {
  // Enough changes for the key index to be saved.
  const churn = Array.from({ length: 100 }, (_, i) => putOp(`churn/${i}`, ''))
  for (let i = 0; i < 200; i++) await client.send(KvService.txn, { success: churn })
  await client.send(KvService.txn, { success: [deleteOp('churn/', 'churn0')] })
  await client.put('a', 'compacted')
  await client.put('recreated', 'first life')
  const revision = await client.put('a', 'first')
  await client.put(Buffer.of(0, 255, 0, 128, 10), Buffer.of(255, 0, 254, 1))
  await client.put('empty', '')
  await client.put('large', Buffer.alloc(300_000, 'large value '))
  const success = ['txn/c', 'txn/a', 'txn/b'].map((key) => putOp(key, key))
  await client.send(KvService.txn, { success: [...success, deleteOp('recreated')] })
  await client.put('recreated', 'second life')
  await client.send(KvService.deleteRange, { key: bytes('txn/a'), rangeEnd: bytes('txn/c') })
  await client.send(KvService.compact, { revision, physical: true })
}

async function writeTopics(client: FixtureClient): Promise<void> {
  const create = (name: string, partitions: number) =>
    client.send(TopicsService.createTopic, { name, partitions, replicationFactor: 1 })
  await create('deleted', 1)
  await client.send(TopicsService.deleteTopic, { name: 'deleted' })
  await create('orders', 2)
  const config = [{ name: 'retention.bytes', value: '1000000000' }]
  await client.send(TopicsService.alterTopicConfig, { name: 'orders', config })
  for (let sequence = 0; sequence < producerAppends - 1; sequence++) await produce(client, sequence)
  // After 8 MiB a partition writes a checkpoint, which includes its producers.
  for (let i = 0; i < 9; i++) {
    await client.send(TopicsService.append, { topic: 'orders', records: [mebibyte] })
  }
}

async function produce(client: FixtureClient, sequence: number): Promise<void> {
  for (const partition of [0, 1]) {
    const records = [bytes(`order ${partition}/${sequence}`), Buffer.of(0, 255), Buffer.of()]
    const request = { topic: 'orders', partition, producerId, sequence, records }
    await client.send(TopicsService.append, request)
  }
}

async function writeUsers(client: FixtureClient): Promise<void> {
  for (const name of ['root', 'alice']) {
    await client.send(AuthService.userAdd, { name, password: passwordOf(name) })
  }
  await client.send(AuthService.userAdd, { name: 'no-password', options: { noPassword: true } })
  for (const name of ['root', 'app', 'deleted']) await client.send(AuthService.roleAdd, { name })
  await grant(client, PermissionType.READ, 'a', '')
  await grant(client, PermissionType.READWRITE, 'txn/', 'txn0')
  await client.send(AuthService.userGrantRole, { user: 'root', role: 'root' })
  await client.send(AuthService.userGrantRole, { user: 'alice', role: 'app' })
  await client.send(AuthService.authEnable)
  await client.logIn('root')
}

function grant(client: FixtureClient, permType: number, key: string, rangeEnd: string) {
  const perm = Permission.create({ permType, key: bytes(key), rangeEnd: bytes(rangeEnd) })
  return client.send(AuthService.roleGrantPermission, { name: 'app', perm })
}

/** Grants the first of two short leases. Called after the wait for a checkpoint, which it would not survive. */
export async function writeStoredLease(client: FixtureClient): Promise<void> {
  await client.send(LeaseService.leaseGrant, { id: 1n, ttl: 60 })
  await client.put('leased/1', 'one', 1n)
}

/** Grows the WAL without changing any key: the large put is in the branch that is not taken. */
export async function padWal(client: FixtureClient, mebibytes: number): Promise<void> {
  for (let i = 0; i < mebibytes; i++) {
    await client.send(KvService.txn, { failure: [putOp('padding', mebibyte)] })
  }
}

/** Writes one log entry of each common kind just before the kill. Returns the last revision. */
export async function writeLoggedPart(client: FixtureClient, features: Features): Promise<number> {
  if (features.topics) await produce(client, producerAppends - 1)
  if (features.auth) {
    await client.send(AuthService.roleDelete, { role: 'deleted' })
    await grant(client, PermissionType.WRITE, 'z', '\0')
  }
  const { memberId } = (await client.send(MaintenanceService.status)).header
  const alarm = { action: AlarmAction.ACTIVATE, memberId, alarm: AlarmType.NOSPACE }
  const nested = TxnRequest.create({ success: [putOp('txn/nested', 'value'), deleteOp('txn/c')] })
  // Pipelined, because LevelDB gets a write 20 ms after it is applied.
  const writes = [
    client.put('wal-only', walOnlyValue),
    client.send(LeaseService.leaseGrant, { id: 2n, ttl: 600 }),
    client.put('leased/2', 'two', 2n),
    client.send(LeaseService.leaseGrant, { id: 3n, ttl: 600 }),
    client.put('revoked', 'three', 3n),
    client.send(LeaseService.leaseRevoke, { id: 3n }),
    client.send(KvService.txn, {
      compare: [Compare.create({ key: bytes('a'), target: 3, value: bytes('first') })],
      success: [putOp('a', 'second'), RequestOp.create({ requestTxn: nested })],
    }),
  ]
  const last = client.send(KvService.deleteRange, { key: bytes('recreated') })
  const raised = features.alarms && client.send(MaintenanceService.alarm, alarm)
  const [{ header }] = await Promise.all([last, raised, ...writes])
  return header.revision
}

function putOp(key: string, value: string | Buffer): RequestOp {
  const requestPut = PutRequest.create({ key: bytes(key), value: Buffer.from(value) })
  return RequestOp.create({ requestPut })
}

function deleteOp(key: string, rangeEnd = ''): RequestOp {
  const range = { key: bytes(key), rangeEnd: bytes(rangeEnd) }
  return RequestOp.create({ requestDeleteRange: DeleteRangeRequest.create(range) })
}
