import { execFileSync } from 'node:child_process'
import { expect, test } from 'vitest'
import { freePort } from '../../../src/embed/testing/free-ports.js'
import {
  AuthService,
  HistoryService,
  KvService,
  LeaseService,
  MaintenanceService,
} from '../../../src/wire/generated/services.js'
import {
  AuthUserAddRequest,
  CompactionRequest,
  DeleteRangeRequest,
  HashKVRequest,
  LeaseGrantRequest,
  LeaseTimeToLiveRequest,
  PermissionType,
  PutRequest,
  RangeRequest,
  RequestOp,
  TxnRequest,
} from '../../../src/wire/index.js'
import {
  type EngineName,
  engineNames,
  entryPoint,
  type ServerProcess,
  startEtcd,
  startMember,
} from '../../support/member-process.js'
import { RawClient } from '../../support/raw-client.js'
import { bytes } from '../../support/requests.js'
import { temporaryFolder } from '../../support/temporary-folder.js'
import { startSubject } from '../subject.js'

const keyCount = 5000
const compacted = 120
const password = 'secret'

test.each(engineNames)('from engine %s to a real etcd and back', async (engine) => {
  await using folder = await temporaryFolder('backup')
  await using first = await startSubject(engine, `${folder.path}/first`)
  await callAs(undefined, first, fill)
  const filled = await callAs('root', first, contentsOf)
  await using etcd = await restoreEtcd(save(first, `${folder.path}/there.db`))
  const changed = await expectAndChange(etcd, filled)
  await using last = await restoreMember(save(etcd, `${folder.path}/back.db`), engine)
  const keys = [bytes('key1'), bytes('key2')]
  const infosIn = (server: Server) =>
    callAs(
      'root',
      server,
      async (client) => (await client.call(HistoryService.info, { keys })).infos,
    )
  // etcd carried our revision info along, but did not record its own write.
  const unknown = { timeMs: 0, author: '' }
  expect(await infosIn(first)).not.toMatchObject([unknown, unknown])
  expect(await infosIn(last)).toMatchObject([unknown, unknown])
  await expectAndChange(last, changed)
  expect(await infosIn(last)).toMatchObject([{ author: 'ann' }, unknown])
})

test.each(['a snapshot', 'the database'])(
  'from %s of a real etcd to a member and back',
  async (what) => {
    await using folder = await temporaryFolder('backup')
    const dataDirectory = `${folder.path}/first`
    await using first = await startEtcd({ dataDirectory })
    await callAs(undefined, first, fill)
    const filled = await callAs('root', first, contentsOf)
    const file =
      what === 'a snapshot'
        ? save(first, `${folder.path}/there.db`)
        : `${dataDirectory}/member/snap/db`
    await first.process.stop()
    await using member = await restoreMember(file, 'level')
    const changed = await expectAndChange(member, filled)
    await using last = await restoreEtcd(save(member, `${folder.path}/back.db`))
    await expectAndChange(last, changed)
  },
)

type Server = Pick<ServerProcess, 'endpoint'>
type Contents = Awaited<ReturnType<typeof contentsOf>>

function save({ endpoint }: Server, file: string): string {
  run('etcdctl', ['--endpoints', endpoint, '--user', `root:${password}`, 'snapshot', 'save', file])
  return file
}

async function restoreEtcd(file: string): Promise<ServerProcess> {
  const dataDirectory = `${file}.etcd`
  const spec = {
    name: 'default',
    endpoint: `127.0.0.1:${await freePort()}`,
    peerUrl: `http://127.0.0.1:${await freePort()}`,
  }
  run(hasEtcdutl() ? 'etcdutl' : 'etcdctl', [
    'snapshot',
    'restore',
    file,
    '--data-dir',
    dataDirectory,
    '--name',
    spec.name,
    '--initial-cluster',
    `${spec.name}=${spec.peerUrl}`,
    '--initial-advertise-peer-urls',
    spec.peerUrl,
  ])
  return startEtcd({ dataDirectory, spec })
}

function restoreMember(file: string, engine: EngineName): Promise<ServerProcess> {
  const dataDirectory = `${file}.metastore`
  const flags = ['--data-dir', dataDirectory, '--engine', engine, '--bump-revision', '0']
  run(process.execPath, [entryPoint, 'snapshot', 'restore', file, ...flags])
  return startMember({ engine, dataDirectory })
}

/** Omit the user before authentication is enabled. */
async function callAs<T>(
  name: string | undefined,
  { endpoint }: Server,
  use: (client: RawClient) => Promise<T>,
): Promise<T> {
  const client = new RawClient(endpoint)
  try {
    if (name !== undefined) {
      const { token } = await client.call(AuthService.authenticate, { name, password })
      client.metadata.set('token', token)
    }
    return await use(client)
  } finally {
    client.close()
  }
}

