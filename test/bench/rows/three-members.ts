import { KvService, MaintenanceService } from '../../../src/wire/generated/services.js'
import {
  PutRequest,
  RangeRequest,
  StatusRequest,
  type StatusResponse,
} from '../../../src/wire/index.js'
import { allocateMemberSpecs, type MemberSpec } from '../../support/cluster-processes.js'
import type { ServerProcess } from '../../support/member-process.js'
import { RawClient } from '../../support/raw-client.js'
import { waitFor } from '../../support/wait-for.js'
import type { BenchSubject } from '../bench-subjects.js'
import type { Delays } from '../delays/delays.js'
import type { Servers, Setup } from '../group.js'
import type { LoadGenerator } from '../load/generator.js'
import { distinctKey, putMessage } from '../load/messages.js'

const timeoutMs = 120_000

interface Member {
  readonly server: ServerProcess
  readonly client: RawClient
}

/** A three-member cluster on the loopback interface, with one key. */
export class ThreeMembers implements Servers {
  readonly generator: LoadGenerator
  readonly #subject: BenchSubject
  readonly #specs: readonly MemberSpec[]
  readonly #running = new Map<MemberSpec, Member>()
  readonly #flags = new Map<MemberSpec, readonly string[]>()
  #startedMs = 0

  private constructor(
    subject: BenchSubject,
    specs: readonly MemberSpec[],
    generator: LoadGenerator,
  ) {
    this.#subject = subject
    this.#specs = specs
    this.generator = generator
  }

  /**
   * Starts all members concurrently. Resolves once each has served a linearizable range and there
   * is a leader. With `delays`, peers connect through its links.
   */
  static async start(
    { subject, folder, generator }: Setup,
    delays?: Delays,
  ): Promise<ThreeMembers> {
    const specs = await allocateMemberSpecs(folder)
    const members = new ThreeMembers(subject, specs, generator)
    if (delays !== undefined) {
      for (const spec of specs) members.#flags.set(spec, [await delays.peerLink(spec.peerUrl)])
    }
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

  get pids(): readonly number[] {
    return this.running.map((spec) => this.pidOf(spec))
  }

  get running(): readonly MemberSpec[] {
    return [...this.#running.keys()]
  }

  /** Waits until all running members agree on the leader, and returns it. */
  async leader(): Promise<MemberSpec> {
    let leader: MemberSpec | undefined
    const look = async () => {
      const views = await Promise.all(this.running.map((spec) => this.status(spec)))
      const leaders = new Set(views.map((view) => view.leader))
      const at = views.findIndex((view) => view.leader === view.header?.memberId)
      leader = this.running[at]
      return leaders.size === 1 && leader !== undefined
    }
    await waitFor('all members agree on the leader', look, timeoutMs)
    if (leader === undefined) throw new Error('no leader')
    return leader
  }

  async follower(): Promise<MemberSpec> {
    const leader = await this.leader()
    const follower = this.running.find((spec) => spec !== leader)
    if (follower === undefined) throw new Error('no follower')
    return follower
  }

  clientOf(spec: MemberSpec): RawClient {
    return this.#member(spec).client
  }

  pidOf(spec: MemberSpec): number {
    return this.#member(spec).server.process.pid
  }

  status(spec: MemberSpec): Promise<StatusResponse> {
    return this.#member(spec).client.call(MaintenanceService.status, StatusRequest.create())
  }

  /** Puts the first key and returns whether the put was acknowledged. */
  async put(spec: MemberSpec): Promise<boolean> {
    const request = PutRequest.decode(putMessage(0))
    return 'response' in (await this.#member(spec).client.unary(KvService.put, request))
  }

  /** Starts a stopped member and waits until it is ready. */
  async start(spec: MemberSpec): Promise<void> {
    const server = await this.#subject.startOneOf(this.#specs, spec, {
      flags: this.#flags.get(spec) ?? [],
    })
    this.#running.set(spec, { server, client: new RawClient(spec.endpoint) })
  }

  /** Sends SIGKILL. */
  async kill(spec: MemberSpec): Promise<void> {
    const { server, client } = this.#member(spec)
    this.#running.delete(spec)
    client.close()
    await server.process.kill()
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.running.map((spec) => this.kill(spec)))
  }

  async #startAll(): Promise<void> {
    const from = performance.now()
    const range = RangeRequest.create({ key: distinctKey(0) })
    const starts = await Promise.allSettled(
      this.#specs.map(async (spec) => {
        await this.start(spec)
        await this.#member(spec).client.call(KvService.range, range)
      }),
    )
    this.#startedMs = performance.now() - from
    for (const start of starts) if (start.status === 'rejected') throw start.reason
  }

  #member(spec: MemberSpec): Member {
    const member = this.#running.get(spec)
    if (member === undefined) throw new Error(`${spec.name} is not running`)
    return member
  }
}

export function portOf({ endpoint }: MemberSpec): number {
  return Number(endpoint.split(':').at(-1))
}
