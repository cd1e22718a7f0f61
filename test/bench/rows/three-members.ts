import { KvService, MaintenanceService } from '../../../src/api/generated/services.js'
import {
  PutRequest,
  RangeRequest,
  StatusRequest,
  type StatusResponse,
} from '../../../src/wire/index.js'
import { type Seat, takeSeats } from '../../support/cluster-processes.js'
import type { ServerProcess } from '../../support/member-process.js'
import { RawClient } from '../../support/raw-client.js'
import { waitFor } from '../../support/wait-for.js'
import type { BenchSubject } from '../bench-subjects.js'
import type { LoadGenerator } from '../load/generator.js'
import { distinctKey, putMessage } from '../load/messages.js'

const timeoutMs = 120_000

interface Member {
  readonly server: ServerProcess
  readonly client: RawClient
}

/** A three-member cluster on the loopback interface, with one key. */
export class ThreeMembers implements AsyncDisposable {
  readonly generator: LoadGenerator
  readonly #subject: BenchSubject
  readonly #seats: readonly Seat[]
  readonly #running = new Map<Seat, Member>()
  #startedMs = 0

  private constructor(subject: BenchSubject, seats: readonly Seat[], generator: LoadGenerator) {
    this.#subject = subject
    this.#seats = seats
    this.generator = generator
  }

  /**
   * Starts all members concurrently. Resolves once each has served a linearizable range and there
   * is a leader.
   */
  static async start(
    subject: BenchSubject,
    folder: string,
    generator: LoadGenerator,
  ): Promise<ThreeMembers> {
    const seats = await takeSeats(folder)
    const members = new ThreeMembers(subject, seats, generator)
    try {
      await members.#startAll()
      if (!(await members.put(await members.leader()))) throw new Error('the first put failed')
      return members
    } catch (error) {
      await members[Symbol.asyncDispose]()
      throw error
    }
  }

  /** The time in ms from launch until every member had served a linearizable range. */
  get startedMs(): number {
    return this.#startedMs
  }

  get running(): readonly Seat[] {
    return [...this.#running.keys()]
  }

  /** Waits until all running members agree on the leader, and returns it. */
  async leader(): Promise<Seat> {
    let leader: Seat | undefined
    const look = async () => {
      const views = await Promise.all(this.running.map((seat) => this.status(seat)))
      const leaders = new Set(views.map((view) => view.leader))
      const at = views.findIndex((view) => view.leader === view.header?.memberId)
      leader = this.running[at]
      return leaders.size === 1 && leader !== undefined
    }
    await waitFor('all members agree on the leader', look, timeoutMs)
    if (leader === undefined) throw new Error('no leader')
    return leader
  }

  async follower(): Promise<Seat> {
    const leader = await this.leader()
    const follower = this.running.find((seat) => seat !== leader)
    if (follower === undefined) throw new Error('no follower')
    return follower
  }

  clientOf(seat: Seat): RawClient {
    return this.#member(seat).client
  }

  pidOf(seat: Seat): number {
    return this.#member(seat).server.process.pid
  }

  status(seat: Seat): Promise<StatusResponse> {
    return this.#member(seat).client.call(MaintenanceService.status, StatusRequest.create())
  }

  /** Puts the first key and returns whether the put was acknowledged. */
  async put(seat: Seat): Promise<boolean> {
    const request = PutRequest.decode(putMessage(0))
    return 'response' in (await this.#member(seat).client.unary(KvService.put, request))
  }

  /** Starts a stopped member and waits until it is ready. */
  async start(seat: Seat): Promise<void> {
    const server = await this.#subject.startOneOf(this.#seats, seat)
    this.#running.set(seat, { server, client: new RawClient(seat.endpoint) })
  }

  /** Sends SIGKILL. */
  async kill(seat: Seat): Promise<void> {
    const { server, client } = this.#member(seat)
    this.#running.delete(seat)
    client.close()
    await server.process.kill()
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.running.map((seat) => this.kill(seat)))
  }

  async #startAll(): Promise<void> {
    const from = performance.now()
    const range = RangeRequest.create({ key: distinctKey(0) })
    const starts = await Promise.allSettled(
      this.#seats.map(async (seat) => {
        await this.start(seat)
        await this.#member(seat).client.call(KvService.range, range)
      }),
    )
    this.#startedMs = performance.now() - from
    for (const start of starts) if (start.status === 'rejected') throw start.reason
  }

  #member(seat: Seat): Member {
    const member = this.#running.get(seat)
    if (member === undefined) throw new Error(`${seat.name} is not running`)
    return member
  }
}

export function portOf({ endpoint }: Seat): number {
  return Number(endpoint.split(':').at(-1))
}
