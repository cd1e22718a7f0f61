// One user misbehaves in each row of the resource table in src/store/README.md. Meanwhile, another
// user's requests succeed, its writes are backed up, and the member stays within its memory limit.
import { randomBytes } from 'node:crypto'
import { mkdir, readdir, stat, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { connect } from '../../src/client.js'
import {
  AuthService,
  KvService,
  LeaseService,
  WatchService,
} from '../../src/wire/generated/services.js'
import {
  AuthenticateRequest,
  Compare,
  CompareTarget,
  LeaseGrantRequest,
  PutRequest,
  RangeRequest,
  RequestOp,
  TxnRequest,
  WatchCreateRequest,
  WatchRequest,
} from '../../src/wire/index.js'
import { memoryGrowthMib, residentMemory } from '../bench/rows/process-usage.js'
import { untilArchived } from '../support/archive-progress.js'
import { startMember } from '../support/member-process.js'
import { RawClient } from '../support/raw-client.js'
import { bytes, putOp, txnOp } from '../support/requests.js'
import { runLine } from '../support/run-command.js'
import { temporaryFolder } from '../support/temporary-folder.js'
import { smallDisk } from './small-disk.js'

const limitMib = 256
const password = 'secret'
const patienceMs = 100_000
/** What the launcher sets. */
const jemalloc = { LD_PRELOAD: 'libjemalloc.so.2', MALLOC_CONF: 'narenas:1,background_thread:true' }
/** The heap that Node chooses in a container of that size, instead of one for the whole machine. */
const containerFlags = ['--max-old-space-size=259', '--max-semi-space-size=1']

const list = (length, item) => Array.from({ length }, (_, index) => item(index))

/** A member with a backup and the users root, noisy and quiet. */
async function startShared(resources, disk?) {
  const folder = resources.use(await temporaryFolder('shared-cluster'))
  const archive = join(folder.path, 'archive')
  await mkdir(archive)
  const member = resources.use(
    await startMember({
      engine: 'level',
      dataDirectory: join(disk?.path ?? folder.path, 'data'),
      environment: { ...jemalloc, ...disk?.environment },
      nodeFlags: containerFlags,
      flags: [
        `--memory-limit-bytes=${limitMib * 2 ** 20}`,
        `--backup-directory=${archive}`,
        '--backup-segment-interval=50ms',
        '--bcrypt-cost=4',
      ],
    }),
  )
  const env = { ETCDCTL_ENDPOINTS: member.endpoint }
  const run = async (line) => {
    const { code, err } = await runLine(line, env, password)
    expect(code, err).toBe(0)
  }
  for (const team of ['noisy', 'quiet']) {
    await run(
      `user add ${team} --write ${team}/ --write __metastore/topics/${team} --password-stdin`,
    )
  }
  await run('auth enable --password-stdin')
  env.ETCDCTL_USER = `root:${password}`
  const logIn = async (name) => {
    const client = resources.adopt(new RawClient(member.endpoint), (raw) => raw.close())
    const login = AuthenticateRequest.create({ name, password })
    client.metadata.set('token', (await client.call(AuthService.authenticate, login)).token)
    return client
  }
  const clientOf = (user) => resources.use(connect([member.endpoint], { user, password }))
  const quiet = clientOf('quiet')
  await quiet.topics.create('quiet')
  await writeFile(join(folder.path, 'lists.json'), JSON.stringify(listSchema))
  await writeFile(join(folder.path, 'port.json'), '{"properties":{"port":{"type":"integer"}}}')
  await run(`schema set quiet/settings/ ${folder.path}/port.json`)
  const [root, noisy] = [await logIn('root'), await logIn('noisy')]
  return { folder, archive, member, run, root, noisy, quiet, clientOf }
}

const listSchema = { additionalProperties: { type: 'array', items: { type: 'object' } } }

/** Uses every resource a little. */
async function workQuietly({ quiet }) {
  await quiet.put('quiet/key', 'before')
  const revision = await quiet.put('quiet/key', 'after')
  expect(await quiet.get('quiet/key')).toBe('after')
  await quiet.put('quiet/settings/port', '80')
  await (await quiet.lock('quiet/lock')).release()
  const live = await quiet.live('quiet/key')
  expect(live.revision).toBeGreaterThanOrEqual(revision)
  await live.close()
  const producer = quiet.topics.producer('quiet')
  await producer.send('record')
  await producer.close()
}

/** Returns the result of `misbehave`. The quiet user works throughout, and once more afterwards. */
async function beside(shared, misbehave) {
  const { pid } = shared.member.process
  const { anonymousMib } = await residentMemory(pid)
  let result: unknown
  const growthMib = await memoryGrowthMib(pid, async () => {
    let isDone = false
    const noise = misbehave().finally(() => (isDone = true))
    const work = async () => {
      while (!isDone) await workQuietly(shared)
      await workQuietly(shared)
    }
    ;[result] = await Promise.all([noise, work()])
    await untilArchived(shared.root)
  })
  expect(anonymousMib + growthMib).toBeLessThan(limitMib)
  return result
}

/** Sends requests from `workers` loops until one fails, and returns that failure. */
async function untilRejected(workers, send) {
  let failure: unknown
  const loop = async () => {
    while (failure === undefined) failure = (await send()).failure ?? failure
  }
  await Promise.all(list(workers, loop))
  return failure
}

async function sizeOf(folder) {
  const files = await readdir(folder, { recursive: true })
  const sizes = files.map((file) => stat(join(folder, file)).catch(() => ({ size: 0 })))
  return (await Promise.all(sizes)).reduce((sum, { size }) => sum + size, 0)
}

const resources = new AsyncDisposableStack()
let shared: Awaited<ReturnType<typeof startShared>>
beforeAll(async () => {
  shared = await startShared(resources)
})
afterAll(() => resources.disposeAsync())

const txn = (success, timeoutMs = patienceMs) =>
  shared.noisy.unary(KvService.txn, TxnRequest.create({ success }), timeoutMs)
const put = (key, value) =>
  shared.noisy.unary(KvService.put, PutRequest.create({ key: bytes(key), value }), patienceMs)

test('schema workers', async () => {
  await shared.run(`schema set noisy/lists/ ${shared.folder.path}/lists.json`)
  const value = bytes(JSON.stringify(list(480_000, () => ({}))))
  const results = await beside(shared, () =>
    Promise.all(list(5, (index) => put(`noisy/lists/${index}`, value))),
  )
  const codes = results.map(({ failure }) => failure?.code)
  expect(codes).toContain('INVALID_ARGUMENT')
})

test('memory during apply', async () => {
  const value = Buffer.alloc(1_400_000, 'value')
  for (let index = 0; index < 48; index++) await put(`noisy/large/${index}`, value)
  const touch = (index) => {
    const requestPut = PutRequest.create({ key: bytes(`noisy/large/${index}`), ignoreValue: true })
    return RequestOp.create({ requestPut })
  }
  const [all, ...parts] = await beside(shared, () =>
    Promise.all([txn(list(48, touch)), ...list(8, () => txn(list(8, touch)))]),
  )
  expect(all.failure).toMatchObject({ code: 'INVALID_ARGUMENT' })
  expect(parts.filter(({ failure }) => failure)).toEqual([])
})

test('request and response memory', async () => {
  const read = RangeRequest.create({
    key: bytes('noisy/large/1'),
    rangeEnd: bytes('noisy/large/2'),
  })
  const count = async () => (await shared.noisy.call(KvService.range, read, patienceMs)).kvs.length
  expect(await beside(shared, () => Promise.all(list(8, count)))).toEqual(list(8, () => 11))
})

test('apply time', async () => {
  await Promise.all(list(160, (i) => txn(list(125, (j) => putOp(`noisy/small/${i}/${j}`, 'v')))))
  const range = { key: bytes('noisy/small/'), rangeEnd: bytes('noisy/small0') }
  const compare = Compare.create({ ...range, target: CompareTarget.VALUE, value: bytes('v') })
  let applied = 0
  const scan = async () => {
    const { failure } = await txn([txnOp({ compare: list(8, () => compare) })])
    expect(failure).toBeUndefined()
    applied++
  }
  const scans = list(16, scan)
  await Promise.race(scans)
  await shared.quiet.put('quiet/key', 'overtakes')
  // In the order of arrival, that put would follow all of them.
  expect(applied).toBeLessThan(8)
  await beside(shared, () => Promise.all(scans))
})

test('stored bytes, and log and archive space', async () => {
  await shared.run('quota set noisy/full/ --bytes 100kB')
  await untilArchived(shared.root)
  const before = await sizeOf(shared.archive)
  const failures = await beside(shared, async () => {
    const codes = new Set()
    for (let index = 0; index < 40; index++) {
      codes.add((await put('noisy/full/key', randomBytes(1_000_000))).failure?.code)
    }
    return codes
  })
  expect([...failures]).toEqual(['FAILED_PRECONDITION'])
  expect((await sizeOf(shared.archive)) - before).toBeLessThan(1_000_000)
})

test('leases', async () => {
  const grant = LeaseGrantRequest.create({ ttl: 86_400 })
  const failure = await beside(shared, () =>
    untilRejected(64, () => shared.noisy.unary(LeaseService.leaseGrant, grant)),
  )
  expect(failure).toMatchObject({
    code: 'FAILED_PRECONDITION',
    message: expect.stringContaining('leases'),
  })
})

test('watches and open requests', async () => {
  const stream = shared.noisy.open(WatchService.watch, shared.noisy.metadata)
  const createRequest = WatchCreateRequest.create({ key: bytes('noisy/'.padEnd(4000, 'k')) })
  await beside(shared, async () => {
    for (let index = 0; index < 5000; index++) stream.send(WatchRequest.create({ createRequest }))
    await stream.until(() => stream.received.length >= 5000, patienceMs)
  })
  expect(stream.received[0]).toMatchObject({ created: true, canceled: false })
  expect(stream.received[4999].cancelReason).toContain('too many watches')
  stream.cancel()
})

test('topic records', async () => {
  await using resources = new AsyncDisposableStack()
  const small = await startShared(resources, resources.use(await smallDisk(96)))
  const { topics } = small.clientOf('noisy').bytes()
  await topics.create('noisy')
  const producer = topics.producer('noisy', { timeoutMs: 2000 })
  const record = randomBytes(256 * 1024)
  const send = () =>
    producer.send(record).then(
      () => ({}),
      (failure) => ({ failure }),
    )
  expect(await beside(small, () => untilRejected(1, send))).toMatchObject({ code: 'no-space' })
})
