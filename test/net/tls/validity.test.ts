import { expect, test } from 'vitest'
import { validitiesOf } from '../../../src/net/tls/validity.js'
import { daysFromNow, selfSigned } from '../../support/certificates.js'

const issue = (commonName: string, days: number, issuer?) =>
  selfSigned({
    commonName,
    notAfter: daysFromNow(days),
    purpose: commonName === 'leaf' ? 'peer' : 'ca',
    issuer,
  })
const file = (identities) => Buffer.from(identities.map(({ cert }) => cert).join('\n'))

const [old, root, next] = [
  await issue('old', 2),
  await issue('root', 100),
  await issue('next', 900),
]
const middle = await issue('middle', 20, root)
const leaf = await issue('leaf', 50, root)
const lone = await issue('leaf', 50)

test.each([
  ['its own', [leaf], [root], 100],
  ['its own, not an unused one', [leaf], [old, root, next], 100],
  ['an intermediate', [await issue('leaf', 50, middle), middle], [root], 20],
  ['the one that signs the other side', [leaf], [old], 2],
  ['none without CAs', [leaf], undefined, undefined],
  ['not the certificate itself', [lone], [lone], undefined],
])('the CA that matters is %s', (_, chain, trusted, expected) => {
  const { validity, authorityValidity } = validitiesOf([file(chain)], trusted && file(trusted))
  const daysOf = (each) => each && Math.round((each.untilMs - Date.now()) / 86_400_000)
  expect([daysOf(validity), daysOf(authorityValidity)]).toEqual([50, expected])
})
