import { X509Certificate } from 'node:crypto'
import { expect, test } from 'vitest'
import { isRemovedCertificate } from '../../../src/extras/recovery/running/readmit.js'
import { CertificateGate } from '../../../src/member/peers/certificate-gate.js'
import { selfSigned } from '../../support/certificates.js'
import { FakeClock } from '../../support/fake-clock.js'

const member = (id: bigint, name: string) => ({ id, name, peerUrls: [`https://${name}:2380`] })
const [a, b, c] = [member(1n, 'a'), member(2n, 'b'), member(3n, 'c')]
const { cert } = await selfSigned({ hosts: ['c'] })
const shown = { raw: new X509Certificate(cert).raw }

/** The gate of a, which has applied the removal of c. Its peer b responds with `listed`. */
function gateOf(listed: (typeof a)[], { clusterId = 7n, own = undefined } = {}) {
  const members = listed.map(({ id, ...rest }) => ({ memberId: id, ...rest }))
  const asked: string[] = []
  const openDescriber = (url: string) => {
    asked.push(url)
    return { describe: async () => ({ clusterId, members }), close: () => {} }
  }
  const history = {
    wasRemoved: (id: bigint) => id === c.id,
    recorded: { ancestry: '' },
    cluster: { members: { list: () => [a, b], listRemoved: () => [c] } },
  }
  const options = {
    configuration: { electionTimeoutMs: 1000 },
    environment: { clock: new FakeClock(), network: { openDescriber } },
    identity: { clusterId: 7n, memberId: a.id },
    tls: { peers: { credentials: { current: { clientContext: { cert: own } } } } },
    extras: { isRemovedCertificate },
  }
  return { gate: new CertificateGate(options, { all: [a, b], history }), asked }
}

test.each([
  ['the machine again', [a, b, { ...c, id: 4n, name: '' }], 7n, false],
  ['only the others', [a, b], 7n, true],
  ['the removed member', [a, b, c], 7n, true],
  ['the machine in another cluster', [{ ...c, id: 4n }], 8n, true],
])('a member that may lag asks its peer, which lists %s', async (_, listed, clusterId, rejects) => {
  const { gate, asked } = gateOf(listed, { clusterId })
  expect(gate.rejects(shown)).toBe(true)
  await new Promise(setImmediate)
  expect(gate.rejects(shown)).toBe(rejects)
  expect(asked).toEqual(b.peerUrls)
})

test('a member accepts the certificate that it presents itself', () => {
  expect(gateOf([], { own: Buffer.from(cert) }).gate.rejects(shown)).toBe(false)
})
