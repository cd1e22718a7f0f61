import { existsSync, readFileSync } from 'node:fs'
import { Server } from 'node:net'
import { connect } from 'node:tls'
import { Client, credentials, Metadata } from '@grpc/grpc-js'
import { expect, onTestFinished, test, vi } from 'vitest'
import { freePort } from '../../../src/embed/testing/free-ports.js'
import { Member } from '../../../src/member/member.js'
import { system } from '../../../src/system/index.js'
import { KvService } from '../../../src/wire/generated/services.js'
import { PutRequest, RangeRequest } from '../../../src/wire/index.js'
import { methodRows } from '../../../src/wire/methods.js'
import { configurationOf } from '../../sim/world/machine.js'
import { allocateMemberSpecs, clusterFlags } from '../../support/cluster-processes.js'
import { createCluster } from '../../support/init-cluster.js'
import { RawClient } from '../../support/raw-client.js'
import { recordingLogger } from '../../support/recording-logger.js'
import { runLine } from '../../support/run-command.js'
import { temporaryFolder } from '../../support/temporary-folder.js'
import { waitFor } from '../../support/wait-for.js'

const noLeader = 'etcdserver: no leader'
/** The client and the server both time a write's deadline, and either can be first. */
const timedOut = [
  { code: 'DEADLINE_EXCEEDED', message: expect.any(String) },
  { code: 'UNAVAILABLE', message: 'etcdserver: request timed out' },
]
const unparsed = { encode: (bytes) => bytes, decode: (bytes) => bytes }
const served = [
  '/etcdserverpb.Maintenance/Status',
  '/metastore.v1.Admin/GetClusterStatus',
  '/grpc.health.v1.Health/Check',
  '/grpc.health.v1.Health/Watch',
]

/** Calls `start`, and skips the 5 s after which the member listens. */
async function untilWaiting(lines, start: () => Promise<unknown>) {
  const schedule = system.clock.schedule.bind(system.clock)
  const spy = vi.spyOn(system.clock, 'schedule').mockImplementation((ms, callback) => {
    if (ms !== 5000) return schedule(ms, callback)
    spy.mockRestore()
    return schedule(0, callback)
  })
  const from = lines.length
  const started = start()
  started.catch(() => {})
  await waitFor('the listener', () =>
    lines.slice(from).some(({ message }) => message.startsWith('still starting')),
  )
  return { started }
}

/** Members that wait for each other, because they may have to restore. */
async function waitingMembers(count = 2) {
  const folder = await temporaryFolder('waiting')
  const specs = (await allocateMemberSpecs(folder.path)).slice(0, count)
  const [lines, running, closing] = [[], [], new AbortController()]
  onTestFinished(async () => {
    closing.abort()
    await Promise.allSettled(running.map(async (member) => (await member).close()))
    await folder[Symbol.asyncDispose]()
  })
  const start = (at: number, ...flags: string[]) => {
    const { name, dataDirectory, endpoint } = specs[at]
    const configuration = configurationOf([
      ...clusterFlags(specs[at], specs),
      `--name=${name}`,
      `--data-dir=${dataDirectory}`,
      `--listen-client-urls=http://${endpoint}`,
      `--advertise-client-urls=http://${endpoint}`,
      `--backup-directory=${folder.path}`,
      '--backup-continuous',
      '--restore-if-empty',
      '--io-threads=0',
      ...flags,
    ])
    const environment = { logger: recordingLogger(lines), signal: closing.signal, onFatal() {} }
    running.push(Member.start(configuration, { ...system, ...environment }))
    return running.at(-1) as Promise<Member>
  }
  return { path: folder.path, endpoint: specs[0].endpoint, lines, start, closing }
}

const codeOf = async (endpoint: string, page: string) =>
  (await fetch(`http://${endpoint}/${page}`)).status

const post = async (endpoint: string, route: string, body = {}) =>
  (
    await fetch(`http://${endpoint}/v3/${route}`, { method: 'POST', body: JSON.stringify(body) })
  ).text()

/** Like etcd's clients, it does not ask for a leader. */
const putRequest = (key: string) =>
  PutRequest.create({ key: Buffer.from(key), value: Buffer.from('value') })
const rangeRequest = RangeRequest.create({ key: Buffer.from('key') })

