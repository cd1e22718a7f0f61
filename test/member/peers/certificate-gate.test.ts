import { X509Certificate } from 'node:crypto'
import { describe, expect, test } from 'vitest'
import { silentLogger } from '../../../src/base/logging/logger.js'
import { isRemovedCertificate } from '../../../src/extras/recovery/running/readmit.js'
import { CertificateGate } from '../../../src/member/peers/certificate-gate.js'
import { PeerClusterRequest } from '../../../src/wire/index.js'
import { remedyIn } from '../../remedies/printed.js'
import { Authority } from '../../support/certificates.js'
import { FakeClock } from '../../support/fake-clock.js'

const member = (id: bigint, name: string) => ({ id, name, peerUrls: [`https://${name}:2380`] })
const [a, b, c] = [member(1n, 'a'), member(2n, 'b'), member(3n, 'c')]
const [ca, otherCa] = [await Authority.create(), await Authority.create('other')]
const issue = async (...hosts: string[]) => Buffer.from((await ca.issue({ hosts })).cert)
const [ofA, ofB, ofC, ofNobody] = [
  await issue('a'),
  await issue('b'),
  await issue('c', 'localhost', '127.0.0.1'),
  await issue(),
]

/** Its address is no member's, as behind NAT. */
function callerWith(cert: Buffer, address = '198.51.100.7:40000') {
  return { address, certificate: { raw: new X509Certificate(cert).raw } }
}

function filesOf({ identity }: Authority, cert: Buffer) {
  const context = { ca: Buffer.from(identity.cert), cert }
  return { context, clientContext: context }
}

const defaults = {
  all: [a, b],
  removed: [],
  awaited: { absent: [], mayReport: [] },
  own: ofA,
  clientCa: ca,
  allowed: {},
  flags: {},
  hasAuth: true,
  isOpen: true,
  hasCaughtUp: true,
  /** What b responds with, unless it is down. */
  report: undefined,
}

/** The gate of a, which has applied 10 entries. */
function gateOf(wishes = {}) {
  const state = { ...defaults, applied: 10, onRead: () => {}, ...wishes }
  const describeCluster = async () => {
    const { members = [], ...rest } = state.report ?? (await Promise.reject(new Error('down')))
    const listed = members.map(({ id, ...each }) => ({ memberId: id, ...each }))
    return { clusterId: 7n, appliedIndex: 20, members: listed, ...rest }
  }
  const history = {
    status: {
      wasRemoved: (id: bigint) => state.removed.some((each) => each.id === id),
      recorded: { ancestry: '' },
      versionOf: () => (state.hasCaughtUp ? '0.12.0' : undefined),
    },
    cluster: { members: { list: () => state.all, listRemoved: () => state.removed } },
    auth: { status: () => ({ enabled: state.hasAuth }) },
    getRaftStatus: () => ({ applied: state.applied }),
    members: async ({ linearizable }) => {
      if (linearizable) state.onRead()
      return state.all
    },
  }
  const clock = new FakeClock()
  const clients = { credentials: { current: filesOf(state.clientCa, ofA) } }
  const peers = {
    credentials: { current: filesOf(ca, state.own) },
    clients: { isRequired: true, ...state.allowed },
  }
  const openDescriber = () => ({ describe: describeCluster, close() {}, [Symbol.dispose]() {} })
  const options = {
    configuration: {
      electionTimeoutMs: 1000,
      initialAdvertisePeerUrls: ['http://localhost:2380'],
      ...state.flags,
    },
    environment: { clock, logger: silentLogger, network: { openDescriber } },
    identity: { clusterId: 7n, memberId: a.id },
    tls: { clients, peers },
    extras: { isRemovedCertificate, awaitedMachines: () => state.awaited },
  }
  const known = { all: state.all, history: state.isOpen ? history : undefined }
  const gate = new CertificateGate(options, known)
  /** Whether a caller that tries again is admitted, after the peers have been asked. */
  const admits = async (caller = callerWith(ofC)) => {
    gate.rejectionOf(caller)
    await new Promise(setImmediate)
    return gate.rejectionOf(caller) === undefined
  }
  return { gate, admits, state, known, clients, clock }
}

describe("a removed member's certificate", () => {
  const removed = { removed: [c], hasAuth: false }

  test.each([
    ['the machine again', { members: [a, b, { ...c, id: 4n, name: '' }] }, true],
    ['only the others', { members: [a, b] }, false],
    ['the removed member', { members: [a, b, c] }, false],
    ['the machine in another cluster', { members: [{ ...c, id: 4n }], clusterId: 8n }, false],
  ])('makes a member that may lag ask its peer, which lists %s', async (_, report, expected) => {
    const { gate, admits } = gateOf({ ...removed, report })
    expect(gate.rejectionOf(callerWith(ofC))).toContain("a removed member's")
    expect(await admits()).toBe(expected)
  })

  test('is accepted by a member that presents it too', async () => {
    expect(await gateOf({ ...removed, own: ofC }).admits()).toBe(true)
  })
})

