import { X509Certificate } from 'node:crypto'
import { expect, test } from 'vitest'
import type { Identity } from '../../../src/net/tls/certificates.js'
import { SharedCa } from '../../../src/net/tls/index.js'
import { Authority, selfSigned } from '../../support/certificates.js'

const { identity: root } = await Authority.create('root')
const { identity: other } = await Authority.create('other')
const caUnder = (issuer: Identity, commonName: string) =>
  selfSigned({ commonName, purpose: 'ca', issuer })
const [left, right] = [await caUnder(root, 'left'), await caUnder(root, 'right')]
const lower = await caUnder(left, 'lower')
const leafOf = (issuer: Identity) => selfSigned({ issuer })

const pemOf = (...all: Identity[]) => Buffer.from(all.map(({ cert }) => cert).join(''))

function filesOf(cas: Identity[], ...chain: Identity[]) {
  const context = { ca: cas.length > 0 ? pemOf(...cas) : undefined, cert: pemOf(...chain) }
  return { context, clientContext: context }
}

/** As a socket returns it. */
function presented([first, ...rest]: Identity[]): X509Certificate | undefined {
  const issuerCertificate = { value: rest.length > 0 ? presented(rest) : undefined }
  return Object.defineProperties(new X509Certificate(first.cert), { issuerCertificate })
}

test.each([
  ['one CA', [root], [root], [root], true],
  ['a CA in both bundles', [other, left], [right, left], [right], true],
  ['a peer CA under the client CA', [root], [left], [left], true],
  ['a client CA under the peer CA', [left], [root], [right], true],
  ['a link that only the caller has', [lower], [root], [lower, left], true],
  ['a chain too long to search', [other], [root], Array(10).fill(root), true],
  ['separate CAs', [other], [root], [root], false],
  ['separate CAs under one root', [left], [right], [right, root], false],
])('with %s, a caller could be a user: %#', async (_, clientCas, peerCas, issuers, expected) => {
  const shared = new SharedCa(filesOf(clientCas), filesOf(peerCas))
  expect(shared.covers(presented([await leafOf(issuers[0]), ...issuers]))).toBe(expected)
})

test("the member's own chain links the files", async () => {
  const shared = new SharedCa(filesOf([root]), filesOf([lower], await leafOf(lower), lower, left))
  expect(shared.covers(presented([await leafOf(lower)]))).toBe(true)
})

test('without a client CA, the issuer of the server certificate counts', async () => {
  const caller = presented([await leafOf(root)])
  const covers = (clients) => new SharedCa(clients, filesOf([root])).covers(caller)
  expect(covers(filesOf([], await leafOf(root)))).toBe(true)
  expect(covers(filesOf([], await leafOf(other)))).toBe(false)
  expect(covers(undefined)).toBe(false)
})

const host = 'db1.example.test'
const named = { commonName: host, hosts: [] }
const clientOnly = { purpose: 'client', hosts: [host] } as const

test.each([
  ['its name', {}, { hosts: [host] }, true],
  ['a wildcard', {}, { hosts: ['*.example.test'] }, true],
  ['another wildcard', {}, { hosts: ['*.apps.example.test'] }, false],
  ['no name', {}, { hosts: [] }, false],
  ['a user named like it', {}, { ...named, hosts: ['192.0.2.9'] }, false],
  ['a common name, like the own certificate', { hosts: [] }, named, true],
  ['a client-only certificate', {}, clientOnly, false],
  ['a client-only certificate, like the own one', clientOnly, clientOnly, true],
])('a host is identified by %s: %#', async (_, own, caller, expected) => {
  const shared = new SharedCa(undefined, filesOf([root], await selfSigned(own)))
  expect(shared.identifies(presented([await selfSigned(caller)]), host)).toBe(expected)
})
