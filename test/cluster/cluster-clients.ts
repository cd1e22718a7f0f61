import {
  AdminService,
  KvService,
  MaintenanceService,
} from '../../src/api/grpc/generated/services.js'
import {
  HashKVRequest,
  PutRequest,
  type PutResponse,
  RangeRequest,
  StatusRequest,
} from '../../src/wire/index.js'
import type { MemberSpec } from '../support/cluster-processes.js'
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

  async leadership(spec: MemberSpec): Promise<Leadership> {
    const status = await this.of(spec).call(AdminService.getRaftStatus, {})
    return { state: String(status.state), term: status.term, leaderId: status.leaderId }
  }

  async memberId(spec: MemberSpec): Promise<bigint> {
    const status = await this.of(spec).call(MaintenanceService.status, StatusRequest.create())
    return status.header?.memberId ?? 0n
  }

  /**
   * Waits until exactly one of `specs` is the leader and all agree on the term and leader. Returns
   * the leader.
   */
  async agreedLeader(specs: readonly MemberSpec[], timeoutMs?: number): Promise<MemberSpec> {
    let leader: MemberSpec | undefined
    await waitFor(
      'all members agree on one leader',
      async () => {
        const all = await Promise.all(specs.map((spec) => this.leadership(spec)))
        const leaders = specs.filter((_, index) => all[index]?.state === 'leader')
        const views = new Set(all.map(({ term, leaderId }) => `${term} ${leaderId}`))
        leader = leaders[0]
        return leaders.length === 1 && views.size === 1 && all[0]?.leaderId !== 0n
      },
      timeoutMs,
    )
    if (leader === undefined) throw new Error('no leader')
    return leader
  }

  /** Waits until all `specs` report the same HashKV at the same revision, and returns the hash. */
  async agreedHash(specs: readonly MemberSpec[]): Promise<number> {
    let hash = 0
    let views: readonly string[] = []
    const look = async () => {
      const answers = await Promise.all(
        specs.map((spec) => this.of(spec).call(MaintenanceService.hashKv, HashKVRequest.create())),
      )
      hash = answers[0]?.hash ?? 0
      views = answers.map((answer) => `${answer.hash} at ${answer.header?.revision}`)
      return new Set(views).size === 1
    }
    await waitFor('equal hashes', look).catch((error: unknown) => {
      throw new Error(`the members differ: ${views.join('; ')}`, { cause: error })
    })
    return hash
  }

  [Symbol.dispose](): void {
    for (const client of this.#clients.values()) client.close()
  }
}
