import { once } from 'node:events'
import type { PeerCertificate } from 'node:tls'
import { describe, expect, test } from 'vitest'
import { WebSocket } from 'ws'
import { withOrigin } from '../../../src/api/grpc/origin.js'
import { anonymous } from '../../../src/base/caller.js'
import { Metastore, MetastoreCluster, TestClock } from '../../../src/index.js'
import type { Store } from '../../../src/store/index.js'
import { ElectionService, KvService, LockService } from '../../../src/wire/generated/services.js'
import { CampaignRequest, LockRequest, PutRequest, RevisionKind } from '../../../src/wire/index.js'
import { hostKinds } from '../../support/hosts.js'
import { bytes } from '../../support/requests.js'
import { turnOnAuth } from '../../support/users.js'
import { serveHttp } from '../http/http-member.js'
import { serveStore } from './served-store.js'

const key = bytes('a')
const put = PutRequest.create({ key })
const fromClient = { address: '127.0.0.1', kind: RevisionKind.CLIENT }

async function lastInfo({ history }: Pick<Store, 'history'>) {
  return (await history.list({ key: Buffer.of(0), rangeEnd: Buffer.of(0) })).infos[0]
}

test.each([
  ['[::1]:80', '::1'],
  ['::1:80', '::1'],
  ['::ffff:10.0.0.1:80', '10.0.0.1'],
  ['unknown:0', undefined],
])('the peer %s has the address %s and its certificate name', (endpoint, address) => {
  const certificate = { subject: { CN: 'deployer' } } as PeerCertificate
  const sender = { peer: { address: endpoint, certificate }, metadata: () => undefined }
  const caller = withOrigin(anonymous, sender)
  expect(caller).toMatchObject({ user: undefined, certificateName: 'deployer', address })
  expect(withOrigin(anonymous, sender)).toBe(caller)
})

describe.each(hostKinds)('on the %s host', (host) => {
  test('puts, locks and campaigns record the user, address and reason', async () => {
    await using member = await serveStore({ host })
    const { store, client } = member
    await turnOnAuth(store)
    const { token } = await store.auth.authenticate({ name: 'ann', password: 'hers' })
    client.metadata.set('token', token)
    client.metadata.set('metastore-reason', '100% caf%C3%A9')
    await client.call(KvService.put, put)
    expect(await lastInfo(store)).toMatchObject({
      ...fromClient,
      author: 'ann',
      reason: '100% café',
    })
    client.metadata.set('metastore-reason-bin', Buffer.from('%41 ✓'))
    await client.call(LockService.lock, LockRequest.create({ name: bytes('a1') }))
    await client.call(ElectionService.campaign, CampaignRequest.create({ name: bytes('a2') }))
    const { infos } = await store.history.list({ key: bytes('a1'), rangeEnd: bytes('b') })
    const expected = { ...fromClient, author: 'ann', reason: '%41 ✓' }
    expect(infos).toMatchObject([expected, expected])
  })

  test('an invalid reason is rejected, and nothing is written', async () => {
    await using member = await serveStore({ host })
    for (const [reason, problem] of [
      [Buffer.from('é'.repeat(513)), 'it has 1026 bytes, and the limit is 1024'],
      [Buffer.of(0xff), 'it is not valid UTF-8'],
    ] as const) {
      member.client.metadata.set('metastore-reason-bin', reason)
      expect(await member.client.unary(KvService.put, put)).toEqual({
        failure: { code: 'INVALID_ARGUMENT', message: `invalid reason: ${problem}` },
      })
    }
    expect(member.store.header().revision).toBe(1)
  })
})

test('HTTP and WebSocket requests record the address and reason', async () => {
  await using server = await serveHttp()
  const headersOf = (reason: string) => ({ 'Grpc-Metadata-Metastore-Reason': reason })
  const { text } = await server.post('/v3/kv/put', { key: 'YQ==' }, headersOf('caf%C3%A9'))
  expect(text).toContain('revision')
  expect(await lastInfo(server.member.store)).toMatchObject({ ...fromClient, reason: 'café' })
  const url = `ws://127.0.0.1:${server.port}/v3/kv/put`
  const socket = new WebSocket(url, { headers: headersOf('by socket') })
  await once(socket, 'open')
  socket.send('{"key":"YQ=="}')
  await once(socket, 'close')
  expect(await lastInfo(server.member.store)).toMatchObject({ ...fromClient, reason: 'by socket' })
})

test('an embedded server records reasons and lease expiries at the time of its TestClock', async () => {
  const start = Date.UTC(2030, 0)
  const clock = new TestClock({ start })
  await using server = await Metastore.create({ clock })
  const { store } = server
  const { id: lease } = await store.leaseGrant({ ttl: 60 })
  await store.put({ key, lease }, { reason: 'embedded' })
  const written = { timeMs: start, address: '', reason: 'embedded', kind: RevisionKind.PROGRAM }
  expect(await lastInfo(store)).toMatchObject(written)
  await clock.advance('1h')
  const expired = { timeMs: start + 3_600_000, kind: RevisionKind.LEASE_EXPIRY }
  expect(await lastInfo(store)).toMatchObject(expired)
  await server.client.put('a', '1', { reason: 'typed' })
  expect(await lastInfo(store)).toMatchObject({ reason: 'typed' })
  const tooLong = store.put({ key }, { reason: 'r'.repeat(1025) })
  await expect(tooLong).rejects.toMatchObject({ code: 'invalid-reason' })
  await expect(store.put({ key }, { reason: 1 as never })).rejects.toThrow('options.reason')
  expect(() => new TestClock({ start: new Date('never') })).toThrow('start must be a Date')
})

test('every member of a new cluster records the time of its first write', async () => {
  await using cluster = await MetastoreCluster.create()
  for (const { store } of cluster.members) {
    const beforeMs = Date.now()
    await store.put({ key })
    expect((await lastInfo(store))?.timeMs).toBeGreaterThanOrEqual(beforeMs)
  }
})
