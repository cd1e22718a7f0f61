import { cp, readdir, rename, rm } from 'node:fs/promises'
import { expect, test } from 'vitest'
import { isOlder } from '../../../src/base/version.js'
import { historyVersion } from '../../../src/store/mvcc/release.js'
import {
  AuthService,
  HistoryService,
  KvService,
  LeaseService,
  TopicsService,
} from '../../../src/wire/generated/services.js'
import {
  AuthUserAddRequest,
  CreateTopicRequest,
  PermissionType,
  PutRequest,
  RangeRequest,
  type RevisionInfo,
  RevisionKind,
} from '../../../src/wire/index.js'
import type { MemberSpec } from '../../support/cluster-processes.js'
import type { RawClient } from '../../support/raw-client.js'
import { bytes } from '../../support/requests.js'
import { temporaryFolder } from '../../support/temporary-folder.js'
import { waitFor } from '../../support/wait-for.js'
import { type Build, currentBuild, MixedCluster, releasedBuild } from './mixed-cluster.js'
import { testedReleases } from './tested-releases.js'
import {
  LeaseKeeper,
  logIn,
  Producer,
  Watcher,
  Writer,
  writtenKeys,
  writtenRange,
} from './workloads.js'

/** Enough for a member that restarts at once to catch up from the log. */
const catchUpEntries = 400
const flags = ['--snapshot-catchup-entries', `${catchUpEntries}`, '--bcrypt-cost', '4']
const leaseTtlSeconds = 10
const topic = 'orders'

test.each(testedReleases.filter(({ rollingUpgrade }) => rollingUpgrade))(
  'a cluster of $version ($commit) is upgraded one member at a time under load',
  async ({ commit, version }) => {
    const old = await releasedBuild(commit, ...flags)
    const current = currentBuild(...flags)
    await using folder = await temporaryFolder('rolling')
    await using cluster = await MixedCluster.create(folder.path, ['level', 'memory', 'level'])
    const [a, b, c] = cluster.specs
    await cluster.start(old, a, b, c)
    await using load = await Load.start(cluster)
    const restart = async (spec: MemberSpec, build: Build) => {
      await cluster.stop(spec)
      await cluster.start(build, spec)
      await load.checkThrough(spec)
    }
    const restartBySnapshot = async (spec: MemberSpec, build: Build) => {
      await cluster.stop(spec)
      const before = await installedSnapshots(spec)
      await cluster.withClient(await cluster.leader(), outrunLog)
      await cluster.start(build, spec)
      await load.checkThrough(spec)
      const installed = (await installedSnapshots(spec)).filter((name) => !before.includes(name))
      expect(installed, `snapshots installed on ${spec.name}`).not.toEqual([])
    }

    // A snapshot from an old leader to a new follower, then from a new leader to an old follower.
    await cluster.moveLeaderTo(c)
    await restartBySnapshot(a, current)
    await cluster.moveLeaderTo(a)
    await restartBySnapshot(c, old)
    // With a new majority, a member of each engine is rolled back: first the leader, then a follower.
    await restart(b, current)
    await putThrough(cluster, a, 'before a rollback')
    await restart(a, old)
    await restart(a, current)
    await restart(b, old)
    await restart(b, current)
    // The last old member is upgraded while it is the leader.
    await cluster.moveLeaderTo(c)
    await putThrough(cluster, a, 'one old member')
    await restart(c, current)

    for (const key of ['before a rollback', 'one old member']) {
      const { timeMs, author } = await agreedInfo(cluster, key)
      const isRecorded = !isOlder(version, historyVersion)
      expect([timeMs > 0, author], key).toEqual([isRecorded, isRecorded ? 'root' : ''])
    }
    for (const spec of cluster.specs) {
      await putThrough(cluster, spec, 'all upgraded')
      const info = await agreedInfo(cluster, 'all upgraded')
      expect(info).toMatchObject({ author: 'root', kind: RevisionKind.CLIENT })
      expect(Math.abs(info.timeMs - Date.now())).toBeLessThan(60_000)
    }
    await load.verify()
    await cluster.requireEqualHashes()
  },
)

