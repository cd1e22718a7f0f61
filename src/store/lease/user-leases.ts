import type { Caller } from '../../base/caller.js'
import { toByteString } from '../../base/encoding/bytes.js'
import { hasCode, MetastoreError } from '../../base/errors/errors.js'
import {
  CommandHeader,
  type GetLeaseUsageRequest,
  GetLeaseUsageResponse,
  LeaseRevokeRequest,
  type RevokeUserLeasesRequest,
  RevokeUserLeasesResponse,
  UserLeases,
} from '../../wire/index.js'
import { catchUpBriefly } from '../auth/catch-up.js'
import type { StoreContext } from '../context.js'
import { hasLeaseLimit } from '../mvcc/index.js'
import { chargesVersion } from '../mvcc/release.js'
import { internalHeader } from '../proposal-rules/headers.js'
import { refreshed } from '../proposer.js'
import type { CallerOptions, LeaseUsers } from '../store.js'

const defaultListed = 20
/** Keeps a request well within a client's timeout. */
const maxRevokedPerRequest = 1000
/** Leases and their keys in one batch. Another write waits for at most one, which takes a few milliseconds. */
const batchWeight = 200

/** A lease is `gone` even if another user has taken its ID. */
type Outcome = 'revoked' | 'gone' | 'denied'

type Parts = Pick<
  StoreContext,
  'state' | 'node' | 'headers' | 'proposer' | 'leaseShare' | 'backgroundTurn'
>

/** See {@link LeaseUsers}. */
export class LeaseUserService implements LeaseUsers {
  readonly #parts: Parts

  constructor(parts: Parts) {
    this.#parts = parts
  }

  async usage(
    { limit, user: wanted }: GetLeaseUsageRequest,
    { caller, signal }: CallerOptions,
  ): Promise<GetLeaseUsageResponse> {
    const { state, node } = this.#parts
    await (wanted === '' ? catchUpBriefly(node, signal) : node.readIndex({ signal }))
    const { auth } = state.keyValues
    auth.require(caller, 'user')
    const users = this.#allUsage().filter(
      ({ user }) => (wanted === '' || user === wanted) && auth.maySeeUser(caller, user),
    )
    return GetLeaseUsageResponse.create({
      users: users
        .sort((one, other) => other.leases - one.leases || (one.user < other.user ? -1 : 1))
        .slice(0, limit > 0 ? limit : defaultListed),
      userCount: users.length,
    })
  }

  async revoke(
    { user }: RevokeUserLeasesRequest,
    options: CallerOptions,
  ): Promise<RevokeUserLeasesResponse> {
    const { state, node, headers, backgroundTurn } = this.#parts
    const { leases } = state.keyValues
    await node.readIndex(options)
    const revoker = { ...options, caller: this.#revokerOf(user, refreshed(options.caller)) }
    const counts: Record<Outcome, number> = { revoked: 0, gone: 0, denied: 0 }
    const ids: bigint[] = []
    for (const id of leases.idsOf(user)) {
      if (ids.length === maxRevokedPerRequest) break
      if (this.#mayRevoke(revoker.caller, id)) ids.push(id)
      else if (++counts.denied % batchWeight === 0) await backgroundTurn()
    }
    for (const batch of this.#batchesOf(ids)) {
      const outcomes = await Promise.all(batch.map((id) => this.#revokeOne(id, user, revoker)))
      for (const outcome of outcomes) counts[outcome]++
      await backgroundTurn()
    }
    const { revoked, denied } = counts
    const remaining = Math.max(0, leases.idsOf(user).size - denied)
    return RevokeUserLeasesResponse.create({ header: headers.now(), revoked, remaining })
  }

  /**
   * An owner revokes as itself, so that apply checks each lease's keys. Root is authorized already,
   * and stays the author in the history.
   * @throws MetastoreError unless the caller is root or an owner of the name
   */
  #revokerOf(user: string, caller: Caller): Caller {
    const { auth } = this.#parts.state.keyValues
    auth.require(caller, { ownerOf: toByteString(Buffer.from(user)), strictly: true })
    if (!auth.maySeeUser(caller, user)) throw new MetastoreError('permission-denied')
    const isRoot = auth.actorOf(caller.user, caller.bypassesAuth) === undefined
    return isRoot ? { ...caller, bypassesAuth: true } : caller
  }

  /** Keeps denials out of the log. */
  #mayRevoke(caller: Caller, lease: bigint): boolean {
    try {
      this.#parts.state.keyValues.auth.require(caller, { lease, leaseAccess: 'write' })
      return true
    } catch (error) {
      if (hasCode(error, 'permission-denied')) return false
      throw error
    }
  }

  *#batchesOf(ids: readonly bigint[]): Generator<bigint[], void> {
    let batch: bigint[] = []
    let weight = 0
    for (const id of ids) {
      batch.push(id)
      weight += 1 + this.#parts.state.keyValues.attachedKeyCount(id)
      if (weight < batchWeight) continue
      yield batch
      batch = []
      weight = 0
    }
    if (batch.length > 0) yield batch
  }

  async #revokeOne(id: bigint, leaseUser: string, options: CallerOptions): Promise<Outcome> {
    const header = CommandHeader.create({
      ...internalHeader,
      leaseUser,
      requiredVersion: chargesVersion,
    })
    const command = { header, leaseRevoke: LeaseRevokeRequest.create({ id }) }
    try {
      await this.#parts.proposer.propose(command, options)
      return 'revoked'
    } catch (error) {
      if (hasCode(error, 'lease-not-found')) return 'gone'
      if (hasCode(error, 'permission-denied')) return 'denied'
      throw error
    }
  }

  /** Empty unless some lease has a user. */
  #allUsage(): UserLeases[] {
    const { auth, leases } = this.#parts.state.keyValues
    const { limit } = this.#parts.leaseShare
    const users = leases.users().map((user) =>
      UserLeases.create({
        user,
        leases: leases.idsOf(user).size,
        limit: hasLeaseLimit(auth, user) ? limit : 0,
        isRemoved: auth.user(user) === undefined,
      }),
    )
    const others = users.reduce((rest, each) => rest - each.leases, leases.size)
    if (users.length > 0 && others > 0) users.push(UserLeases.create({ leases: others }))
    return users
  }
}
