import { once } from 'node:events'
import { readFile } from 'node:fs/promises'
import http2 from 'node:http2'
import { join } from 'node:path'
import { beforeEach, expect, test } from 'vitest'
import { WebSocket } from 'ws'
import { connectStore } from '../../../src/client/index.js'
import { connect, Metastore, TestClock } from '../../../src/index.js'
import { TopicsService } from '../../../src/wire/generated/services.js'
import { AppendBatch } from '../../../src/wire/index.js'
import { runLine } from '../../support/run-command.js'
import { temporaryFolder } from '../../support/temporary-folder.js'
import { waitFor } from '../../support/wait-for.js'

let folder: string

beforeEach(async () => {
  const temporary = await temporaryFolder('audit-log')
  folder = temporary.path
  return () => temporary.remove()
})

async function start(options: Parameters<typeof Metastore.create>[0]) {
  const auditLog = join(folder, 'audit.log')
  const server = await Metastore.create({ ...options, auditLog })
  const url = `http://${server.endpoints[0]}/v3`
  const post = async (path: string, body: object, headers: Record<string, string> = {}) => {
    const init = { method: 'POST', body: JSON.stringify(body), headers }
    return (await fetch(`${url}/${path}?utf8=1`, init)).json()
  }
  const closeAndRead = async () => {
    await server.close()
    const text = await readFile(auditLog, 'utf8')
    expect(text).not.toContain('secret')
    return text
      .trimEnd()
      .split('\n')
      .map((line) => JSON.parse(line))
  }
  return { server, url, post, closeAndRead }
}

test('logs changes from every source, and no reads', async () => {
  const clock = new TestClock()
  const { server, post, closeAndRead } = await start({ name: 'a', clock })
  await using _server = server
  await using client = connect(server.endpoints)
  await client.put('grpc', 'secret')
  await client.get('grpc')
  await post(
    'kv/put',
    { key: 'json', value: 'secret' },
    { 'grpc-metadata-metastore-reason': 'why' },
  )
  await server.client.put('embedded', 'secret')
  await post('lease/grant', { ID: 255, TTL: 5 })
  await post('election/campaign', { name: 'e', lease: 255, value: 'secret' })
  await clock.advance(6000)
  await post('kv/compaction', { revision: 99 })
  await post('metastore/topics/create', { name: 't', partitions: 1, replication_factor: 1 })
  await post('metastore/topics/append', { topic: 't', records: ['secret'] })
  const address = expect.stringMatching(/^127\.0\.0\.1:\d+$/)
  expect(await closeAndRead()).toMatchObject([
    { member: 'a', action: 'KV.Put', outcome: 'ok', address, keys: [{ key: 'grpc' }], revision: 2 },
    { action: 'KV.Put', address, reason: 'why', keys: [{ key: 'json' }], revision: 3 },
    { action: 'KV.Put', address: 'embedded', keys: [{ key: 'embedded' }], revision: 4 },
    { action: 'Lease.LeaseGrant', lease: '00000000000000ff', ttl: 5 },
    { action: 'Election.Campaign', name: 'e', keys: [{ key: 'e/ff' }], revision: 5 },
    { action: 'Lease.Expire', lease: '00000000000000ff', revision: 6 },
    { action: 'KV.Compact', outcome: 'failed', error: 'future-revision', targetRevision: 99 },
    { action: 'Topics.CreateTopic', outcome: 'ok', topic: 't', partitions: 1 },
    { action: 'Topics.Append', outcome: 'ok', topic: 't', records: 1, offset: 0 },
  ])
})

test('logs each batch of a combined append with its own outcome, or the denied request', async () => {
  const users = { root: { password: 'secret' }, ann: { password: 'secret' } }
  const { server, closeAndRead } = await start({ auth: { users, bcryptCost: 4 } })
  await using _server = server
  await server.client.topics.create('t', { partitions: 2 })
  const records = [Buffer.from('secret')]
  const batches = [7, 1].map((partition) => AppendBatch.create({ partition, records }))
  const appendAs = async (user: string) => {
    const store = connectStore(server.endpoints, { user, password: 'secret' })
    const request = { topic: 't', batches }
    await store
      .call(TopicsService.appendMany, request, { reason: 'why' })
      .finally(() => store.close())
  }
  await appendAs('root')
  await expect(appendAs('ann')).rejects.toMatchObject({ code: 'permission-denied' })
  const lines = (await closeAndRead()).filter(({ action }) => action.startsWith('Topics.Append'))
  const batch = { action: 'Topics.Append', author: 'root', reason: 'why', topic: 't', records: 1 }
  expect(lines).toMatchObject([
    { ...batch, partition: 7, outcome: 'failed', error: 'topic-not-found' },
    { ...batch, partition: 1, outcome: 'ok', offset: 0 },
    { action: 'Topics.AppendMany', outcome: 'denied', author: 'ann', topic: 't' },
  ])
})