test('an upgrade that was abandoned by reverting a disk can be repeated', async () => {
  // The last release without directory IDs.
  const [old, current] = [await releasedBuild('cf88cca'), currentBuild()]
  await using folder = await temporaryFolder('rolling')
  await using cluster = await MixedCluster.create(folder.path, ['level', 'level', 'level'])
  const [a, b, c] = cluster.specs
  const restart = async (spec: MemberSpec, build: Build, whileStopped = async () => {}) => {
    await cluster.stop(spec)
    await whileStopped()
    await cluster.start(build, spec)
    await cluster.leader()
  }
  const copy = `${folder.path}/copy`
  await cluster.start(old, a, b, c)
  await restart(a, current)
  await restart(b, current, () => cp(b.dataDirectory, copy, { recursive: true }))
  await cluster.kill(a, b, c)
  await rm(b.dataDirectory, { recursive: true })
  await rename(copy, b.dataDirectory)
  await cluster.start(old, a, b, c)
  await cluster.requireEqualHashes()
  for (const spec of [a, b]) await restart(spec, current)
  await cluster.stop(c)
  await cluster.leader()
  await putThrough(cluster, b, 'key')
  expect((await agreedInfo(cluster, 'key')).revision).toBe(2)
})

async function putThrough(cluster: MixedCluster, spec: MemberSpec, key: string): Promise<void> {
  const request = PutRequest.create({ key: bytes(key) })
  await cluster.withClient(spec, (client) => client.call(KvService.put, request))
}

/** The revision info of the key's last change, which must be the same on all members. */
async function agreedInfo(cluster: MixedCluster, key: string): Promise<RevisionInfo> {
  const infos: RevisionInfo[] = []
  for (const spec of cluster.running) {
    const response = await cluster.withClient(spec, (client) =>
      client.call(HistoryService.info, { keys: [bytes(key)] }),
    )
    infos.push(...response.infos)
  }
  const [first] = infos
  expect(first.revision).toBeGreaterThan(0)
  expect(infos).toEqual([first, first, first])
  return first
}

/** Everything that clients do during an upgrade, with users, leases and a topic from the old release. */
class Load implements AsyncDisposable {
  readonly #cluster: MixedCluster
  readonly #writers: readonly Writer[]
  readonly #watchers: readonly Watcher[]
  readonly #keepers: readonly LeaseKeeper[]
  readonly #producers: readonly Producer[]
  /** Each check adds a user. */
  readonly #users = ['writer']