test.each([
  ['--grpc-server=own', '--io-threads=0'],
  ['--grpc-server=own', '--io-threads=1'],
  ['--grpc-server=grpc-js', '--io-threads=0'],
])(
  'a waiting member serves only probes and status, and keeps its ports (%s %s)',
  async (...flags) => {
    const { endpoint, lines, start } = await waitingMembers()
    const metrics = `127.0.0.1:${await freePort()}`
    const { started } = await untilWaiting(lines, () =>
      start(0, `--listen-metrics-urls=http://${metrics}`, ...flags),
    )
    const listen = vi.spyOn(Server.prototype, 'listen')
    onTestFinished(() => listen.mockRestore())
    for (const port of [endpoint, metrics]) {
      for (const page of ['livez', 'health?serializable=true'])
        expect(await codeOf(port, page), page).toBe(200)
      for (const page of ['readyz', 'readyz?exclude=linearizable_read', 'health', 'metrics'])
        expect(await codeOf(port, page), page).toBe(503)
    }

    const client = new RawClient(endpoint)
    onTestFinished(() => client.close())
    const metadata = new Metadata()
    metadata.set('hasleader', 'true')
    for (const path of methodRows.keys()) {
      const stream = client.open({ path, request: unparsed, response: unparsed }, metadata)
      stream.send(Buffer.alloc(0))
      stream.end()
      await stream.until(() => stream.ended !== undefined || stream.received.length > 0)
      expect(stream.received.length, path).toBe(Number(served.includes(path)))
      if (served.includes(path)) stream.cancel()
      else expect(stream.ended.message, path).toBe(noLeader)
    }
    await waitFor('the reason', async () =>
      (await post(endpoint, 'metastore/cluster/status')).includes('waiting for all members'),
    )

    // etcd's clients do not resend a write, so it waits for the store.
    const written = client.unary(KvService.put, putRequest('key'), 50_000)
    const invalid = client.unary(KvService.put, putRequest(''), 50_000)
    const read = client.unary(KvService.range, rangeRequest, 50_000)
    // The revision below shows that these two never run.
    expect((await client.unary(KvService.put, putRequest('late'), 50)).failure).toBeOneOf(timedOut)
    expect(await post(endpoint, 'kv/put', { key: btoa('http') })).toContain(noLeader)
    expect(await post(endpoint, 'kv/range', { key: btoa('key') })).toContain(noLeader)
    await Promise.all([start(1), started])
    expect(await written).toMatchObject({ response: { header: { revision: 2 } } })
    expect(await read).toHaveProperty('response.header')
    expect((await invalid).failure.message).toContain('key is not provided')
    expect((await runLine(`get key --endpoints ${endpoint}`, {})).out).toBe('value')
    await waitFor(
      'the metrics',
      async () => (await codeOf(metrics, 'metrics').catch(() => 0)) === 200,
    )
    const bound = listen.mock.calls.map(([{ host, port }]) => `${host}:${port}`)
    expect(bound).not.toContain(endpoint)
    expect(bound).not.toContain(metrics)

    await (await started).close()
    await expect(codeOf(endpoint, 'livez')).rejects.toThrow()
  },
  60_000,
)

test('status names no path, and an aborted start frees the ports', async () => {
  const { path, endpoint, lines, start, closing } = await waitingMembers()
  const socket = `${path}/client.sock`
  const { started } = await untilWaiting(lines, () =>
    start(
      0,
      `--backup-directory=${path}/unmounted/backups`,
      `--listen-client-urls=http://${endpoint},unix://${socket}`,
    ),
  )
  const status = () => post(endpoint, 'metastore/cluster/status')
  await waitFor('the reason', async () => (await status()).includes('cannot reach the backup'))
  expect(await status()).toContain('mkdir -p BACKUP_DIRECTORY')
  expect(await status()).not.toContain('unmounted')
  closing.abort()
  await expect(started).rejects.toThrow()
  await expect(codeOf(endpoint, 'livez')).rejects.toThrow()
  expect(existsSync(socket)).toBe(false)
}, 60_000)

