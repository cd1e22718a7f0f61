import type { Random } from '../../../src/base/random.js'
import { KvService, LeaseService } from '../../../src/wire/generated/services.js'
import { LeaseGrantRequest, LeaseKeepAliveRequest, PutRequest } from '../../../src/wire/index.js'
import type { Histories } from './histories.js'
import type { Member } from './roster.js'

const ttlSeconds = 3
const timeoutMs = 4000

/** Clients that attach a key to a lease, renew it for a while, and let it expire. */
export class Leases {
  #count = 0

  constructor(
    private readonly random: Random,
    private readonly histories: Histories,
  ) {}

  /** `any` picks the member for each request. Returns whether the last one responded. */
  async act(any: () => Member): Promise<boolean> {
    const key = `lease/${++this.#count}`
    const grantedAt = performance.now()
    const grant = LeaseGrantRequest.create({ ttl: ttlSeconds })
    const granted = await any().client.unary(LeaseService.leaseGrant, grant, timeoutMs)
    if ('failure' in granted) return false
    const { id } = granted.response
    this.histories.promised(key, grantedAt + ttlSeconds * 1000)
    const put = PutRequest.create({ key: Buffer.from(key), value: Buffer.from('x'), lease: id })
    const answer = await any().client.unary(KvService.put, put, timeoutMs)
    for (let left = this.random.below(4); left > 0 && 'response' in answer; left--) {
      if (!(await this.#renew(any(), id, key))) return false
    }
    return 'response' in answer
  }

  async #renew({ client }: Member, id: bigint, key: string): Promise<boolean> {
    const stream = client.open(LeaseService.leaseKeepAlive)
    const askedAt = performance.now()
    stream.send(LeaseKeepAliveRequest.create({ id }))
    await stream.until(() => stream.received.length > 0, timeoutMs)
    const ttl = stream.received[0]?.ttl ?? 0
    stream.cancel()
    if (ttl > 0) this.histories.promised(key, askedAt + ttl * 1000)
    return ttl > 0
  }
}