  private constructor(cluster: MixedCluster) {
    const { specs } = cluster
    // Each member starts with one client of each kind.
    const orders = specs.map((_, first) => [...specs.slice(first), ...specs.slice(0, first)])
    this.#cluster = cluster
    this.#writers = orders.map((order) => new Writer(order, 'writer').start())
    this.#watchers = orders.map((order) => new Watcher(order, 'writer').start())
    this.#keepers = orders.map((order, at) =>
      new LeaseKeeper(order, 'writer', BigInt(at + 1)).start(),
    )
    this.#producers = orders.map((order, at) => new Producer(order, 'root', topic, at).start())
  }

  static async start(cluster: MixedCluster): Promise<Load> {
    return cluster.withClient(await cluster.leader(), async (client) => {
      const partitions = CreateTopicRequest.create({
        name: topic,
        partitions: 3,
        replicationFactor: 3,
      })
      await client.call(TopicsService.createTopic, partitions, 40_000)
      await client.call(AuthService.roleAdd, { name: 'load' })
      const perm = { permType: PermissionType.READWRITE, ...writtenRange }
      await client.call(AuthService.roleGrantPermission, { name: 'load', perm })
      await addUser(client, 'root', 'root')
      await addUser(client, 'writer', 'load')
      await client.call(AuthService.authEnable, {})
      cluster.hasAuthentication = true
      expect(await logIn(client, 'root')).toBeUndefined()
      // Lease 4 gets no keep-alives. Its expiry shows that the others have outlived their TTL.
      for (const id of [1n, 2n, 3n, 4n]) {
        await client.call(LeaseService.leaseGrant, { id, ttl: leaseTtlSeconds })
      }
      await client.call(KvService.put, PutRequest.create({ key: bytes('leased/4'), lease: 4n }))
      for (const lease of [1n, 2n, 3n]) {
        const key = bytes(`load/lease ${lease}`)
        await client.call(KvService.put, PutRequest.create({ key, value: key, lease }))
      }
      return new Load(cluster)
    })
  }

  /** Every client makes progress, `spec` can add a user, and every member accepts the token that `spec` issues. */
  async checkThrough(spec: MemberSpec): Promise<void> {
    await this.#cluster.leader()
    await Promise.all(this.#all.map((workload) => workload.advance(5)))
    const name = `user ${this.#users.length}`
    const { token } = await this.#cluster.withClient(spec, async (client) => {
      await addUser(client, name, 'load')
      return client.call(AuthService.authenticate, { name, password: name })
    })
    this.#users.push(name)
    for (const each of this.#cluster.specs) {
      await this.#cluster.withClient(each, (client) => {
        client.metadata.set('token', token)
        return expectLoadRole(client)
      })
    }
  }

  async verify(): Promise<void> {
    const cluster = this.#cluster
    await cluster.withClient(await cluster.leader(), async (client) => {
      const request = RangeRequest.create({ key: bytes('leased/4') })
      const hasExpired = async () => (await client.call(KvService.range, request)).count === 0
      await waitFor('the abandoned lease has expired', hasExpired, 60_000)
    })
    await Promise.all(this.#all.map((workload) => workload.advance(5)))
    await Promise.all([...this.#writers, ...this.#producers].map((workload) => workload.stop()))
    for (const spec of cluster.specs) {
      await cluster.withClient(spec, async (client) => {
        const stored = await writtenKeys(client)
        expect(stored.map(({ lease }) => lease).filter(Boolean)).toEqual([1n, 2n, 3n])
        for (const writer of this.#writers) writer.verify(stored)
        for (const watcher of this.#watchers) await watcher.verify(stored)
        for (const producer of this.#producers) await producer.verify(client)
        for (const name of this.#users) {
          expect(await logIn(client, name)).toBeUndefined()
          await expectLoadRole(client)
        }
      })
    }
    await Promise.all(this.#all.map((workload) => workload.stop()))
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#all.map((workload) => workload[Symbol.asyncDispose]()))
  }

  get #all() {
    return [...this.#writers, ...this.#watchers, ...this.#keepers, ...this.#producers]
  }
}

async function addUser(client: RawClient, name: string, role: string): Promise<void> {
  await client.call(AuthService.userAdd, AuthUserAddRequest.create({ name, password: name }))
  await client.call(AuthService.userGrantRole, { user: name, role })
}

async function expectLoadRole(client: RawClient): Promise<void> {
  const read = (key: string) =>
    client.unary(KvService.range, RangeRequest.create({ key: bytes(key) }))
  expect(await read('load/lease 1')).toMatchObject({ response: { count: 1 } })
  expect(await read('other')).toMatchObject({ failure: { code: 'PERMISSION_DENIED' } })
}

/** Writes so many entries that the leader drops those that a stopped member needs. */
async function outrunLog(client: RawClient): Promise<void> {
  const request = PutRequest.create({ key: bytes('filler') })
  for (let round = 0; round < 6; round++) {
    const puts = Array.from({ length: catchUpEntries }, () => client.call(KvService.put, request))
    await Promise.all(puts)
  }
}

/** The LevelDB engine installs each received snapshot in a new folder. */
async function installedSnapshots({ dataDirectory }: MemberSpec): Promise<readonly string[]> {
  const names = await readdir(`${dataDirectory}/level`)
  return names.filter((name) => name.startsWith('state-'))
}