test('logs changes of users, and each denial once', async () => {
  const users = { root: { password: 'secret' }, ann: { password: 'secret' } }
  const { server, url, post, closeAndRead } = await start({ auth: { users, bcryptCost: 4 } })
  await using _server = server
  await using ann = connect(server.endpoints, { user: 'ann', password: 'secret' })
  await using stranger = connect(server.endpoints)
  await post('auth/authenticate', { name: 'ann', password: 'wrong secret' })
  await expect(ann.get('k')).rejects.toThrow('permission denied')
  await expect(stranger.put('k', 'secret'.repeat(2000))).rejects.toThrow('user name is empty')
  await post('kv/put', { key: 'k', value: 'secret'.repeat(2000) })
  await post('lock/lock', { name: 'l', lease: 1 }, { authorization: 'secret' })
  await post('kv/range', { key: 'k' }, { origin: 'http://other.example' })
  const socket = new WebSocket(`${url.replace('http', 'ws')}/watch?utf8=1`)
  await once(socket, 'open')
  let responses = 0
  socket.on('message', () => responses++)
  for (const key of ['v', 'w']) socket.send(JSON.stringify({ create_request: { key } }))
  await waitFor('both responses', () => responses === 2)
  socket.terminate()
  const lines = await closeAndRead()
  expect(lines).toContainEqual(expect.objectContaining({ action: 'Auth.UserAdd', user: 'ann' }))
  expect(lines).toContainEqual(expect.objectContaining({ action: 'Auth.AuthEnable' }))
  expect(lines.filter(({ outcome }) => outcome !== 'ok')).toMatchObject([
    { action: 'Auth.Authenticate', outcome: 'denied', error: 'login-failed', user: 'ann' },
    { action: 'KV.Range', error: 'permission-denied', author: 'ann', keys: [{ key: 'k' }] },
    { action: 'KV.Put', error: 'user-name-empty' },
    { action: 'KV.Put', error: 'user-name-empty' },
    { action: 'Lock.Lock', outcome: 'denied', error: 'invalid-auth-token', name: 'l' },
    { action: 'HTTP.Request', outcome: 'denied' },
    { action: 'Watch.Watch', outcome: 'denied', keys: [{ key: 'v' }] },
    { action: 'Watch.Watch', outcome: 'denied', keys: [{ key: 'w' }] },
  ])
})

test('logs downloads from every source, whether permitted or denied', async () => {
  const users = { root: { password: 'secret' }, ann: { password: 'secret' } }
  const { server, url, post, closeAndRead } = await start({ auth: { users, bcryptCost: 4 } })
  await using _server = server
  const { token } = await post('auth/authenticate', { name: 'root', password: 'secret' })
  const headers = { authorization: token }
  await server.client.put('a/k', 'secret')
  await post(
    'metastore/topics/create',
    { name: 't', partitions: 1, replication_factor: 1 },
    headers,
  )
  await post('metastore/topics/append', { topic: 't', records: ['secret'] }, headers)
  const env = { ETCDCTL_ENDPOINTS: server.endpoints.join() }
  for (const user of ['root', 'ann']) {
    await runLine(`snapshot save ${folder}/${user}.db --include-records --user ${user}:secret`, env)
  }
  await (await fetch(`${url}/maintenance/snapshot`, { method: 'POST', body: '{}', headers })).text()
  for await (const _ of server.store.snapshot());
  for await (const _ of server.store.snapshot()) break
  expect(await runLine(['export', '', '--all', '--user', 'root:secret'], env)).toMatchObject({
    code: 0,
  })
  for (const more of [
    {},
    { keys_only: true },
    { count_only: true },
    { key: 'a' },
    { range_end: 'b' },
  ]) {
    await post('kv/range', { key: '\0', range_end: '\0', ...more }, headers)
  }
  const lines = await closeAndRead()
  const action = 'Maintenance.Snapshot'
  const byRoot = { author: 'root', outcome: 'ok' }
  expect(lines.filter((line) => /Snapshot|Export|Range/.test(line.action))).toMatchObject([
    { action, ...byRoot },
    { action: 'Topics.ExportRecords', ...byRoot, topic: 't', partition: 0, offset: 0 },
    { action: 'KV.Range', author: 'ann', outcome: 'denied' },
    { action, author: 'ann', outcome: 'denied' },
    { action, ...byRoot },
    { action, address: 'embedded', outcome: 'ok' },
    { action, address: 'embedded', outcome: 'unknown' },
    { action: 'KV.Range', ...byRoot },
    { action: 'KV.Range', ...byRoot },
  ])
})

