import { expect } from 'vitest'
import { MemoryEngine } from '../../src/store/engine/index.js'
import { type OpenStoreOptions, openStore } from '../../src/store/index.js'
import { SimulatedClock } from '../sim/simulated-clock.js'
import { type Bound, boundStore } from '../support/bound-store.js'
import { InMemoryNetwork } from '../support/in-memory-network.js'
import { backgroundErrorLogger } from '../support/listening-logger.js'
import { seededRandom } from '../support/seeded-random.js'
import { Stall } from './stall.js'

export const electionTimeoutMs = 1000
export const requestTimeoutMs = 7000

export type Store = Bound<Awaited<ReturnType<typeof openStore>>>
export type ClusterOptions = Partial<Omit<OpenStoreOptions, 'node'>> & {
  readonly node?: Partial<OpenStoreOptions['node']>
}

/** In-process volatile stores on a partitionable network, in simulated time. */
export class StoreCluster implements AsyncDisposable {
  readonly clock = new SimulatedClock()
  readonly network = new InMemoryNetwork(this.clock.defer)
  readonly stores = new Map<bigint, Store>()
  private readonly stalls = new Map<bigint, Stall>()
  /** Background errors. */
  readonly troubles: { readonly what: string; readonly error: unknown }[] = []
  readonly fatal: Error[] = []
  /** Members that have detected their own removal. */
  readonly removed: bigint[] = []
  private readonly random
  private readonly ids: readonly bigint[]

  private constructor(count: number, seed: number) {
    this.random = seededRandom(seed)
    this.ids = Array.from({ length: count }, (_, at) => BigInt(at + 1))
  }

  /** `options` applies to all members or is given per member. */
  static async start(
    options: ClusterOptions | ((id: bigint) => ClusterOptions) = {},
    count = 3,
    seed = 1,
  ): Promise<StoreCluster> {
    const cluster = new StoreCluster(count, seed)
    const optionsOf = typeof options === 'function' ? options : () => options
    for (const id of cluster.ids) await cluster.open(id, optionsOf(id))
    return cluster
  }

  /** Starts an initial or added member. */
  async open(id: bigint, { node, ...options }: ClusterOptions = {}): Promise<void> {
    const { random } = this
    const stall = new Stall(this.clock)
    this.stalls.set(id, stall)
    const { clock } = stall
    const defer = stall.defer(this.clock.defer)
    const nextTurn = () => new Promise<void>((resolve) => defer(resolve))
    const opening = openStore({
      engine: new MemoryEngine(nextTurn),
      clusterId: 5n,
      limits: { maxTxnOperations: 128, maxRequestBytes: 1.5 * 1024 * 1024 },
      clock,
      wallClocks: { ownMs: () => Date.UTC(2026, 0) + clock.nowMs() },
      random,
      electionTimeoutMs,
      progressIntervalMs: 600_000,
      nextTurn,
      logger: backgroundErrorLogger((what, error) => this.troubles.push({ what, error })),
      ...options,
      node: {
        memberId: id,
        initialVoters: this.ids,
        transport: stall.transport(this.network.transport(id)),
        requestTimeoutMs,
        defer,
        onFatal: (error) => this.fatal.push(error),
        onRemoved: () => this.removed.push(id),
        ...node,
      },
    })
    this.stores.set(id, boundStore(await this.clock.complete(opening)))
  }

  store(id: bigint): Store {
    const store = this.stores.get(id)
    if (store === undefined) throw new Error(`there is no member ${id}`)
    return store
  }

  all(): Store[] {
    return [...this.stores.values()]
  }

  /** Advances time until the promise settles. */
  wait<T>(promise: Promise<T>, limitMs?: number): Promise<T> {
    return this.clock.complete(promise, limitMs)
  }

  /** Waits until these members agree on a leader that is ready to serve, and returns it. */
  async leader(among: readonly bigint[] = this.ids): Promise<Store> {
    const agreed = () => {
      const statuses = among.map((id) => this.store(id).getRaftStatus())
      const [first] = statuses
      const same = statuses.every(
        ({ term, leaderId }) => term === first?.term && leaderId === first.leaderId,
      )
      return same && first !== undefined && among.includes(first.leaderId)
        ? first.leaderId
        : undefined
    }
    await this.clock.until(() => agreed() !== undefined)
    return this.store(agreed() ?? 0n)
  }

  /** Returns a follower once all members agree on the leader. */
  async follower(): Promise<Store> {
    const leader = await this.leader()
    const follower = this.all().find((store) => store !== leader)
    if (follower === undefined) throw new Error('there is one member alone')
    return follower
  }

  /** Pauses a member until {@link resume}. */
  stall(store: Store): void {
    this.stalls.get(idOf(store))?.begin()
  }

  resume(store: Store): void {
    this.stalls.get(idOf(store))?.end()
  }

  others(store: Store): bigint[] {
    return this.ids.filter((id) => id !== idOf(store))
  }

  /** Isolates the leader and waits for the others to elect a new one. */
  async depose(leader: Store): Promise<Store> {
    this.network.isolate(idOf(leader))
    return this.leader(this.others(leader))
  }

  /** Waits until all members have applied the same entries. */
  async settled(): Promise<void> {
    await this.clock.until(() => {
      const statuses = this.all().map((store) => store.getRaftStatus())
      const commit = Math.max(...statuses.map((status) => status.commit))
      return statuses.every(({ applied }) => applied === commit)
    })
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.network.heal()
    await this.wait(Promise.all(this.all().map((store) => store.close())))
    await this.network.close()
    expect(this.fatal).toEqual([])
  }
}

export function idOf(store: Store): bigint {
  return store.header().memberId
}
