import { freePorts } from '../../src/testing/free-ports.js'
import {
  type EngineName,
  type MemberOptions,
  type ServerProcess,
  startEtcd,
  startMember,
} from './member-process.js'

const names = ['m1', 'm2', 'm3'] as const

/**
 * An election timeout for tests that must have no unplanned election. With the default of one second, a busy machine can
 * cause one. The first election of a cluster does not wait for this timeout.
 */
export const longElectionTimeoutMs = 5000
export const longElectionTimeoutFlags = ['--election-timeout', `${longElectionTimeoutMs}`] as const

export interface ClusterOptions {
  /** One engine for all members, or one per member. */
  readonly engine: EngineName | readonly EngineName[]
  /** The parent of the members' data directories. */
  readonly folder: string
  /** Defaults to the result of {@link takeSeats}. */
  readonly seats?: readonly Seat[]
  /** Additional flags for every member. */
  readonly flags?: readonly string[]
  readonly readyTimeoutMs?: number
}

/** A member's name, addresses and data directory. */
export interface Seat {
  readonly name: string
  readonly endpoint: string
  readonly peerUrl: string
  readonly dataDirectory: string
}

/** A cluster of real processes on the loopback interface. */
export class ClusterProcesses implements StartedCluster {
  readonly seats: readonly Seat[]
  readonly #options: ClusterOptions
  readonly #running = new Map<Seat, ServerProcess>()

  private constructor(options: ClusterOptions, seats: readonly Seat[]) {
    this.#options = options
    this.seats = seats
  }

  /** Starts all members concurrently and waits until they are ready. */
  static async start(options: ClusterOptions): Promise<ClusterProcesses> {
    const cluster = new ClusterProcesses(
      options,
      options.seats ?? (await takeSeats(options.folder)),
    )
    const starts = await Promise.allSettled(cluster.seats.map((seat) => cluster.start(seat)))
    const failure = starts.find((start) => start.status === 'rejected')
    if (failure === undefined) return cluster
    await cluster[Symbol.asyncDispose]()
    throw failure.reason
  }

  /** The value of `--initial-cluster`. */
  get initialCluster(): string {
    return initialClusterOf(this.seats)
  }

  get endpoints(): readonly string[] {
    return this.seats.map(({ endpoint }) => endpoint)
  }

  /** The seats whose members this object has started and not yet stopped. */
  get running(): readonly Seat[] {
    return [...this.#running.keys()]
  }

  /** Starts or restarts one member and waits until it is ready. */
  async start(seat: Seat, change: Partial<MemberOptions> = {}): Promise<ServerProcess> {
    const { engine: engines, flags = [], readyTimeoutMs } = this.#options
    const engine = typeof engines === 'string' ? engines : engines[this.seats.indexOf(seat)]
    if (engine === undefined) throw new Error(`${seat.name} has no engine`)
    const port = Number(seat.endpoint.split(':')[1])
    const member = await startMember({
      ...{ engine, port, name: seat.name, dataDirectory: seat.dataDirectory },
      flags: [...clusterFlags(seat, this.seats), ...flags],
      ...(readyTimeoutMs === undefined ? {} : { readyTimeoutMs }),
      ...change,
    })
    this.#running.set(seat, member)
    return member
  }

  member(seat: Seat): ServerProcess {
    const member = this.#running.get(seat)
    if (member === undefined) throw new Error(`${seat.name} is not running`)
    return member
  }

  /** Sends SIGKILL. */
  async kill(seat: Seat): Promise<void> {
    await this.member(seat).process.kill()
    this.#running.delete(seat)
  }

  /** Sends SIGTERM and returns the exit code. */
  async stop(seat: Seat): Promise<number | null> {
    const { code } = await this.member(seat).process.stop()
    this.#running.delete(seat)
    return code
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([...this.#running.values()].map((member) => member[Symbol.asyncDispose]()))
    this.#running.clear()
  }
}

/** A metastore or etcd cluster. */
export interface StartedCluster extends AsyncDisposable {
  readonly endpoints: readonly string[]
}

/** Starts a cluster of real etcd members. `etcd` must be installed. */
export async function startEtcdCluster(seats: readonly Seat[]): Promise<StartedCluster> {
  const initialCluster = initialClusterOf(seats)
  const starts = await Promise.allSettled(
    seats.map((seat) => startEtcd({ dataDirectory: seat.dataDirectory, seat, initialCluster })),
  )
  const members = starts.flatMap((start) => (start.status === 'fulfilled' ? [start.value] : []))
  const dispose = async () => {
    await Promise.all(members.map((member) => member[Symbol.asyncDispose]()))
  }
  const failure = starts.find((start) => start.status === 'rejected')
  if (failure !== undefined) {
    await dispose()
    throw failure.reason
  }
  return { endpoints: seats.map(({ endpoint }) => endpoint), [Symbol.asyncDispose]: dispose }
}

/** Allocates three seats on free ports, with data directories in `folder`. */
export async function takeSeats(folder: string): Promise<readonly Seat[]> {
  const ports = await freePorts(2 * names.length)
  return names.map((name, index) => ({
    name,
    endpoint: `127.0.0.1:${ports[index]}`,
    peerUrl: `http://127.0.0.1:${ports[names.length + index]}`,
    dataDirectory: `${folder}/${name}`,
  }))
}

/** Returns the etcd-compatible flags that make `seat` a member of `seats`. */
export function clusterFlags(seat: Seat, seats: readonly Seat[]): readonly string[] {
  return [
    ...['--listen-peer-urls', seat.peerUrl, '--initial-advertise-peer-urls', seat.peerUrl],
    ...['--initial-cluster', initialClusterOf(seats)],
  ]
}

/** The value of `--initial-cluster`. */
export function initialClusterOf(seats: readonly Seat[]): string {
  return seats.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join(',')
}
