import { join } from 'node:path'
import { MaintenanceService } from '../../../src/wire/generated/services.js'
import { ClusterClients } from '../../cluster/cluster-clients.js'
import {
  allocateMemberSpecs,
  clusterFlags,
  type MemberSpec,
} from '../../support/cluster-processes.js'
import {
  type EngineName,
  entryPoint,
  type ServerProcess,
  startMember,
} from '../../support/member-process.js'
import { RawClient } from '../../support/raw-client.js'
import { waitFor } from '../../support/wait-for.js'
import { builtRelease } from '../released-builds.js'
import { logIn, succeeded } from './workloads.js'

/** A server program and its flags. */
export interface Build {
  readonly entryPoint: string
  readonly flags: readonly string[]
}

export function currentBuild(...flags: readonly string[]): Build {
  return { entryPoint, flags }
}

export async function releasedBuild(commit: string, ...flags: readonly string[]): Promise<Build> {
  return { entryPoint: join(await builtRelease(commit), 'dist/main.js'), flags }
}

export type Three<T> = readonly [T, T, T]

/** Starts a member's process, and waits until it serves. */
type Launch = (build: Build, spec: MemberSpec) => Promise<ServerProcess>

/** Three member processes, each of which can be restarted with another build. */
export class MixedCluster implements AsyncDisposable {
  readonly specs: Three<MemberSpec>
  /** Set once authentication is enabled. From then on, clients log in as root. */
  hasAuthentication = false
  readonly #launch: Launch
  readonly #running = new Map<MemberSpec, ServerProcess>()

  constructor(specs: Three<MemberSpec>, launch: Launch) {
    this.specs = specs
    this.#launch = launch
  }

  /** Does not start any members. */
  static async create(folder: string, engines: Three<EngineName>): Promise<MixedCluster> {
    const specs = (await allocateMemberSpecs(folder)) as Three<MemberSpec>
    return new MixedCluster(specs, (build, spec) =>
      startMember({
        entryPoint: build.entryPoint,
        engine: engines[specs.indexOf(spec)] as EngineName,
        port: Number(spec.endpoint.split(':')[1]),
        name: spec.name,
        dataDirectory: spec.dataDirectory,
        flags: [...clusterFlags(spec, specs), ...build.flags],
      }),
    )
  }

  get running(): readonly MemberSpec[] {
    return this.specs.filter((spec) => this.#running.has(spec))
  }

  member(spec: MemberSpec): ServerProcess {
    const member = this.#running.get(spec)
    if (member === undefined) throw new Error(`${spec.name} is not running`)
    return member
  }

  async start(build: Build, ...specs: readonly MemberSpec[]): Promise<void> {
    const starts = specs.map(async (spec) => {
      this.#running.set(spec, await this.#launch(build, spec))
    })
    // Wait for every start, so that a failure leaves no untracked process.
    await Promise.allSettled(starts)
    await Promise.all(starts)
  }

  /**
   * Sends SIGTERM.
   * @throws Error unless the member was still running and exits with code 0
   */
  async stop(spec: MemberSpec): Promise<void> {
    const { process } = this.member(spec)
    const wasRunning = process.running
    this.#running.delete(spec)
    const { code } = await process.stop('SIGTERM', 30_000)
    if (wasRunning && code === 0) return
    throw new Error(`${spec.name} exited with code ${code}\n${process.output}`)
  }

  /** Sends SIGKILL to all `specs` at once. */
  async kill(...specs: readonly MemberSpec[]): Promise<void> {
    const members = specs.map((spec) => this.member(spec))
    for (const spec of specs) this.#running.delete(spec)
    await Promise.all(members.map(({ process }) => process.kill()))
  }

  /** Runs `use` on a new connection, which is not in reconnect backoff from an earlier restart. */
  async withClient<T>(spec: MemberSpec, use: (client: RawClient) => Promise<T>): Promise<T> {
    const client = new RawClient(spec.endpoint)
    try {
      await this.#logIn(client)
      return await use(client)
    } finally {
      client.close()
    }
  }

  async leader(specs = this.running): Promise<MemberSpec> {
    using clients = await this.#clients()
    return await clients.agreedLeader(specs)
  }

  async moveLeaderTo(target: MemberSpec): Promise<void> {
    using clients = await this.#clients()
    const targetId = await clients.memberId(target)
    await waitFor(`${target.name} is the leader`, async () => {
      const leader = await clients.agreedLeader(this.running)
      if (leader === target) return true
      await clients.of(leader).unary(MaintenanceService.moveLeader, { targetId })
      return false
    })
  }

  /** @throws Error unless all members reach the same hash at the same revision */
  async requireEqualHashes(): Promise<void> {
    using clients = await this.#clients()
    await clients.converged(this.specs)
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.kill(...this.running)
  }

  async #clients(): Promise<ClusterClients> {
    const clients = new ClusterClients(this.running)
    await Promise.all(this.running.map((spec) => this.#logIn(clients.of(spec))))
    return clients
  }

  async #logIn(client: RawClient): Promise<void> {
    if (!this.hasAuthentication) return
    await waitFor('root is logged in', async () => succeeded(await logIn(client, 'root')))
  }
}
