import { connectStore, type RemoteStore } from '../../src/client/index.js'
import { freePorts } from '../../src/embed/testing/free-ports.js'
import { type Client, connect, type MetastoreOptions } from '../../src/index.js'
import { CompactionRequest, CompactionResponse } from '../../src/wire/index.js'
import { initialClusterOf, type MemberSpec } from '../support/cluster-processes.js'
import { createMetastore } from '../support/embedded-server.js'
import { startEtcd } from '../support/member-process.js'
import { snapshotCommand } from '../support/snapshot-command.js'
import { StartedProcess } from '../support/started-process.js'
import { waitFor } from '../support/wait-for.js'
import type { Fault, Plan } from './plan.js'

const root = { user: 'root', password: 'secret' }
const electionTimeoutMs = 500
const compactMethod = {
  path: '/etcdserverpb.KV/Compact',
  request: CompactionRequest,
  response: CompactionResponse,
}

export function portOf(endpoint: string): number {
  return Number(endpoint.split(':').at(-1))
}

async function etcdctl(...words: string[]): Promise<[number | null, string]> {
  const args = ['--command-timeout=25s', ...words]
  const { code, output } = await StartedProcess.run({ command: 'etcdctl', args })
  return [code, output]
}

/** The servers of one seed: members in this process, or etcd processes. */
export class Cluster implements AsyncDisposable {
  readonly #running = new Map<number, () => Promise<unknown>>()
  #restores = 0

  private constructor(
    readonly plan: Plan,
    readonly folder: string,
    readonly specs: readonly MemberSpec[],
  ) {}

  static async allocate(plan: Plan, folder: string): Promise<Cluster> {
    const ports = await freePorts(2 * plan.members)
    const specs = Array.from({ length: plan.members }, (_, index) => ({
      name: `m${index}`,
      endpoint: `127.0.0.1:${ports[2 * index]}`,
      peerUrl: `http://127.0.0.1:${ports[2 * index + 1]}`,
      dataDirectory: `${folder}/m${index}`,
    }))
    return new Cluster(plan, folder, specs)
  }

  get endpoints(): string[] {
    return this.specs.map(({ endpoint }) => endpoint)
  }

  get login() {
    return this.plan.hasAuth ? root : {}
  }

  /** Runs `use` with a new client that bypasses the proxies, until it succeeds. */
  async direct<T>(use: (client: Client) => Promise<T>, endpoints = this.endpoints): Promise<T> {
    const deadlineMs = performance.now() + 60_000
    for (;;) {
      await using client = connect(endpoints, { ...this.login, timeoutMs: 5000 })
      try {
        return await use(client)
      } catch (error) {
        if (performance.now() > deadlineMs) throw error
        await new Promise((resolve) => setTimeout(resolve, 100))
      }
    }
  }

  async bootstrap(): Promise<void> {
    await this.startStopped()
    if (this.plan.setup !== 'etcd' || !this.plan.hasAuth) return
    for (const words of ['user add root:secret', 'user grant-role root root', 'auth enable']) {
      // After a timeout, the command may have been applied.
      await waitFor(`etcdctl ${words}`, async () => {
        const [code, output] = await etcdctl(`--endpoints=${this.endpoints}`, ...words.split(' '))
        return code === 0 || /already exists|user name is empty/.test(output)
      })
    }
  }

