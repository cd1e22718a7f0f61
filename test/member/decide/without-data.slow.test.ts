import { once } from 'node:events'
import { Metadata } from '@grpc/grpc-js'
import { expect, onTestFinished, test, vi } from 'vitest'
import { WebSocket } from 'ws'
import { silentLogger } from '../../../src/base/logging/logger.js'
import { freePorts } from '../../../src/embed/testing/free-ports.js'
import { partitionedNetwork } from '../../../src/embed/testing/partitions.js'
import { connect, Metastore } from '../../../src/index.js'
import { Member } from '../../../src/member/member.js'
import { system } from '../../../src/system/index.js'
import { KvService } from '../../../src/wire/generated/services.js'
import { RangeRequest } from '../../../src/wire/index.js'
import { methodRows } from '../../../src/wire/methods.js'
import { configurationOf } from '../../sim/world/machine.js'
import {
  allocateMemberSpecs,
  clusterFlags,
  initialClusterOf,
} from '../../support/cluster-processes.js'
import { engineNames, startMember } from '../../support/member-process.js'
import { RawClient } from '../../support/raw-client.js'
import { runLine } from '../../support/run-command.js'
import { snapshotCommand } from '../../support/snapshot-command.js'
import { temporaryFolder } from '../../support/temporary-folder.js'
import { waitFor } from '../../support/wait-for.js'

const noLeader = 'etcdserver: no leader'
const unparsed = { encode: (bytes) => bytes, decode: (bytes) => bytes }
const served = [
  '/etcdserverpb.Cluster/MemberList',
  '/etcdserverpb.Maintenance/Status',
  '/metastore.v1.Admin/GetRaftStatus',
  '/metastore.v1.Admin/GetClusterStatus',
  '/grpc.health.v1.Health/Check',
  '/grpc.health.v1.Health/Watch',
]

/** Starts the first of `specs`, which alone has no quorum. */
function startAlone(specs, flags = [], engine = 'level') {
  const { name, dataDirectory } = specs[0]
  const timing = ['--wait-cluster-ready-timeout=1ms', '--election-timeout=500']
  return startMember({
    engine,
    name,
    dataDirectory,
    flags: [...clusterFlags(specs[0], specs), ...timing, ...flags],
  })
}

async function post({ endpoint }, route, body = {}) {
  const response = await fetch(`http://${endpoint}/v3/${route}`, {
    method: 'POST',
    body: JSON.stringify(body),
  })
  return response.text()
}

test.each([
  ['--grpc-server=own', '--io-threads=0'],
  ['--grpc-server=own', '--io-threads=1'],
  ['--grpc-server=grpc-js', '--io-threads=0'],
])(
  'an empty member serves only probes and status (%s %s)',
  async (...flags) => {
    await using folder = await temporaryFolder('empty')
    await using member = await startAlone(await allocateMemberSpecs(folder.path), flags)
    const client = new RawClient(member.endpoint)
    onTestFinished(() => client.close())
    // All of these wait for the request timeout, so they run together.
    const socket = new WebSocket(`ws://${member.endpoint}/v3/watch`)
    socket.once('open', () => socket.send('{"create_request":{"key":"YQ=="}}'))
    const others = Promise.all([
      once(socket, 'message'),
      post(member, 'cluster/member/list', { linearizable: true }),
      post(member, 'kv/range', { key: btoa('a'), serializable: true }),
    ])
    await Promise.all(
      [...methodRows].map(async ([path, { routes }]) => {
        const stream = client.open({ path, request: unparsed, response: unparsed }, new Metadata())
        stream.send(Buffer.alloc(0))
        stream.end()
        const bodies = await Promise.all(routes.map((route) => post(member, route)))
        await stream.until(() => stream.ended !== undefined || stream.received.length > 0)
        const isServed = served.includes(path)
        expect(stream.received.length, path).toBe(Number(isServed))
        if (isServed) return stream.cancel()
        expect(stream.ended, path).toEqual({
          code: expect.stringMatching(/unavailable/i),
          message: noLeader,
        })
        for (const body of bodies) expect(body, path).toContain(noLeader)
      }),
    )
    for (const body of await others) expect(String(body)).toContain(noLeader)
    socket.close()
    expect(JSON.parse(await post(member, 'metastore/cluster/status')).members).toHaveLength(1)

    const statusOf = async (page) => (await fetch(`http://${member.endpoint}/${page}`)).status
    for (const page of ['livez', 'metrics', 'health?serializable=true'])
      expect(await statusOf(page), page).toBe(200)
    for (const page of ['readyz', 'readyz?exclude=linearizable_read', 'health'])
      expect(await statusOf(page), page).toBe(503)
    expect(JSON.stringify(await runLine(`status --endpoints ${member.endpoint}`, {}))).toMatch(
      /no-quorum.*member-waiting/,
    )
  },
  60_000,
)

