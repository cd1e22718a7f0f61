import { expect } from 'vitest'
import {
  AuthService,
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
} from '../../../src/wire/index.js'
import type { MemberSpec } from '../../support/cluster-processes.js'
import type { RawClient } from '../../support/raw-client.js'
import { bytes } from '../../support/requests.js'
import { waitFor } from '../../support/wait-for.js'
import type { MixedCluster } from './mixed-cluster.js'
import {
  LeaseKeeper,
  logIn,
  Producer,
  Watcher,
  Writer,
  writtenKeys,
  writtenRange,
} from './workloads.js'

/** Twelve faster clients would leave a restarting member little CPU time. */
const stepIntervalMs = 150
const leaseTtlSeconds = 10
export const topic = 'orders'

/** Everything that clients do during an upgrade, with users, leases and a topic from the old release. */
export class Load implements AsyncDisposable {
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
    this.#writers = orders.map((order) => new Writer(order, 'writer').start(stepIntervalMs))
    this.#watchers = orders.map((order) => new Watcher(order, 'writer').start(stepIntervalMs))
    this.#keepers = orders.map((order, at) =>
      new LeaseKeeper(order, 'writer', BigInt(at + 1)).start(stepIntervalMs),
    )
    this.#producers = orders.map((order, at) =>
      new Producer(order, 'root', topic, at).start(stepIntervalMs),
    )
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

  /** Waits until every client has made progress. */
  async advance(): Promise<void> {
    await Promise.all(this.#all.map((workload) => workload.advance(5)))
  }

  /** Every client makes progress, `spec` can add a user, and every member accepts the token that `spec` issues. */
  async checkThrough(spec: MemberSpec): Promise<void> {
    await this.#cluster.leader()
    await this.advance()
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

  /** Stops all clients but those that keep leases alive, and checks that nothing acknowledged is lost. */
  async verify(): Promise<void> {
    const cluster = this.#cluster
    await cluster.withClient(await cluster.leader(), async (client) => {
      const request = RangeRequest.create({ key: bytes('leased/4') })
      const hasExpired = async () => (await client.call(KvService.range, request)).count === 0
      await waitFor('the abandoned lease has expired', hasExpired, 60_000)
    })
    await this.advance()
    await Promise.all([...this.#writers, ...this.#producers].map((workload) => workload.stop()))
    await this.verifyStored()
    await Promise.all(this.#watchers.map((watcher) => watcher.stop()))
  }

  /** Every member has all that was acknowledged. The writers and producers must have stopped. */
  async verifyStored(): Promise<void> {
    for (const spec of this.#cluster.specs) {
      await this.#cluster.withClient(spec, async (client) => {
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
    await Promise.all(this.#keepers.map((keeper) => keeper.advance(1)))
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
