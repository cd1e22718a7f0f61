import { MetastoreError } from '../../base/errors/errors.js'
import { ownerLimits } from '../../domain/rules/owner-limits.js'
import {
  ChangeAuth,
  type ChangeAuthResponse,
  ChangeUserRequest,
  ChangeUserResponse,
  Command,
  ListUsersResponse,
} from '../../wire/index.js'
import type { StoreContext } from '../context.js'
import { makeRequire } from '../membership/members.js'
import {
  type AuthTable,
  ownersVersion,
  planUserChange,
  teamsChangedBy,
  visibleUsers,
} from '../mvcc/index.js'
import { refreshed } from '../proposer.js'
import { WaitingRoom } from '../rules/waiting-room.js'
import { WriteRates } from '../rules/write-rate.js'
import type { CallerOptions } from '../store.js'
import type { LoginIssuers } from './login-issuers.js'
import type { Passwords } from './passwords.js'

interface UserServiceParts
  extends Pick<StoreContext, 'state' | 'node' | 'headers' | 'clock' | 'versions'> {
  readonly passwords: Pick<Passwords, 'hash'>
  readonly loginIssuers: Pick<LoginIssuers, 'names'>
  readonly propose: (change: ChangeAuth, options: CallerOptions) => Promise<ChangeAuthResponse>
}

/** The waiting changes of all teams may hold a quarter of this. */
const roomBytes = 32 * 1024 * 1024

/** Serves `metastore.v1.Users`, and paces the changes of owners. */
export class UserService {
  readonly #parts: UserServiceParts
  readonly #rates: WriteRates

  constructor(parts: UserServiceParts) {
    this.#parts = parts
    this.#rates = new WriteRates({
      clock: parts.clock,
      room: new WaitingRoom(roomBytes),
      rateOf: (team) => (this.#table.teamOf(team) === team ? ownerLimits.changesPerSecond : 0),
      burstSeconds: ownerLimits.changeBurst / ownerLimits.changesPerSecond,
      queueFull: () => new MetastoreError('too-many-requests'),
    })
  }

  /** Apply decides. Planning here too keeps rejected requests away from bcrypt and the log. */
  async change(
    init: Partial<ChangeUserRequest>,
    given: CallerOptions,
  ): Promise<ChangeUserResponse> {
    const { headers, passwords, propose, versions } = this.#parts
    const request = ChangeUserRequest.create(init)
    const options = await this.#current(given)
    const actor = this.#actorOf(options)
    const { user, role } = planUserChange(this.#table, actor, request)
    const probe = Command.create({ changeAuth: ChangeAuth.create() })
    makeRequire(probe, ownersVersion)
    const tooOld = versions.rejectionOf(probe)
    if (tooOld !== undefined) throw tooOld
    const { dryRun, password, binding } = request
    const loginIssuers = binding === undefined ? [] : this.#parts.loginIssuers.names
    // The plan had the password instead of a salted hash, so it may look unchanged.
    if (dryRun || (user === undefined && role === undefined && password === undefined)) {
      return ChangeUserResponse.create({ header: headers.now(), loginIssuers })
    }
    const sizeBytes = ChangeUserRequest.encode(request).length
    for (const team of actor === undefined ? [] : teamsChangedBy(this.#table, request)) {
      await this.#rates.take(team, { ...options, sizeBytes })
    }
    const hash = password === undefined ? undefined : await passwords.hash(password, options)
    const changeUser = { ...request, password: hash }
    const { header } = await propose(ChangeAuth.create({ changeUser }), options)
    return ChangeUserResponse.create({ header, loginIssuers })
  }

  async list(options: CallerOptions): Promise<ListUsersResponse> {
    const actor = this.#actorOf(await this.#current(options))
    const users = visibleUsers(this.#table, actor)
    return ListUsersResponse.create({ header: this.#parts.headers.now(), users })
  }

  /** See `Auth.unknownIssuers`. */
  unknownIssuers(): Map<string, string[]> {
    const known = this.#parts.loginIssuers.names
    const users = new Map<string, string[]>()
    for (const [name, { binding }] of this.#table.users) {
      const issuer = binding?.issuer
      if (issuer !== undefined && !known.includes(issuer)) users.getOrInsert(issuer, []).push(name)
    }
    return users
  }

  /** See `Auth.paceOwner`. */
  async pace(options: CallerOptions, prefix: Uint8Array, sizeBytes: number): Promise<void> {
    if (this.#actorOf(options) === undefined) return
    const team = this.#table.teamOf(prefix)
    if (team !== undefined) await this.#rates.take(team, { ...options, sizeBytes })
  }

  close(): void {
    this.#rates.rejectWaiting(new MetastoreError('server-stopped'))
  }

  /** Catches up, which may reveal that the token is revoked. */
  async #current(options: CallerOptions): Promise<CallerOptions> {
    await this.#parts.node.readIndex(options)
    const caller = refreshed(options.caller)
    this.#table.require(caller, 'user')
    return { ...options, caller }
  }

  #actorOf({ caller }: CallerOptions): string | undefined {
    return this.#table.actorOf(caller.user, caller.bypassesAuth)
  }

  get #table(): AuthTable {
    return this.#parts.state.keyValues.auth
  }
}