test('a joiner looks down until it has its data, and status explains its wait', async () => {
  await using folder = await temporaryFolder('joiner')
  const [first, joiner] = await allocateMemberSpecs(folder.path)
  await using full = await startAlone([first], ['--wait-cluster-ready-timeout=20s'])
  await post(full, 'cluster/member/add', { peerURLs: [joiner.peerUrl], isLearner: true })
  let isConnected = false
  const member = await Member.start(
    configurationOf([
      ...clusterFlags(joiner, [first, joiner]),
      `--name=${joiner.name}`,
      `--data-dir=${joiner.dataDirectory}`,
      `--listen-client-urls=http://${joiner.endpoint}`,
      `--advertise-client-urls=http://${joiner.endpoint}`,
      '--initial-cluster-state=existing',
      '--listen-metrics-urls=http://127.0.0.1:0',
      '--wait-cluster-ready-timeout=1ms',
      '--io-threads=0',
    ]),
    {
      ...system,
      network: partitionedNetwork(system.network, () => isConnected),
      logger: silentLogger,
      onFatal: expect.unreachable,
    },
  )
  onTestFinished(() => member.close())
  const endpoints = [joiner.endpoint, full.endpoint]
  await using client = connect(endpoints)
  await client.put('key', 'value')
  const save = (from) => snapshotCommand('save', `${folder.path}/backup.db`, `--endpoints=${from}`)
  expect(await save(endpoints)).toEqual([0, expect.stringContaining('revision 2')])
  const read = () => post(joiner, 'kv/range', { key: btoa('key'), serializable: true })
  await expect(read()).rejects.toMatchObject({ cause: { code: 'ECONNREFUSED' } })
  expect((await fetch(`${member.metricsUrls[0]}/livez`)).status).toBe(200)
  expect(JSON.stringify(await runLine(`status --endpoints ${endpoints}`, {}))).toContain(
    'member-waiting',
  )

  // A learner with data takes clients.
  isConnected = true
  await waitFor('the port', () => read().then(Boolean, () => false))
  expect(await read()).toContain(btoa('value'))
}, 60_000)

test.each([false, true])(
  "requests to a new cluster's first member wait for the leader (authentication: %s)",
  async (hasAuth) => {
    await using folder = await temporaryFolder('first')
    const specs = (await allocateMemberSpecs(folder.path)).slice(0, 2)
    const start = async (spec) => {
      const configuration = configurationOf([
        ...clusterFlags(spec, specs),
        `--name=${spec.name}`,
        `--data-dir=${spec.dataDirectory}`,
        `--listen-client-urls=http://${spec.endpoint}`,
        `--advertise-client-urls=http://${spec.endpoint}`,
        '--wait-cluster-ready-timeout=1ms',
        '--io-threads=0',
      ])
      const environment = {
        logger: silentLogger,
        onFatal() {},
        tuning: { requestTimeoutMs: 50_000 },
      }
      const member = await Member.start(configuration, { ...system, ...environment })
      return { store: member.store, [Symbol.asyncDispose]: () => member.close() }
    }
    const [first] = specs
    await using member = await start(first)
    const { gate } = member.store
    const untilOpen = vi.spyOn(gate, 'untilOpen')
    const client = new RawClient(first.endpoint)
    onTestFinished(() => client.close())
    for (const value of ['true', 'false']) {
      const metadata = new Metadata()
      metadata.set('hasleader', value)
      const stream = client.open({ ...KvService.range, request: unparsed }, metadata)
      stream.send(Buffer.alloc(0))
      stream.end()
      await stream.until(() => stream.ended !== undefined)
      expect(stream.ended.message).toBe(noLeader)
    }
    expect(untilOpen).not.toHaveBeenCalled()

    gate.awaitSetup()
    const held = Promise.all([
      post(first, 'kv/range', { key: btoa('key') }),
      post(first, 'cluster/member/list', { linearizable: true }),
      post(first, 'kv/put', { key: btoa('other') }),
      client
        .unary(KvService.range, RangeRequest.create({ key: Buffer.from('key') }), 50_000)
        .then(({ response, failure }) => failure?.message ?? Object.keys(response).join()),
    ])
    await waitFor('the requests', () => untilOpen.mock.calls.length === 4)
    await using second = await start(specs[1])
    await waitFor('the data', () => second.store.gate.isOpen)
    if (hasAuth) {
      await post(specs[1], 'auth/user/add', { name: 'root', password: 'secret' })
      await post(specs[1], 'auth/user/grant', { user: 'root', role: 'root' })
      await post(specs[1], 'auth/enable')
      await member.store.health.read()
    }
    gate.finishSetup()
    for (const body of await held) expect(body).toContain(hasAuth ? 'user name is empty' : 'header')
  },
  60_000,
)