describe('with one CA, a certificate for another host', () => {
  const listing = { members: [a, b] }
  const empty = { hasAuth: false, hasCaughtUp: false }
  const initialAuth = { ...empty, flags: { initialAuth: true } }

  test.each([
    ['with authentication', {}],
    ['if the peer port is called firewalled', { flags: { peerPortFirewalled: true } }],
    ['if only a peer that lags lists it', { report: { members: [a, b, c], appliedIndex: 9 } }],
    ['before the store is open', { isOpen: false, report: listing }],
    ['after a missed auth enable', { hasAuth: false, report: { ...listing, isAuthEnabled: true } }],
    ['by an empty member that reaches no peer', empty],
    ['by an empty member whose peer has yet to load its data', { ...empty, report: {} }],
    ['in a bootstrap with --initial-auth', { ...initialAuth, report: { isEmpty: true } }],
  ])('is rejected %s', async (_, wishes) => {
    expect(await gateOf(wishes).admits()).toBe(false)
  })

  test.each([
    ['after member add', { all: [a, b, { ...c, name: '' }] }],
    ['if a peer that is ahead lists it', { report: { members: [a, b, c] } }],
    ['if a recovery awaits it', { awaited: { absent: [c] } }],
    ['if it is valid for the SRV domain', { flags: { peerServerName: 'c' } }],
    ['if clients have another CA', { clientCa: otherCa }],
    ['with allowed common names', { allowed: { allowedCommonNames: ['test'] } }],
    ['with allowed hosts', { allowed: { allowedHosts: ['c'] } }],
    ['without authentication, while the peers are down', { hasAuth: false }],
    ['in a bootstrap without authentication', { ...empty, report: { isEmpty: true } }],
    ['after auth disable', { ...initialAuth, report: { ...listing, isServing: true } }],
  ])('is accepted %s', async (_, wishes) => {
    expect(await gateOf(wishes).admits()).toBe(true)
  })

  test('waits until the peers have been asked whether authentication is on', () => {
    expect(gateOf({ hasAuth: false }).gate.rejectionOf(callerWith(ofC))).toContain('yet to learn')
  })

  test('is rejected once the client port trusts its CA', async () => {
    const { admits, clients, clock } = gateOf({ clientCa: otherCa })
    const caller = callerWith(ofC)
    expect(await admits(caller)).toBe(true)
    clients.credentials.current = filesOf(ca, ofA)
    await clock.advance(1000)
    expect(await admits(caller)).toBe(false)
  })

  test('gets remedies with and without a quorum', () => {
    const rejection = gateOf().gate.rejectionOf(callerWith(ofC))
    expect(remedyIn(rejection, 'admit-peer-certificate').commands).toHaveLength(2)
  })
})

test("a member's certificate is accepted at once, until the member moves", () => {
  const { gate, known } = gateOf()
  const caller = callerWith(ofB)
  expect(gate.rejectionOf(caller)).toBeUndefined()
  known.all = [a, { ...b, peerUrls: c.peerUrls }]
  expect(gate.rejectionOf(caller)).toContain("no member's host")
})

test.each([
  [['https://localhost:2380'], '198.51.100.7:1', false],
  [['https://127.0.0.1:2380', 'https://b:2380'], '127.0.0.1:1', false],
  [['https://127.0.0.1:2380'], '[::ffff:127.0.0.1]:1', true],
  [['unixs://localhost:2380'], 'unknown:0', true],
])('localhost in a certificate fits %j for a caller at %s: %s', async (peerUrls, at, expected) => {
  expect(await gateOf({ all: [a, { ...b, peerUrls }] }).admits(callerWith(ofC, at))).toBe(expected)
})

describe('Describe', () => {
  const ask = ({ gate }, request, cert = ofC) =>
    gate.checkDescribe(
      callerWith(cert),
      PeerClusterRequest.create({ peerUrls: c.peerUrls, ...request }),
    )
  const denial = (...given) => ask(...given).catch(({ message }) => message)

  test('describes the cluster to any certificate', async () => {
    await expect(ask(gateOf(), { wantsLineages: true })).resolves.toBeUndefined()
  })

  test('catches up before it decides on a replacement', async () => {
    const lagging = gateOf({ hasAuth: false })
    await ask(lagging, { replaces: 'b' })
    lagging.state.onRead = () => Object.assign(lagging.state, { hasAuth: true })
    remedyIn(await denial(lagging, { replaces: 'b' }), 'move-peer-host')
  })

  test('advises what would admit the machine', async () => {
    remedyIn(await denial(gateOf(), { replaces: 'c' }), 'add-peer-host')
    remedyIn(await denial(gateOf(), { replaces: 'b' }, ofNobody), 'name-peer-certificates')
  })

  test('takes a report of stranded writes only from a former member', async () => {
    const report = { strandedOffer: '{}' }
    await expect(ask(gateOf(), report)).rejects.toMatchObject({ code: 'permission-denied' })
    await ask(gateOf({ awaited: { mayReport: [c] } }), report)
  })
})

test.each([
  ['names its host', {}, false],
  ['names no host', { own: ofNobody }, true],
  ['names only localhost and another host', { own: ofC }, true],
  ['names its new host', { own: ofC, flags: { initialAdvertisePeerUrls: c.peerUrls } }, false],
  ['is not from a client CA', { own: ofNobody, clientCa: otherCa }, false],
])("a member's own certificate that %s is unfit: %#", (_, wishes, expected) => {
  expect(gateOf(wishes).gate.isOwnUnfit).toBe(expected)
})
