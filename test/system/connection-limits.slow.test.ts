import { randomBytes } from 'node:crypto'
import { expect, test } from 'vitest'
import { freePorts } from '../../src/embed/testing/free-ports.js'
import { Metastore } from '../../src/index.js'
import { descriptorBudget } from '../../src/system/descriptor-budget.js'
import { KvService } from '../../src/wire/generated/services.js'
import { PutRequest } from '../../src/wire/index.js'
import { selfSigned, writeIdentity } from '../support/certificates.js'
import { hostKinds } from '../support/hosts.js'
import { idleConnections } from '../support/idle-connections.js'
import { startMember } from '../support/member-process.js'
import { RawClient } from '../support/raw-client.js'
import { type Line, recordingLogger } from '../support/recording-logger.js'
import { serveMember } from '../support/served-member.js'
import { temporaryFolder } from '../support/temporary-folder.js'
import { connectTls } from '../support/tls-client.js'
import { waitFor } from '../support/wait-for.js'

const portOf = (url: string) => Number(new URL(url).port)

async function metric(url: string, name: string, listener: string): Promise<number> {
  const lines = (await (await fetch(`${url}/metrics`)).text()).split('\n')
  const prefix = `metastore_${name}{listener="${listener}"} `
  return Number(lines.find((line) => line.startsWith(prefix))?.slice(prefix.length))
}

test.each([
  [64, { client: 8, peer: 16, metrics: 4 }],
  [256, { client: 92, peer: 16, metrics: 8 }],
  [1024, { client: 542, peer: 64, metrics: 32 }],
  [65_536, { client: 58_008, peer: 256, metrics: 64 }],
  [Number.POSITIVE_INFINITY, { client: Number.POSITIVE_INFINITY, peer: 256, metrics: 64 }],
])('the budget for %d descriptors', (limit, budget) => {
  expect(descriptorBudget(limit)).toEqual(budget)
})

test.each(hostKinds)('TLS connections count from accept to close (%s)', async (kind) => {
  await using folder = await temporaryFolder('connection-limits')
  const identity = await selfSigned()
  const files = writeIdentity(folder.path, 'server', identity)
  await using served = await serveMember(
    '--grpc-server',
    kind,
    '--max-client-connections',
    '2',
    '--listen-client-urls',
    'https://127.0.0.1:0',
    '--listen-metrics-urls',
    'http://127.0.0.1:0',
    '--cert-file',
    files.cert,
    '--key-file',
    files.key,
  )
  const [metricsUrl = ''] = served.member.metricsUrls
  const read = (name: string) => metric(metricsUrl, name, 'client')
  const allClosed = () => waitFor('no connections', async () => (await read('connections')) === 0)
  {
    using idle = await idleConnections(portOf(served.url), 5)
    await waitFor('the excess is closed', () => idle.open <= 2)
    expect(await read('connections_limit')).toBe(2)
    expect(await read('connections_rejected_total')).toBe(3)
  }
  expect(served.lines.filter(({ message }) => message.includes('too many'))).toHaveLength(1)
  await allClosed()
  expect(await connectTls(portOf(served.url), { ca: identity.cert })).toBe('served')
  await allClosed()
})

test('an embedded server takes the limit as an option', async () => {
  const lines: Line[] = []
  const logger = recordingLogger(lines)
  await using server = await Metastore.create({ maxClientConnections: 1, logger })
  using _idle = await idleConnections(Number(server.endpoints[0]?.split(':').at(-1)), 2)
  const warning = () => lines.find(({ message }) => message.includes('too many'))
  await waitFor('a warning', () => warning() !== undefined)
  expect(warning()?.fields).toMatchObject({ maxConnections: 1 })
})

test('idle connections on all ports leave descriptors for storage', async () => {
  await using folder = await temporaryFolder('connection-limits')
  const [port = 0, peerPort = 0, metricsPort = 0] = await freePorts(3)
  const [peerUrl, metricsUrl] = [`http://127.0.0.1:${peerPort}`, `http://127.0.0.1:${metricsPort}`]
  await using member = await startMember({
    engine: 'level',
    dataDirectory: `${folder.path}/data`,
    port,
    descriptorLimit: 200,
    flags: [
      '--listen-peer-urls',
      peerUrl,
      '--initial-advertise-peer-urls',
      peerUrl,
      '--listen-metrics-urls',
      metricsUrl,
      '--max-client-connections',
      '1000',
    ],
  })
  const client = new RawClient(member.endpoint)
  using _client = { [Symbol.dispose]: () => client.close() }
  const put = (value: Buffer) =>
    client.call(KvService.put, PutRequest.create({ key: Buffer.from('key'), value }))
  await put(Buffer.alloc(1))
  using _clients = await idleConnections(port, 220)
  using _peers = await idleConnections(peerPort, 220)
  using _scrapers = await idleConnections(metricsPort, 220)
  // More than LevelDB's write buffer, so that it has to create files.
  const value = randomBytes(1_000_000)
  for (let index = 0; index < 20; index++) await put(value)
  for (const listener of ['client', 'peer', 'metrics']) {
    expect(await metric(metricsUrl, 'connections_rejected_total', listener)).toBeGreaterThan(150)
  }
  expect(member.process.output).toContain('lowered --max-client-connections')
  expect(member.process.output).not.toMatch(/EMFILE|too many open files/i)
}, 120_000)
