import type { MemberTuning } from '../../src/member/environment.js'
import type { ReplicatedStore } from '../../src/store/index.js'
import type { Topics } from '../../src/topics/controller/index.js'
import type { Bound } from '../support/bound-store.js'
import { seededRandom } from '../support/seeded-random.js'
import { SimulatedClock } from './simulated-clock.js'
import { SimulatedBucket } from './world/bucket.js'
import type { World } from './world/environment.js'
import { clusterFlags, SimulatedMachine } from './world/machine.js'
import { MachineDisk } from './world/machine-disk.js'
import { SimulatedNetwork } from './world/network.js'
import type { LogLine } from './world/recording-logger.js'

export { dataDirectory, peerUrlOf } from './world/machine.js'

const convergeLimitMs = 60_000

export interface SimulatedClusterOptions {
  /** The initial members. Default: a, b and c. */
  readonly names?: readonly string[]
  /** Passed to every member. */
  readonly flags?: readonly string[]
  readonly tuning?: MemberTuning
  /** Default: 1. */
  readonly seed?: number
}

/**
 * Real members on simulated time, disks and network, for scripted tests. Time advances only inside
 * this class's async methods and the clock's, so await requests with {@link complete}. There is
 * nothing to clean up.
 */
export class SimulatedCluster {
  readonly clock = new SimulatedClock()
  readonly network: SimulatedNetwork
  readonly bucket: SimulatedBucket
  readonly #world: World
  readonly #options: SimulatedClusterOptions
  readonly #initialNames: readonly string[]
  readonly #machines = new Map<string, SimulatedMachine>()
  readonly #otherBuckets = new Map<string, SimulatedBucket>()
  readonly #logs = new Map<string, LogLine[]>()

  /** Starts no member. */
  constructor(options: SimulatedClusterOptions = {}) {
    const random = seededRandom(options.seed ?? 1)
    this.network = new SimulatedNetwork(this.clock, random)
    this.bucket = new SimulatedBucket(this.clock, random)
    this.#world = {
      clock: this.clock,
      random,
      network: this.network,
      bucket: this.bucket,
      otherBuckets: this.#otherBuckets,
    }
    this.#options = options
    this.#initialNames = options.names ?? ['a', 'b', 'c']
    for (const name of this.#initialNames) this.machine(name)
  }