  /** Starts the members that are not running, and waits until all serve linearizable reads. */
  async startStopped(): Promise<void> {
    const stopped = [...this.specs.keys()].filter((index) => !this.#running.has(index))
    const starts = await Promise.allSettled(stopped.map((index) => this.#start(index)))
    for (const start of starts) if (start.status === 'rejected') throw start.reason
    await Promise.all(this.endpoints.map((one) => this.direct((client) => client.get('-'), [one])))
  }

  async kill(indexes: Iterable<number> = this.specs.keys()): Promise<void> {
    await Promise.all(
      [...indexes].map(async (index) => {
        await this.#running.get(index)?.()
        this.#running.delete(index)
      }),
    )
  }

  /** Replaces a member with an empty one that cannot find its peers, until that one is killed. */
  async replaceWithLeaderless(index: number): Promise<void> {
    await this.kill([index])
    const { name, endpoint } = this.specs[index] as MemberSpec
    const urls = (await freePorts(2)).map((port) => `http://127.0.0.1:${port}`)
    await this.#startMember(index, {
      name,
      port: portOf(endpoint),
      dataDirectory: `${this.folder}/leaderless-${portOf(urls[0])}`,
      initialCluster: { [name]: urls[0], absent: urls[1] },
      waitClusterReadyTimeoutMs: 1,
    })
  }

  async createTopic(name: string, partitions: number): Promise<void> {
    await this.direct(({ topics }) =>
      topics.create(name, { partitions, replicas: this.plan.members }).catch((error) => {
        if (error.code !== 'topic-exists') throw error
      }),
    )
  }

  /** Compacts all history up to `revision`. */
  async compact(revision: number): Promise<void> {
    await this.direct(async () => {
      const store: RemoteStore = connectStore(this.endpoints, this.login)
      try {
        await store.call(compactMethod, { revision })
      } catch (error) {
        if (error.code !== 'compacted') throw error
      } finally {
        store.close()
      }
    })
  }

  async backUp(): Promise<void> {
    const flags =
      this.plan.setup === 'etcd'
        ? ['--endpoints', this.endpoints[0]]
        : ['--endpoints', this.endpoints.join(), '--include-records']
    if (this.plan.hasAuth) flags.push('--user', 'root:secret')
    const save = () => this.#snapshot('save', `${this.folder}/backup.db`, ...flags)
    await waitFor('a backup', async () => (await save())[0] === 0, 60_000)
  }

  /** Replaces the members with ones that are restored from the last backup. */
  async restore(revisions: Fault['revisions'] = 'bumped'): Promise<void> {
    const isEtcd = this.plan.setup === 'etcd'
    const { revision: reached } = await this.direct((client) => client.range('-'))
    await this.kill()
    this.#restores++
    // etcd's default token gives the restored cluster the same ID, which hides the restore best.
    const flags = isEtcd ? [] : [`--initial-cluster-token=restored-${this.#restores}`]
    if (!isEtcd && revisions !== 'bumped') flags.push('--bump-revision=0')
    for (const spec of this.specs) {
      const [code, output] = await this.#snapshot(
        'restore',
        `${this.folder}/backup.db`,
        `--name=${spec.name}`,
        `--data-dir=${this.#directoryOf(spec)}`,
        `--initial-cluster=${initialClusterOf(this.specs)}`,
        `--initial-advertise-peer-urls=${spec.peerUrl}`,
        ...flags,
      )
      if (code !== 0) throw new Error(output)
    }
    await this.startStopped()
    if (revisions === 'reused') await this.#writePast(reached)
    // Debian's etcd has no bump. Clients see the same: a higher revision, and no history before it.
    if (revisions === 'bumped' && isEtcd) await this.compact(await this.#writePast(reached + 1))
  }

  /** The number of clients' watchers on all members. */
  async watchers(): Promise<number> {
    let sum = 0
    for (const endpoint of this.endpoints) {
      const text = await (await fetch(`http://${endpoint}/metrics`)).text()
      sum += Number(/^etcd_debugging_mvcc_watcher_total (\S+)/m.exec(text)?.[1])
    }
    // Each member follows the topic metadata, and so does the controller.
    return Math.max(0, sum - this.specs.length - 1)
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.kill()
  }

  #snapshot(...words: string[]): Promise<[number | null, string]> {
    return this.plan.setup === 'etcd' ? etcdctl('snapshot', ...words) : snapshotCommand(...words)
  }

  /** Writes until the revision is higher than `reached`, and returns it. */
  #writePast(reached: number): Promise<number> {
    return this.direct(async (client) => {
      let revision = 0
      while (revision <= reached) revision = await client.put(`filler/${revision}`, '')
      return revision
    })
  }

  #directoryOf({ dataDirectory }: MemberSpec): string {
    return `${dataDirectory}-${this.#restores}`
  }

  async #start(index: number): Promise<void> {
    const spec = this.specs[index] as MemberSpec
    const dataDirectory = this.#directoryOf(spec)
    if (this.plan.setup === 'etcd') {
      const flags = [`--election-timeout=${electionTimeoutMs}`, '--bcrypt-cost=4']
      const initialCluster = initialClusterOf(this.specs)
      const etcd = await startEtcd({ spec, dataDirectory, initialCluster, flags })
      this.#running.set(index, () => etcd.process.kill())
      return
    }
    await this.#startMember(index, {
      name: spec.name,
      port: portOf(spec.endpoint),
      dataDirectory,
      initialCluster: Object.fromEntries(this.specs.map(({ name, peerUrl }) => [name, peerUrl])),
      ...(this.plan.hasAuth && {
        auth: { users: { root: { password: root.password } }, bcryptCost: 4 },
      }),
    })
  }

  async #startMember(index: number, options: MetastoreOptions): Promise<void> {
    const member = await createMetastore({ electionTimeoutMs, ...options })
    this.#running.set(index, () => member.kill())
  }
}
