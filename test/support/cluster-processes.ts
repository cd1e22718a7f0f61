import { freePorts } from '../../src/embed/testing/free-ports.js'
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
  /** Defaults to the result of {@link allocateMemberSpecs}. */
  readonly specs?: readonly MemberSpec[]
  /** Additional flags for every member. */
  readonly flags?: readonly string[]
  readonly readyTimeoutMs?: number
}

/** A member's name, addresses and data directory. */
export interface MemberSpec {
  readonly name: string
  readonly endpoint: string
  readonly peerUrl: string
  readonly dataDirectory: string
}

/** A cluster of real processes on the loopback interface. */
export class ClusterProcesses implements StartedCluster {
  readonly specs: readonly MemberSpec[]
  readonly #options: ClusterOptions
  readonly #running = new Map<MemberSpec, ServerProcess>()

  private constructor(options: ClusterOptions, specs: readonly MemberSpec[]) {
    this.#options = options
    this.specs = specs
  }

  /** Starts all members concurrently and waits until they are ready. */
  static async start(options: ClusterOptions): Promise<ClusterProcesses> {
    const cluster = new ClusterProcesses(
      options,
      options.specs ?? (await allocateMemberSpecs(options.folder)),
    )
    const starts = await Promise.allSettled(cluster.specs.map((spec) => cluster.start(spec)))
    const failure = starts.find((start) => start.status === 'rejected')
    if (failure === undefined) return cluster
    await cluster[Symbol.asyncDispose]()
    throw failure.reason
  }

  /** The value of `--initial-cluster`. */
  get initialCluster(): string {
    return initialClusterOf(this.specs)
  }

  get endpoints(): readonly string[] {
    return this.specs.map(({ endpoint }) => endpoint)
  }

  /** The specs whose members this object has started and not yet stopped. */
  get running(): readonly MemberSpec[] {
    return [...this.#running.keys()]
  }

  /** Starts or restarts one member and waits until it is ready. */
  async start(spec: MemberSpec, change: Partial<MemberOptions> = {}): Promise<ServerProcess> {
    const { engine: engines, flags = [], readyTimeoutMs } = this.#options
    const engine = typeof engines === 'string' ? engines : engines[this.specs.indexOf(spec)]
    if (engine === undefined) throw new Error(`${spec.name} has no engine`)
    const port = Number(spec.endpoint.split(':')[1])
    const member = await startMember({
      engine,
      port,
      name: spec.name,
      dataDirectory: spec.dataDirectory,
      flags: [...clusterFlags(spec, this.specs), ...flags],
      ...(readyTimeoutMs === undefined ? {} : { readyTimeoutMs }),
      ...change,
    })
    this.#running.set(spec, member)
    return member
  }

  member(spec: MemberSpec): ServerProcess {
    const member = this.#running.get(spec)
    if (member === undefined) throw new Error(`${spec.name} is not running`)
    return member
  }

  /** Sends SIGKILL. */
  async kill(spec: MemberSpec): Promise<void> {
    await this.member(spec).process.kill()
    this.#running.delete(spec)
  }

  /** Sends SIGTERM and returns the exit code. */
  async stop(spec: MemberSpec): Promise<number | null> {
    const { code } = await this.member(spec).process.stop()
    this.#running.delete(spec)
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
export async function startEtcdCluster(specs: readonly MemberSpec[]): Promise<StartedCluster> {
  const initialCluster = initialClusterOf(specs)
  const starts = await Promise.allSettled(
    specs.map((spec) => startEtcd({ dataDirectory: spec.dataDirectory, spec, initialCluster })),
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
  return { endpoints: specs.map(({ endpoint }) => endpoint), [Symbol.asyncDispose]: dispose }
}

/** Allocates three specs on free ports, with data directories in `folder`. */
export async function allocateMemberSpecs(folder: string): Promise<readonly MemberSpec[]> {
  const ports = await freePorts(2 * names.length)
  return names.map((name, index) => ({
    name,
    endpoint: `127.0.0.1:${ports[index]}`,
    peerUrl: `http://127.0.0.1:${ports[names.length + index]}`,
    dataDirectory: `${folder}/${name}`,
  }))
}

/** Returns the etcd-compatible flags that make `spec` a member of `specs`. */
export function clusterFlags(spec: MemberSpec, specs: readonly MemberSpec[]): readonly string[] {
  return [
    '--listen-peer-urls',
    spec.peerUrl,
    '--initial-advertise-peer-urls',
    spec.peerUrl,
    '--initial-cluster',
    initialClusterOf(specs),
  ]
}

/** The value of `--initial-cluster`. */
export function initialClusterOf(specs: readonly MemberSpec[]): string {
  return specs.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join(',')
}
