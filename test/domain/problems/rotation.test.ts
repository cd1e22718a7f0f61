import { expect, test } from 'vitest'
import { findProblems } from '../../../src/domain/problems/find-problems.js'
import { departures } from '../../../src/domain/problems/rotation.js'
import { describeCas } from '../../../src/net/tls/trusted-cas.js'
import { Authority } from '../../support/certificates.js'

const names = {
  old: 'metastore CA 1234',
  new: 'metastore CA 1234 abcd',
  foreign: 'metastore CA 5678',
  east: 'Example CA',
  west: 'Example CA',
}

/** `cas` lists the trusted CAs, with a star after the issuer. */
function observed(cas: string, index = 0) {
  const listed = (cas.match(/\S+/g) ?? []).map((word) => {
    const fingerprint = word.replace('*', '')
    return { fingerprint, name: names[fingerprint], isIssuer: word.endsWith('*') }
  })
  return {
    member: { id: BigInt(index), name: 'abc'[index], isLearner: false },
    details: { certificates: [{ shownTo: 'clients', validUntil: 1e9, trusted: { cas: listed } }] },
  }
}

test.each([
  [['old* new', 'old*', 'old*'], 'trust different CAs for clients: new and old on a; old on b, c'],
  [
    ['old new*', 'old* new'],
    'have certificates from different CAs for clients: new on a; old on b',
  ],
  [['new*', '', 'old new*'], 'trust different CAs for clients: new on a; new and old on c'],
  [['old* new', 'new old*'], undefined],
  [['east* west', 'east west*'], undefined],
  [['east*', 'west*'], undefined],
  [['old east*', 'old*', 'old* foreign'], undefined],
  [['old* new', ''], undefined],
])('members with %j %s', (members, difference) => {
  const found = findProblems(members.map(observed), 0)
  expect(
    found.filter(({ id }) => id === 'rotation-incomplete').map(({ detail }) => detail),
  ).toEqual(difference ? [`members ${difference}`] : [])
})

test.each([
  ['old*', 'old new', undefined, 'does not trust CA new for clients, which is in ca.crt'],
  ['east*', 'east new', undefined, 'does not trust CA new for clients, which is in ca.crt'],
  ['old* new', 'old new', 'new', 'still has a certificate for clients from the old CA old'],
  ['old new*', 'new', undefined, 'trusts CA old for clients, which is not in ca.crt'],
  ['old* new', 'old new', undefined, undefined],
  ['old new east* foreign', 'old new', 'new', undefined],
  ['foreign*', 'new', undefined, undefined],
])('a member with %s, where the folder has %s and issuer %s, %s', (cas, listed, issuer, text) => {
  const expected = { shownTo: 'clients', path: 'ca.crt', token: '1234', issuer }
  const found = departures(observed(cas), { ...expected, fingerprints: listed.split(' ') })
  expect(found.map(({ detail }) => detail)).toEqual(text ? [`member a ${text}`] : [])
})

test('a large bundle hides neither the CAs from init nor the issuer', async () => {
  const [other, issuer, own] = await Promise.all(
    ['other', 'issuer', names.old].map((name) => Authority.create(name)),
  )
  const bundle = other.identity.cert.repeat(20) + issuer.identity.cert + own.identity.cert
  const cas = describeCas([Buffer.from((await issuer.issue()).cert)], Buffer.from(bundle))
  expect(cas).toHaveLength(16)
  expect(cas.slice(0, 3).map(({ name, isIssuer }) => [name, isIssuer])).toEqual([
    [names.old, false],
    ['issuer', true],
    ['other', false],
  ])
})
