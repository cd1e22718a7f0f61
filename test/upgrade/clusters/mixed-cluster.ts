import { join } from 'node:path'
import { MaintenanceService } from '../../../src/api/generated/services.js'
import { ClusterClients } from '../../cluster/cluster-clients.js'
import { clusterFlags, type Seat, takeSeats } from '../../support/cluster-processes.js'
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

type Three<T> = readonly [T, T, T]

/** Three member processes, each of which can be restarted with another build. */
export class MixedCluster implements AsyncDisposable {
  readonly seats: Three<Seat>
  /** Set once authentication is enabled. From then on, clients log in as root. */
  hasAuthentication = false
  readonly #engines: Three<EngineName>
  readonly #running = new Map<Seat, ServerProcess>()

  private constructor(seats: Three<Seat>, engines: Three<EngineName>) {
    this.seats = seats
    this.#engines = engines
  }

  /** Does not start any members. */
  static async create(folder: string, engines: Three<EngineName>): Promise<MixedCluster> {
    return new MixedCluster((await takeSeats(folder)) as Three<Seat>, engines)
  }

  get running(): readonly Seat[] {
    return this.seats.filter((seat) => this.#running.has(seat))
  }

  member(seat: Seat): ServerProcess {
    const member = this.#running.get(seat)
    if (member === undefined) throw new Error(`${seat.name} is not running`)
    return member
  }

  async start(build: Build, ...seats: readonly Seat[]): Promise<void> {
    const starts = seats.map(async (seat) => {
      const member = await startMember({
        entryPoint: build.entryPoint,
        engine: this.#engines[this.seats.indexOf(seat)] as EngineName,
        port: Number(seat.endpoint.split(':')[1]),
        name: seat.name,
        dataDirectory: seat.dataDirectory,
        flags: [...clusterFlags(seat, this.seats), ...build.flags],
      })
      this.#running.set(seat, member)
    })
    // Wait for every start, so that a failure leaves no untracked process.
    await Promise.allSettled(starts)
    await Promise.all(starts)
  }

  /**
   * Sends SIGTERM.
   * @throws Error unless the member was still running and exits with code 0
   */
  async stop(seat: Seat): Promise<void> {
    const { process } = this.member(seat)
    const wasRunning = process.running
    this.#running.delete(seat)
    const { code } = await process.stop('SIGTERM', 30_000)
    if (wasRunning && code === 0) return
    throw new Error(`${seat.name} exited with code ${code}\n${process.output}`)
  }

  /** Sends SIGKILL to all `seats` at once. */
  async kill(...seats: readonly Seat[]): Promise<void> {
    const members = seats.map((seat) => this.member(seat))
    for (const seat of seats) this.#running.delete(seat)
    await Promise.all(members.map(({ process }) => process.kill()))
  }

  /** Runs `use` on a new connection, which is not in reconnect backoff from an earlier restart. */
  async withClient<T>(seat: Seat, use: (client: RawClient) => Promise<T>): Promise<T> {
    const client = new RawClient(seat.endpoint)
    try {
      await this.#logIn(client)
      return await use(client)
    } finally {
      client.close()
    }
  }

  async leader(seats = this.running): Promise<Seat> {
    using clients = await this.#clients()
    return await clients.agreedLeader(seats)
  }

  async moveLeaderTo(target: Seat): Promise<void> {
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
    await clients.agreedHash(this.seats)
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.kill(...this.running)
  }

  async #clients(): Promise<ClusterClients> {
    const clients = new ClusterClients(this.running)
    await Promise.all(this.running.map((seat) => this.#logIn(clients.of(seat))))
    return clients
  }

  async #logIn(client: RawClient): Promise<void> {
    if (!this.hasAuthentication) return
    await waitFor('root is logged in', async () => succeeded(await logIn(client, 'root')))
  }
}