/**
 * Checks the server's contents, and that a user can write only what their role permits. Returns the
 * resulting contents.
 */
async function expectAndChange(server: Server, expected: Contents): Promise<Contents> {
  expect(await callAs('root', server, contentsOf)).toEqual(expected)
  await callAs('ann', server, async (client) => {
    const put = (key: string) => client.unary(KvService.put, PutRequest.create({ key: bytes(key) }))
    expect(await put('key1')).toMatchObject({
      response: { header: { revision: expected.revision + 1 } },
    })
    expect(await put('key2')).toMatchObject({ failure: { code: 'PERMISSION_DENIED' } })
    const wrong = await client.unary(AuthService.authenticate, { name: 'ann', password: 'other' })
    expect(wrong).toMatchObject({ failure: { code: 'INVALID_ARGUMENT' } })
  })
  return callAs('root', server, contentsOf)
}

/**
 * Writes enough keys for a multi-level B+tree. Some are updated or deleted, before and after a
 * compaction.
 */
async function fill(client: RawClient): Promise<void> {
  await client.call(LeaseService.leaseGrant, LeaseGrantRequest.create({ id: 77n, ttl: 5000 }))
  for (let from = 0; from < keyCount; from += 100) {
    const success = Array.from({ length: 100 }, (_, at) => putOf(from + at))
    await client.call(KvService.txn, TxnRequest.create({ success }))
    const range = { key: bytes(`key${from + 3}`), rangeEnd: bytes(`key${from + 5}`) }
    await client.call(KvService.deleteRange, DeleteRangeRequest.create(range))
    await client.call(KvService.put, PutRequest.create({ key: bytes(`key${from / 2}`) }))
  }
  const compaction = CompactionRequest.create({ revision: compacted, physical: true })
  await client.call(KvService.compact, compaction)
  await enableAuth(client)
}

async function enableAuth(client: RawClient): Promise<void> {
  for (const [user, role] of Object.entries({ root: 'root', ann: 'app' })) {
    await client.call(AuthService.userAdd, AuthUserAddRequest.create({ name: user, password }))
    await client.call(AuthService.roleAdd, { name: role })
    await client.call(AuthService.userGrantRole, { user, role })
  }
  for (const perm of [
    { permType: PermissionType.READ, key: bytes('key'), rangeEnd: bytes('kez') },
    { permType: PermissionType.WRITE, key: bytes('key1'), rangeEnd: bytes('') },
  ]) {
    await client.call(AuthService.roleGrantPermission, { name: 'app', perm })
  }
  await client.call(AuthService.authEnable, {})
}

function putOf(index: number): RequestOp {
  const value = Buffer.alloc(index % 500 === 0 ? 100_000 : index % 90, index)
  const lease = index % 400 === 0 ? 77n : 0n
  return RequestOp.create({
    requestPut: PutRequest.create({ key: bytes(`key${index}`), value, lease }),
  })
}

/** Reads all stored data that is visible to clients. */
async function contentsOf(client: RawClient) {
  const everything = RangeRequest.create({ key: Buffer.alloc(1), rangeEnd: Buffer.alloc(1) })
  const { header, kvs, count } = await client.call(KvService.range, everything)
  const revision = header?.revision ?? 0
  const hashes: unknown[] = []
  for (let asked = compacted + 1; asked <= revision; asked++) {
    const request = HashKVRequest.create({ revision: asked })
    const { hash, compactRevision } = await client.call(MaintenanceService.hashKv, request)
    hashes.push([asked, hash, compactRevision])
  }
  const lease = LeaseTimeToLiveRequest.create({ id: 77n, keys: true })
  const { grantedTtl, keys } = await client.call(LeaseService.leaseTimeToLive, lease)
  // etcd lists the keys in no particular order.
  const leased = keys.map(String).sort()
  const { users } = await client.call(AuthService.userList, {})
  const { roles } = await client.call(AuthService.roleList, {})
  const { perm: permissions } = await client.call(AuthService.roleGet, { role: 'app' })
  return {
    revision,
    count,
    kvs: kvs.map(({ encoded }) => encoded.toString('base64')),
    hashes,
    grantedTtl,
    leased,
    users,
    roles,
    permissions,
  }
}

function hasEtcdutl(): boolean {
  try {
    run('etcdutl', ['version'])
    return true
  } catch {
    return false
  }
}

function run(program: string, words: readonly string[]): void {
  execFileSync(program, words, { stdio: 'pipe', env: { ...process.env, ETCDCTL_API: '3' } })
}
