import { setTimeout as pause } from 'node:timers/promises'
import type { Random } from '../../../src/base/random.js'
import { LeaseService, LockService } from '../../../src/wire/generated/services.js'
import { LeaseGrantRequest } from '../../../src/wire/index.js'
import { type Call, isLinearizable, type SequentialModel } from '../../sim/check/linearizability.js'
import { Violation } from '../../sim/check/violation.js'
import type { Member } from './roster.js'

interface LockOperation {
  /** `expire` means that the holder's lease expires, which is allowed only after its TTL. */
  readonly kind: 'lock' | 'unlock' | 'expire'
  readonly lease: string
}

/** The state is the holder's lease, or empty if the lock is free. */
const lock: SequentialModel<string, LockOperation> = {
  initial: '',
  step(holder, { kind, lease }) {
    if (kind === 'lock') return holder === '' ? lease : undefined
    return holder === lease ? '' : holder
  },
  fingerprint: (state) => state,
}

const ttlSeconds = 3
const timeoutMs = 4000
const mostHeldMs = 40

/**
 * Clients that acquire and release locks. A lock that is not released is lost when its lease
 * expires.
 */
export class Locks {
  readonly #calls = new Map<string, Call<LockOperation>[]>()

  constructor(private readonly random: Random) {}

  /** Returns whether the member responded. */
  async act({ client }: Member, key: string): Promise<boolean> {
    const name = Buffer.from(key)
    const grantedAt = performance.now()
    const grant = LeaseGrantRequest.create({ ttl: ttlSeconds })
    const granted = await client.unary(LeaseService.leaseGrant, grant, timeoutMs)
    if ('failure' in granted) return false
    const { id } = granted.response
    const lease = String(id)
    const never = Number.POSITIVE_INFINITY
    const note = (kind: LockOperation['kind'], calledAt: number, returnedAt: number) => {
      const calls = this.#calls.get(key) ?? []
      this.#calls.set(key, calls)
      calls.push({ operation: { kind, lease }, calledAt, returnedAt })
    }
    const calledAt = performance.now()
    const locked = await client.unary(LockService.lock, { name, lease: id }, timeoutMs)
    // A client that does not know that it holds the lock has no observable effect.
    if ('failure' in locked) return false
    note('lock', calledAt, performance.now())
    note('expire', grantedAt + ttlSeconds * 1000, never)
    if (this.random.below(20) === 0) return true
    await pause(this.random.below(mostHeldMs))
    const releasedAt = performance.now()
    const request = { key: locked.response.key }
    const unlocked = await client.unary(LockService.unlock, request, timeoutMs)
    note('unlock', releasedAt, 'response' in unlocked ? performance.now() : never)
    return 'response' in unlocked
  }

  /** Checks the history of a lock that is no longer in use. */
  judge(key: string): void {
    const calls = this.#calls.get(key) ?? []
    this.#calls.delete(key)
    if (isLinearizable(lock, calls)) return
    const lines = calls.map((call) => JSON.stringify(call))
    throw new Violation(`${key} had two holders at once:\n${lines.join('\n')}`)
  }
}