  /** Starts the initial members and waits until they converge. */
  static async start(options: SimulatedClusterOptions = {}): Promise<SimulatedCluster> {
    const cluster = new SimulatedCluster(options)
    for (const name of cluster.#initialNames) cluster.launch(name)
    await cluster.converged()
    return cluster
  }

  /** Creates the machine on first use. */
  machine(name: string): SimulatedMachine {
    return this.#machines.get(name) ?? this.#addMachine(name, this.#world)
  }

  /** Makes `url` lead to `bucket`, by default a new one. All other S3 URLs lead to {@link bucket}. */
  addBucket(
    url: string,
    bucket = new SimulatedBucket(this.clock, this.#world.random),
  ): SimulatedBucket {
    this.#otherBuckets.set(url, bucket)
    return bucket
  }

  /** Adds a machine that reaches only the bucket. A network routes by member ID, so a copy of a running member needs its own. */
  addIsolatedMachine(name: string): SimulatedMachine {
    const network = new SimulatedNetwork(this.clock, this.#world.random)
    return this.#addMachine(name, { ...this.#world, network })
  }

  #addMachine(name: string, world: World): SimulatedMachine {
    const lines: LogLine[] = []
    const machine = new SimulatedMachine(world, name, { onLog: (line) => lines.push(line) })
    this.#logs.set(name, lines)
    this.#machines.set(name, machine)
    return machine
  }

  /**
   * Starts a process without waiting for it. `flags` override the cluster's. A member that is not
   * an initial one lists every machine in `--initial-cluster` and joins the existing cluster.
   */
  launch(name: string, flags: readonly string[] = []): SimulatedMachine {
    const machine = this.machine(name)
    machine.start([...this.flagsOf(name), ...flags], { tuning: this.#options.tuning })
    return machine
  }

  /** The flags that every start of a member has. */
  flagsOf(name: string): string[] {
    const own = this.#initialNames.includes(name)
      ? clusterFlags(name, this.#initialNames)
      : [...clusterFlags(name, [...this.#machines.keys()]), '--initial-cluster-state=existing']
    return [...own, ...(this.#options.flags ?? [])]
  }

  /** Like {@link launch}, but waits until the member has started, or throws its startup error. */
  async start(name: string, flags: readonly string[] = []): Promise<void> {
    const machine = this.launch(name, flags)
    await this.until(() => machine.member !== undefined || machine.process === undefined)
    if (machine.member === undefined) throw machine.failure
  }

  /** Shuts a member down gracefully. */
  stop(name: string): Promise<void> {
    return this.complete(this.machine(name).stop())
  }

  kill(name: string, how: 'process' | 'power' = 'process'): void {
    this.machine(name).kill(how)
  }

  copyOf(disk: MachineDisk): MachineDisk {
    return disk.copyTo(new MachineDisk(this.clock, this.network.random))
  }

  wipeDisk(name: string): void {
    this.machine(name).wipeDisk()
  }

  /** Waits until the process exits, and returns its failure. */
  async exited(name: string): Promise<Error | undefined> {
    const machine = this.machine(name)
    await this.until(() => machine.process === undefined)
    return machine.failure
  }

  /** Separates the named machines from all others, until {@link heal}. */
  partition(...names: readonly string[]): void {
    for (const other of this.#machines.keys()) {
      if (names.includes(other)) continue
      for (const name of names) {
        this.network.cutLink(name, other)
        this.network.cutLink(other, name)
      }
    }
  }

  heal(): void {
    this.network.restoreLinks()
  }

  store(name: string): Bound<ReplicatedStore> {
    return this.#services(name).store
  }

  topics(name: string): Topics {
    return this.#services(name).topics
  }

  idOf(name: string): bigint {
    return this.store(name).getRaftStatus().nodeId
  }

  /** The names of the machines with a process. */
  get running(): string[] {
    return [...this.#machines.values()].filter(({ process }) => process).map(({ name }) => name)
  }

  /**
   * Waits until the named members have started, follow the same leader among them and have applied
   * everything committed. Returns the leader's name. Throws if one of them exits.
   */
  async converged(names: readonly string[] = this.running): Promise<string> {
    const endMs = this.clock.nowMs() + convergeLimitMs
    for (;;) {
      await this.until(() => this.#commonLeader(names) !== undefined, endMs - this.clock.nowMs())
      // A new leader's commit index is current only once it can serve a linearizable read.
      const read = this.store(this.#commonLeader(names) as string).range({ key: Buffer.of(0) })
      const isConfirmed = await this.complete(read).then(
        () => true,
        () => false,
      )
      const leader = this.#commonLeader(names)
      if (isConfirmed && leader !== undefined) return leader
      await this.advance(1)
      if (this.clock.nowMs() > endMs) throw new Error(`${names.join(', ')} did not converge`)
    }
  }

  /** The lines that a machine's processes have logged, optionally only those with `message`. */
  logs(name: string, message?: string): LogLine[] {
    const lines = this.#logs.get(name) ?? []
    return message === undefined ? [...lines] : lines.filter((line) => line.message === message)
  }

  /** Advances time until the promise settles. */
  complete<T>(promise: Promise<T>, limitMs?: number): Promise<T> {
    return this.clock.complete(promise, limitMs)
  }

  /** Advances time until the condition holds. Throws after `limitMs`, by default one minute. */
  until(condition: () => boolean, limitMs?: number): Promise<void> {
    return this.clock.until(condition, limitMs)
  }

  advance(durationMs: number): Promise<void> {
    return this.clock.advance(durationMs)
  }

  #services(name: string) {
    const { port } = this.machine(name)
    if (port === undefined) throw new Error(`${name} is not serving clients`)
    return port.services
  }

  #commonLeader(names: readonly string[]): string | undefined {
    const machines = names.map((name) => this.machine(name))
    const exited = machines.find(({ process }) => process === undefined)
    if (exited !== undefined) throw exited.failure ?? new Error(`${exited.name} is not running`)
    if (machines.some(({ member }) => member === undefined)) return undefined
    const statuses = names.map((name) => this.store(name).getRaftStatus())
    const at = statuses.findIndex(({ state }) => state === 'leader')
    const leader = statuses[at]
    if (leader === undefined) return undefined
    const agree = statuses.every(
      ({ leaderId, applied }) => leaderId === leader.nodeId && applied === leader.commit,
    )
    return agree ? names[at] : undefined
  }
}
