import { AdminService, KvService, MaintenanceService } from '../../src/wire/generated/services.js'
import {
  HashKVRequest,
  PutRequest,
  type PutResponse,
  RangeRequest,
  StatusRequest,
} from '../../src/wire/index.js'
import type { MemberSpec } from '../support/cluster-processes.js'
import { converged, type Wait } from '../support/convergence.js'
import { RawClient, type UnaryResult } from '../support/raw-client.js'
import { waitFor } from '../support/wait-for.js'

/** A member's view of the leadership: its role, the term and the leader. */
interface Leadership {
  readonly state: string
  readonly term: number
  readonly leaderId: bigint
}

/** One client per member, with helpers that query the whole cluster. */
export class ClusterClients implements Disposable {
  readonly #clients: ReadonlyMap<MemberSpec, RawClient>

  constructor(specs: readonly MemberSpec[]) {
    this.#clients = new Map(specs.map((spec) => [spec, new RawClient(spec.endpoint)]))
  }

  of(spec: MemberSpec): RawClient {
    const client = this.#clients.get(spec)
    if (client === undefined) throw new Error(`no client for ${spec.name}`)
    return client
  }

  put(
    spec: MemberSpec,
    key: string,
    value: string,
    timeoutMs?: number,
  ): Promise<UnaryResult<PutResponse>> {
    const request = PutRequest.create({ key: Buffer.from(key), value: Buffer.from(value) })
    return this.of(spec).unary(KvService.put, request, timeoutMs)
  }

  /** Returns the value of a key, or the error if the request fails. */
  async read(
    spec: MemberSpec,
    key: string,
    options: Partial<RangeRequest> = {},
    timeoutMs?: number,
  ): Promise<string | undefined> {
    const request = RangeRequest.create({ key: Buffer.from(key), ...options })
    const answer = await this.of(spec).unary(KvService.range, request, timeoutMs)
    if ('failure' in answer) return `${answer.failure.code}: ${answer.failure.message}`
    return answer.response.kvs[0]?.value.toString()
  }

  /** Returns the ID of the lease that a key is attached to, or 0. */
  async leaseOf(spec: MemberSpec, key: string): Promise<bigint> {
    const request = RangeRequest.create({ key: Buffer.from(key) })
    return (await this.of(spec).call(KvService.range, request)).kvs[0]?.lease ?? 0n
  }

  async leadership(spec: MemberSpec): Promise<Leadership> {
    const status = await this.of(spec).call(AdminService.getRaftStatus, {})
    return { state: String(status.state), term: status.term, leaderId: status.leaderId }
  }

  async memberId(spec: MemberSpec): Promise<bigint> {
    const status = await this.of(spec).call(MaintenanceService.status, StatusRequest.create())
    return status.header?.memberId ?? 0n
  }

  /** Waits for the {@link converged} barrier and returns the leader. */
  async converged(specs: readonly MemberSpec[]): Promise<MemberSpec> {
    const members = specs.map((spec) => ({
      status: () => this.of(spec).call(MaintenanceService.status, StatusRequest.create()),
      hashKv: () => this.of(spec).call(MaintenanceService.hashKv, HashKVRequest.create()),
    }))
    const wait: Wait = (description, condition) => waitFor(description, condition, 60_000)
    return specs[await converged(members, wait)] as MemberSpec
  }

  /** Like {@link converged}, but only for the leadership, so clients may keep writing. */
  async agreedLeader(specs: readonly MemberSpec[]): Promise<MemberSpec> {
    let leader: MemberSpec | undefined
    await waitFor('all members agree on one leader', async () => {
      const all = await Promise.all(specs.map((spec) => this.leadership(spec)))
      const leaders = specs.filter((_, index) => all[index]?.state === 'leader')
      const views = new Set(all.map(({ term, leaderId }) => `${term} ${leaderId}`))
      leader = leaders[0]
      return leaders.length === 1 && views.size === 1 && all[0]?.leaderId !== 0n
    })
    if (leader === undefined) throw new Error('no leader')
    return leader
  }

  [Symbol.dispose](): void {
    for (const client of this.#clients.values()) client.close()
  }
}