test.each(engineNames)(
  'a restored member serves without a quorum (%s)',
  async (engine) => {
    await using folder = await temporaryFolder('restored')
    await using source = await Metastore.create({ seed: { a: 'value' } })
    const specs = await allocateMemberSpecs(folder.path)
    const [{ name, dataDirectory, peerUrl }] = specs
    const file = `${folder.path}/backup.db`
    await snapshotCommand('save', file, `--endpoints=${source.endpoints}`)
    await snapshotCommand(
      'restore',
      file,
      `--name=${name}`,
      `--engine=${engine}`,
      `--data-dir=${dataDirectory}`,
      `--initial-advertise-peer-urls=${peerUrl}`,
      `--initial-cluster=${initialClusterOf(specs)}`,
    )
    for (let start = 0; start < 2; start++) {
      await using member = await startAlone(specs, [], engine)
      expect(await post(member, 'kv/range', { key: btoa('a'), serializable: true })).toContain(
        btoa('value'),
      )
    }
  },
  60_000,
)

async function embeddedCluster() {
  const [a, b, c] = (await freePorts(3)).map((port) => `http://127.0.0.1:${port}`)
  return async (name, options = {}) => {
    const server = await Metastore.create({
      name,
      initialCluster: { a, b, c },
      waitClusterReadyTimeoutMs: 1,
      ...options,
    })
    onTestFinished(() => server.close())
    return server
  }
}

test('no in-process request is served before the data arrives', async () => {
  const server = await (await embeddedCluster())('a')
  const { store } = server
  const requests = [...methodRows.values()].flatMap(({ embedded, takes }) => {
    if (embedded === undefined || takes === 'sink') return []
    const method = embedded.split('.').reduce((part, name) => part[name], store)
    const result = method(takes === 'targetId' ? 1n : {})
    return result.next?.() ?? result
  })
  const outcomes = Promise.allSettled([
    ...requests,
    store.rangeStream({ key: 'a', serializable: true }).next(),
  ])
  await expect(store.hash({ signal: AbortSignal.abort() })).rejects.toMatchObject({
    code: 'context-canceled',
  })
  await server.close()
  for (const outcome of await outcomes)
    expect(outcome).toMatchObject({ reason: { code: 'server-stopped' } })
})

test('in-process requests continue once it has, and a late member does not write its seed', async () => {
  const start = await embeddedCluster()
  const confirmed = { settings: { 'confirm-first-start': true } }
  const { store, client } = await start('a', confirmed)
  const responses = []
  store.watch({ send: (response) => responses.push(response) > 0 }).create({ key: 'key' })
  const written = client.put('key', 'value')
  await client.status()
  expect(responses).toEqual([])
  await start('b', confirmed)
  await written
  await waitFor('the event', () => responses.some(({ events }) => events.length > 0))
  const late = await start('c', { seed: { key: 'seed' } })
  expect(String((await late.store.range({ key: 'key' })).kvs[0].value)).toBe('value')
}, 60_000)
