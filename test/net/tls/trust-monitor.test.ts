import { X509Certificate } from 'node:crypto'
import { writeFileSync } from 'node:fs'
import { PassThrough } from 'node:stream'
import type { TLSSocket } from 'node:tls'
import { expect, test } from 'vitest'
import { silentLogger } from '../../../src/base/logging/logger.js'
import { ExpiringClients } from '../../../src/domain/problems/client-certificates.js'
import { Credentials, TrustMonitor } from '../../../src/net/tls/index.js'
import { isTrusted } from '../../../src/net/tls/lost-trust.js'
import { Authority, daysFromNow, defaultProtocol, selfSigned } from '../../support/certificates.js'
import { FakeClock } from '../../support/fake-clock.js'
import { temporaryFolder } from '../../support/temporary-folder.js'

const [ours, theirs] = [await Authority.create(), await Authority.create()]
const [ourCa, theirCa] = [ours.identity.cert, theirs.identity.cert]
const own = await ours.issue()
const remote = await theirs.issue({ notAfter: daysFromNow(-0.5) })
const otherCa = (await Authority.create()).identity.cert

test.each([
  ['its CA is removed', true, false, 'ca', [ourCa]],
  ['it is revoked', true, false, 'crl', [await theirs.revoke(remote)]],
  ['all client CAs are replaced', true, false, 'ca', [otherCa]],
  ['the quorum needs it', false, true, 'ca', [otherCa]],
  ['it has merely expired', false, false, 'ca', [theirCa]],
  ['the CA file is half-written', false, false, 'ca', [ourCa + theirCa.slice(0, 200)]],
  ['its CA is missing briefly', false, false, 'ca', [ourCa, ourCa + theirCa]],
])('when %s, a connection closes: %s', async (_, closes, isNeeded, name, contents) => {
  await using folder = await temporaryFolder('trust-monitor')
  const file = (setting: string, content: string | Buffer) => {
    writeFileSync(`${folder.path}/${setting}`, content)
    return { setting, path: `${folder.path}/${setting}` }
  }
  const files = {
    certificate: file('cert', own.cert),
    key: file('key', own.key),
    authorities: file('ca', ourCa + theirCa),
    revocationList: file('crl', await theirs.revoke(await theirs.issue())),
  }
  const credentials = await Credentials.open(files, defaultProtocol, silentLogger)
  const clock = new FakeClock()
  const socket = Object.assign(new PassThrough(), {
    getPeerX509Certificate: () => new X509Certificate(remote.cert),
  })
  new TrustMonitor(
    { credentials, warnings: silentLogger, keepsUntrusted: () => isNeeded },
    clock,
  ).add(socket as unknown as TLSSocket, credentials.current)
  for (const content of contents) {
    file(name, content)
    await clock.advance(2000)
  }
  await clock.advance(10_000)
  expect(socket.destroyed).toBe(closes)
})

test('a presented CA counts only if it signed the certificate', async () => {
  const trust = { context: { ca: ourCa }, revokedSerialNumbers: new Set<string>() }
  const trusts = (...chain: { cert: string }[]) =>
    isTrusted(
      chain.map(({ cert }) => new X509Certificate(cert)),
      trust,
    )
  const issuer = await ours.issue({ commonName: 'intermediate', purpose: 'ca' })
  expect(trusts(await selfSigned({ issuer }), issuer)).toBe(true)
  expect(trusts(remote, issuer, ours.identity)).toBe(false)
  expect(trusts(await selfSigned({ issuer: own }), own)).toBe(false)
})

test('a revoked certificate is untrusted although its CA remains', () => {
  const certificate = new X509Certificate(own.cert)
  const revokedSerialNumbers = new Set([BigInt(`0x${certificate.serialNumber}`).toString(16)])
  expect(isTrusted([certificate], { context: { ca: ourCa }, revokedSerialNumbers })).toBe(false)
})

const day = 86_400_000

test('up to 20 expiring certificates are reported for an hour', () => {
  const clients = new ExpiringClients()
  const see = (name: string, from: number, until: number, event = 'connected') => {
    clients.record({ name, fromMs: from * day, untilMs: until * day, event: event as never }, 0)
    return clients.problems(0).map(({ detail }) => detail)
  }
  expect(see('daily', -2, -1)).toEqual([])
  expect(see('daily', -2, -1, 'rejected')).toEqual([
    'the certificate of client "daily" has expired',
  ])
  expect(see('shop', -364, 1)[1]).toContain('"shop" expires in')
  for (let n = 0; n < 30; n++) see(`client-${n}`, -364, 1)
  expect(clients.problems(0)).toHaveLength(20)
  expect(clients.problems(day)).toEqual([])
})

test.each([
  ['an ordinary renewal', 0, 'old connected, old closed, new connected'],
  ['a rolling renewal', 0, 'old connected, new connected, old open, old closed'],
  ['a renewal after a rejection', 0, 'old rejected, new connected'],
  ['a replica that stays connected', 1, 'old connected, new connected, old open, new open'],
  ['one of two that stays', 1, 'old connected, old connected, new connected, old closed'],
  ['a replica that became due while connected', 1, 'old open, new connected'],
  [
    'a replica that reconnects',
    1,
    'old open, new connected, old closed, old connected, old closed, new connected',
  ],
  ['a replica that is locked out', 1, 'old rejected, new connected, old rejected, new connected'],
  ['a job beside a renewed service', 1, 'new connected, old connected, old closed, new open'],
  ["another user's renewal", 1, 'old connected, old closed, other connected'],
])('after %s, %i certificates are reported', (_, count, events) => {
  const certificates = {
    old: { name: 'shop', fromMs: -364 * day, untilMs: day },
    new: { name: 'shop', fromMs: 0, untilMs: 365 * day },
    other: { name: 'other', fromMs: 0, untilMs: 365 * day },
  }
  const clients = new ExpiringClients()
  for (const [which, event] of events.split(', ').map((each) => each.split(' ')))
    clients.record({ ...certificates[which], event }, 0)
  expect(clients.problems(0)).toHaveLength(count)
})

test('a connection is reported when it opens, while it lasts and when it closes', async () => {
  const [clock, events] = [new FakeClock(), []]
  const socket = Object.assign(new PassThrough(), {
    getPeerX509Certificate: () => new X509Certificate(own.cert),
  })
  const credentials = { current: {} as never }
  const onCertificate = ({ event }) => events.push(event)
  const monitor = new TrustMonitor({ credentials, warnings: silentLogger, onCertificate }, clock)
  monitor.add(socket as unknown as TLSSocket, credentials.current)
  await clock.advance(2000)
  socket.emit('close')
  expect(events).toEqual(['connected', 'open', 'closed'])
})