test('a waiting member looks down to a client that would log in without a certificate', async () => {
  const cluster = await createCluster(['a', 'b', 'c'], {})
  await untilWaiting(cluster.lines, () =>
    cluster.start('a', '--login-without-client-cert', '--grpc-server=own'),
  )
  const ca = readFileSync(cluster.path('a/ca.crt'))
  const socket = connect({ host: cluster.host('a'), port: cluster.port, ca })
  const errors = []
  await new Promise((resolve) =>
    socket
      .on('error', ({ code }) => errors.push(code))
      .on('close', resolve)
      .resume(),
  )
  expect(errors.join()).not.toContain('ALERT')
  expect(cluster.lines.map(({ message }) => message)).toContain(
    'rejected TLS connection: the client sent no certificate, and this member has no data yet',
  )
})

test('with TLS and --initial-auth, status explains the wait, and a held write needs its permission', async () => {
  const cluster = await createCluster(['a', 'b', 'c'], {})
  const status = () => cluster.as('admin', 'status --check')
  await cluster.setUp('cert client stranger')
  const { started } = await untilWaiting(cluster.lines, () => cluster.start('a'))
  await waitFor('the reason', async () => (await status()).includes('waiting for all members'))
  expect(await status()).toMatch(/member a is starting: .*\(b: .*; c: .*\(member-waiting\)\. Start/)
  const [ca, key, cert] = ['ca.crt', 'client.key', 'client.crt'].map((file) =>
    readFileSync(cluster.path(`stranger/${file}`)),
  )
  const stranger = new Client(
    `${cluster.host('a')}:${cluster.port}`,
    credentials.createSsl(ca, key, cert),
    // Node 26 rejects an IP address as the server name.
    { 'grpc.ssl_target_name_override': 'localhost' },
  )
  onTestFinished(() => stranger.close())
  await new Promise((resolve) => stranger.waitForReady(Number.POSITIVE_INFINITY, resolve))
  const { path, request, response } = KvService.put
  const write = new Promise((resolve) =>
    stranger.makeUnaryRequest(path, request.encode, response.decode, putRequest('key'), (error) =>
      resolve(error?.details),
    ),
  )
  await Promise.all([started, cluster.start('b'), cluster.start('c')])
  expect(await write).toContain('permission denied')
}, 60_000)

test('a member without data takes clients only while no peer can serve, and always takes probes', async () => {
  const { path, endpoint, lines, start } = await waitingMembers(3)
  for (const member of await Promise.all([0, 1, 2].map((at) => start(at)))) await member.close()
  const metrics = `127.0.0.1:${await freePort()}`
  const isOpen = () => codeOf(endpoint, 'livez').then(Boolean, () => false)
  await untilWaiting(lines, () =>
    start(
      0,
      `--data-dir=${path}/empty`,
      '--auto-replace',
      '--auto-replace-after=1h',
      `--listen-metrics-urls=http://${metrics}`,
    ),
  )
  // A peer with data but without a quorum.
  await start(1, '--wait-cluster-ready-timeout=1ms')
  await waitFor('the reason', async () =>
    (await post(endpoint, 'metastore/cluster/status')).includes('cannot join a cluster'),
  )
  const client = new RawClient(endpoint)
  onTestFinished(() => client.close())
  const held = client.unary(KvService.put, putRequest('key'), 50_000)
  expect((await client.unary(KvService.range, rangeRequest)).failure.message).toBe(noLeader)

  const third = await start(2)
  expect((await held).failure.code).toBe('UNAVAILABLE')
  expect(await isOpen()).toBe(false)
  expect([await codeOf(metrics, 'livez'), await codeOf(metrics, 'readyz')]).toEqual([200, 503])

  // Shortens the 5 s after which the port reopens.
  const schedule = system.clock.schedule.bind(system.clock)
  using _hurry = vi
    .spyOn(system.clock, 'schedule')
    .mockImplementation((ms, callback) => schedule(ms === 5000 ? 500 : ms, callback))
  await third.close()
  await waitFor('the port', isOpen)
}, 90_000)

test('the first request that a replacement accepts is served', async () => {
  const { path, endpoint, start } = await waitingMembers(3)
  const [first] = await Promise.all([0, 1, 2].map((at) => start(at)))
  await first.close()
  const started = start(0, `--data-dir=${path}/empty`, '--auto-replace', '--auto-replace-after=1s')
  let response: string | undefined
  await waitFor('the port', async () => {
    response = await post(endpoint, 'kv/put', { key: btoa('key') }).catch(() => undefined)
    return response !== undefined
  })
  expect(JSON.parse(response)).toMatchObject({ header: { revision: '2' } })
  await started
}, 60_000)
