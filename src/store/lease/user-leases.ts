import { hasCode } from '../../base/errors/errors.js'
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
import type { CallerOptions, LeaseUsers } from '../store.js'

const defaultListed = 20
/** Keeps a request well within a client's timeout. */
const maxRevokedPerRequest = 1000
/** Leases and their keys in one batch. Another write waits for at most one, which takes a few milliseconds. */
const batchWeight = 200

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
    const { auth, leases } = state.keyValues
    await node.readIndex(options)
    auth.require(options.caller, 'root')
    const ids = leases.idsOf(user).values().take(maxRevokedPerRequest).toArray()
    let revoked = 0
    for (const batch of this.#batchesOf(ids)) {
      const outcomes = await Promise.all(batch.map((id) => this.#revokeOne(id, user, options)))
      revoked += outcomes.filter(Boolean).length
      await backgroundTurn()
    }
    const remaining = leases.idsOf(user).size
    return RevokeUserLeasesResponse.create({ header: headers.now(), revoked, remaining })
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

  /** Returns false if the lease has gone meanwhile, even if another user has taken its ID. */
  async #revokeOne(id: bigint, leaseUser: string, options: CallerOptions): Promise<boolean> {
    const header = CommandHeader.create({
      ...internalHeader,
      leaseUser,
      requiredVersion: chargesVersion,
    })
    const command = { header, leaseRevoke: LeaseRevokeRequest.create({ id }) }
    // The caller is authorized already, and stays the author in the history.
    const caller = { ...options.caller, bypassesAuth: true }
    try {
      await this.#parts.proposer.propose(command, { ...options, caller })
      return true
    } catch (error) {
      if (hasCode(error, 'lease-not-found')) return false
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