test.each(['canceled', 'cut off by a shutdown'])('logs a snapshot that is %s', async (ending) => {
  const { server, closeAndRead } = await start({})
  await using _server = server
  await server.client.put('k', 'secret'.repeat(200_000))
  const session = http2.connect(`http://${server.endpoints[0]}`).on('error', () => {})
  const path = '/etcdserverpb.Maintenance/Snapshot'
  const headers = { ':method': 'POST', ':path': path, 'content-type': 'application/grpc' }
  const stream = session.request(headers).on('error', () => {})
  await once(stream.end(Buffer.alloc(5)), 'readable')
  if (ending === 'canceled') session.destroy()
  expect(await closeAndRead().finally(() => session.destroy())).toMatchObject([
    { action: 'KV.Put' },
    { action: 'Maintenance.Snapshot', outcome: 'unknown' },
  ])
})

test('logs automatic compaction', async () => {
  const { server, closeAndRead } = await start({ autoCompactionRetention: '50ms' })
  await using _server = server
  await server.client.put('k', 'secret')
  const text = () => readFile(join(folder, 'audit.log'), 'utf8')
  await waitFor('a compaction', async () => (await text()).includes('"targetRevision":2'))
  expect((await closeAndRead()).at(-1)).toMatchObject({ action: 'KV.AutoCompact', outcome: 'ok' })
})

test('logs a rollback once, but not its preview', async () => {
  const { server, closeAndRead } = await start({})
  await using _server = server
  await server.client.put('a/k', 'secret')
  await server.client.rollback('a/', { to: 1, reason: 'why' })
  const keys = [{ key: 'a/', rangeEnd: 'a0' }]
  expect(await closeAndRead()).toMatchObject([
    { action: 'KV.Put' },
    { action: 'History.Rollback', reason: 'why', keys, targetRevision: 1, deleted: 1, revision: 3 },
  ])
})

test('logs changes of rules without the text of a schema, and the writes that they reject', async () => {
  const { server, post, closeAndRead } = await start({})
  await using _server = server
  await using client = connect(server.endpoints)
  const files = [{ name: 's.json', json: '{"additionalProperties":{"const":"secret"}}' }]
  await post('metastore/rules/change', { prefix: 'a/', set_schema: { files } })
  expect(await post('kv/put', { key: 'a/k', value: 'other' })).toMatchObject({ code: 3 })
  await expect(client.put('a/k', 'other')).rejects.toMatchObject({ code: 'schema-violation' })
  const quota = { bytes: 1, writes_per_second: 9 }
  await post('metastore/rules/change', { prefix: 'a/', set_quota: quota })
  expect(await post('kv/put', { key: 'a/k', value: 'secret' })).toMatchObject({ code: 9 })
  await post('metastore/rules/change', { prefix: 'a/', remove_schema: true })
  const change = { action: 'Rules.Change', outcome: 'ok', keys: [{ key: 'a/', rangeEnd: 'a0' }] }
  expect(await closeAndRead()).toMatchObject([
    { ...change, operation: 'set-schema', schemaDigest: expect.stringMatching(/^[0-9a-f]{64}$/) },
    { action: 'KV.Put', error: 'schema-violation' },
    { action: 'KV.Put', error: 'schema-violation' },
    { ...change, operation: 'set-quota', quotaBytes: 1, writesPerSecond: 9 },
    { action: 'KV.Put', error: 'prefix-quota-exceeded' },
    { ...change, operation: 'remove-schema' },
  ])
})

test('logs what a change of a user gives and takes, but not its password', async () => {
  const { server, post, closeAndRead } = await start({})
  await using _server = server
  const change = (request: object) => post('metastore/users/change', { name: 'ann', ...request })
  const perm = { permType: 'WRITE', key: 'b/', range_end: 'b0' }
  const issuer = 'https://ci.example'
  await change({ create: true, password: 'secret', own: ['a/'], grant: [perm] })
  await change({ disown: ['a/'], revoke: [perm], trust_team: true })
  await change({ binding: { issuer, claims: [{ name: 'ref', value: 'main' }] } })
  await change({ remove: true })
  const line = { action: 'Users.Change', user: 'ann' }
  const logged = [{ permission: 'write', key: 'b/', rangeEnd: 'b0' }]
  expect(await closeAndRead()).toMatchObject([
    { ...line, outcome: 'ok', operation: 'create', login: 'password', own: ['a/'], grant: logged },
    { ...line, operation: 'update', disown: ['a/'], revoke: logged, trustTeam: true },
    { ...line, login: 'token', issuer, claims: ['ref=main'] },
    { ...line, operation: 'remove' },
  ])
})

test('the file may be in a new data directory, and is appended to after a restart', async () => {
  const options = { dataDirectory: folder, engine: 'memory' } as const
  for (const revisions of [[2], [2, 3]]) {
    const { server, closeAndRead } = await start(options)
    await server.client.put('k', 'secret')
    expect((await closeAndRead()).map(({ revision }) => revision)).toEqual(revisions)
  }
})

test('an unusable path fails the start', async () => {
  await expect(Metastore.create({ auditLog: folder })).rejects.toMatchObject({
    code: 'configuration-invalid',
    message: expect.stringMatching(/^cannot open the audit log: EISDIR/),
  })
})
