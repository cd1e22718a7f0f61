import { execFileSync } from 'node:child_process'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { freePort } from '../../../src/embed/testing/free-ports.js'
import { selfSigned, writeIdentity } from '../../support/certificates.js'
import { testHost } from '../../support/hosts.js'
import { type ServerProcess, startEtcd, startMember } from '../../support/member-process.js'
import { temporaryFolder } from '../../support/temporary-folder.js'
import { grpc, http1, http2, type Request, type Server, webSocket } from './transports.js'

/** Around the sizes at which either server changes how it writes. Together they exceed 2 MiB. */
const sizes = [10, 1200, 1600, 40_000, 60_000, 1_000_000, 1_200_000]
const keyOf = (size: number) => btoa(`k${size}`)
const all = { key: btoa('k'), range_end: btoa('l') }
const range = (message: object) => ({ route: 'kv/range', message })
const watch = (fields: object, responses = 2) => ({
  route: 'watch',
  message: { create_request: { start_revision: 3, ...fields } },
  responses,
})

const requests: [string, Request][] = [
  ...sizes.flatMap((size): [string, Request][] => [
    [`a value of ${size} bytes`, range({ key: keyOf(size) })],
    [`an event of ${size} bytes`, watch({ key: keyOf(size) })],
  ]),
  ['a range above 2 MiB', range(all)],
  ['a sorted range above 2 MiB', range({ ...all, sort_target: 'MOD', sort_order: 'DESCEND' })],
  [
    'a transaction above 2 MiB',
    { route: 'kv/txn', message: { success: [{ request_range: all }] } },
  ],
  ['events above 2 MiB', watch(all)],
  ['a lease renewal', { route: 'lease/keepalive', message: { ID: 1 }, responses: 1 }],
  ['a failed request', range({})],
  ['a rejected watch', watch({ key: btoa('b'), range_end: btoa('a') }, 1)],
  ['a compacted watch', watch({ ...all, start_revision: 1 })],
  ['a malformed request', range({ key: 1 })],
  ['a malformed stream request', { route: 'election/observe', message: { name: 1 } }],
]

const servers: Server[] = []
const processes: ServerProcess[] = []
const folder = await temporaryFolder('framing')

beforeAll(async () => {
  const pair = await selfSigned()
  const identity = writeIdentity(folder.path, 'server', pair)
  for (const start of [startEtcd, startMember]) {
    const server = { port: await freePort(), plainPort: await freePort(), ca: pair.cert }
    const urls = `https://127.0.0.1:${server.port},http://127.0.0.1:${server.plainPort}`
    const flags = ['--listen-client-urls', urls, '--advertise-client-urls', urls]
    const options = { engine: 'level', identity, flags } as const
    processes.push(await start({ ...options, dataDirectory: `${folder.path}/${start.name}` }))
    servers.push(server)
    const post = (route: string, message: object) => http1('1.1')(server, { route, message })
    await post('kv/put', { key: btoa('first') })
    await post('kv/compaction', { revision: 2 })
    for (const size of sizes)
      await post('kv/put', { key: keyOf(size), value: btoa('x'.repeat(size)) })
  }
})

afterAll(async () => {
  await Promise.all(processes.map(({ process }) => process.kill()))
  await folder.remove()
})

/** Applies the differences that src/api/http/README.md lists to etcd's response. */
function expectedFrom(etcd: string[], transport: string, request: Request): string[] {
  if (transport === 'WebSocket') return request.responses === undefined ? [...etcd, 'close'] : etcd
  // etcd sends the newline of a long message as its own chunk, and none after a unary response.
  return etcd.filter((unit) => unit !== 'chunk \n').map((unit) => unit.replace(/json$/, 'json\n'))
}

const isOldEtcd = /Version: 3\.[45]\./.test(execFileSync('etcd', ['--version']).toString())

function isComparable(protocol: string, name: string, { responses }: Request): boolean {
  if (name.includes('malformed')) return protocol !== 'gRPC'
  // etcd 3.7 never completes a unary request on a WebSocket.
  return protocol !== 'WebSocket' || responses !== undefined || isOldEtcd
}

const transports = { 'HTTP/1.0': http1('1.0'), 'HTTP/1.1': http1('1.1'), WebSocket: webSocket }

// grpc-js serves no JSON over HTTP/2, and chooses its own frames.
describe.each(
  Object.entries(testHost === 'own' ? { ...transports, 'HTTP/2': http2, gRPC: grpc } : transports),
)('over %s, the boundaries are those of etcd', (protocol, transport) => {
  const possible = requests.filter(([name, request]) => isComparable(protocol, name, request))
  test.each(possible)('for %s', async (_, request) => {
    const [etcd = [], own = []] = await Promise.all(servers.map((each) => transport(each, request)))
    expect(etcd.join()).toMatch(/json|headers/)
    // An HTTP/1.0 body ends with its connection, so a length moves no boundary.
    const comparable = (units: string[]) =>
      protocol === 'HTTP/1.0' ? units.map((unit) => unit.replace('unsized', 'sized')) : units
    expect(comparable(own)).toEqual(comparable(expectedFrom(etcd, protocol, request)))
  })
})
