import type { Caller } from '../../../base/caller.js'
import { toByteString } from '../../../base/encoding/bytes.js'
import { MetastoreError } from '../../../base/errors/errors.js'
import {
  type AuthRoleGrantPermissionRequest,
  type AuthRoleRevokePermissionRequest,
  type AuthUserAddRequest,
  type AuthUserChangePasswordRequest,
  type ChangeAuth,
  type ChangeUserRequest,
  type Command,
  CommandHeader,
  type Permission,
  PermissionType,
  Role,
  type TokenBinding,
  User,
  UserAddOptions,
} from '../../../wire/index.js'
import type { EngineView } from '../../engine/engine.js'
import { permissionsForCommand, specOf } from '../commands/command-rules.js'
import type { AttachedKeys } from '../key-index/attached-keys.js'
import { type KeyRange, KeySet, keysOf } from '../key-set.js'
import { Rejection } from '../rejection.js'
import { readTable } from '../rows/row-reader.js'
import { authRow, rolePrefix, roleRow, userPrefix, userRow } from '../rows/rows.js'
import type { Stage } from '../writes/stage.js'
import { planUserChange, rootWithBinding } from './change-user.js'
import { byBytes, byRange, hasKeys, isValidRange, root } from './entries.js'
import { hasOwnerFields } from './owners.js'
import { isInside, Ownerships, personalRole, withValidOwnerships } from './ownership.js'
import { isReversed, PermissionTree } from './permission-tree.js'
import type { LeasePermission, RequiredPermission } from './required-permissions.js'

/** Default header for anonymous commands. */
const anonymousHeader = CommandHeader.create()

/** What an unknown user may access. */
const noKeys = new KeySet()

/** How a change can affect the permissions of existing users. */
type Effect = 'none' | 'widens' | 'narrows'

/** The combined permissions of a user's roles. */
interface UserPermissions {
  readonly isRoot: boolean
  readonly readable: KeySet
  readonly writable: KeySet
  /** Built when the user first asks for a reversed range. */
  readonly trees: { read?: PermissionTree; write?: PermissionTree }
}

/** Users and roles, sorted by name, and whether auth is enabled. */
export interface AuthContents {
  readonly isEnabled: boolean
  /** See {@link AuthTable.revision}. */
  readonly revision: number
  readonly users: readonly User[]
  readonly roles: readonly Role[]
  /** The row of `removed-users.ts`. Only backups carry it here, and some lack it. */
  readonly removedNames?: Buffer | undefined
  /** Likewise, the row of `removed-machines.ts`. */
  readonly removedMachines?: Buffer | undefined
}

/** Notified of changes that affect tokens and permissions. */
export interface AuthListener {
  /** The user was deleted or its login changed. */
  userChanged(name: string): void
  /** Authentication was disabled, or all users and roles were replaced. */
  allChanged(): void
  tokenGranted(token: string, user: string, notAfterMs?: number): void
  /** `grantIndex` is the log index that granted the token. */
  tokenRevoked(grantIndex: number): void
  /** Any user may have lost permissions. */
  permissionsChanged(): void
}

/**
 * Replicated users, roles and auth status. Changes only through applied entries and uses no clock.
 */
export class AuthTable {
  readonly #users = new Map<string, User>()
  readonly #roles = new Map<string, Role>()
  /** Computed lazily and cleared when permissions change. Its key sets are never modified. */
  readonly #permissionCache = new Map<string, UserPermissions>()
  /** Cached like the permissions. */
  #cachedOwnerships: Ownerships | undefined
  #hasOwnerFields: boolean | undefined
  #enabled = false
  #revision = 1
  #listener: AuthListener | undefined
  readonly #attachedKeys: () => AttachedKeys

  /** `attachedKeys` returns the current index of lease keys, which a snapshot replaces. */
  constructor(attachedKeys: () => AttachedKeys) {
    this.#attachedKeys = attachedKeys
  }

  get isEnabled(): boolean {
    return this.#enabled
  }

  /** The auth revision. As in etcd, it starts at 1 and increases with each user or role change. */
  get revision(): number {
    return this.#revision
  }

  get userNames(): string[] {
    return [...this.#users.keys()].sort(byBytes)
  }

  get roleNames(): string[] {
    return [...this.#roles.keys()].sort(byBytes)
  }

  get users(): ReadonlyMap<string, User> {
    return this.#users
  }

  get roles(): ReadonlyMap<string, Role> {
    return this.#roles
  }

  user(name: string): User | undefined {
    return this.#users.get(name)
  }

  role(name: string): Role | undefined {
    return this.#roles.get(name)
  }

  /** The prefixes that the user owns, as sorted text. */
  ownedBy(user: string): readonly string[] {
    return this.#ownerships.of(user)
  }

  /** The outermost owned prefix that contains a name or key. A string is text, not a `ByteString`. */
  teamOf(nameOrKey: string | Uint8Array): string | undefined {
    return this.#ownerships.teamOf(nameOrKey)
  }

  /** The team whose shares a user counts against. Undefined unless an owner has set its login. */
  teamOfUser(name: string): string | undefined {
    const ownerPrefix = this.#users.get(name)?.ownerPrefix
    return ownerPrefix === undefined ? undefined : (this.teamOf(name) ?? ownerPrefix)
  }

  bindingOf(user: string): TokenBinding | undefined {
    return this.#users.get(user)?.binding
  }

  /** Cached, because every commit asks. */
  get hasOwnerFields(): boolean {
    this.#hasOwnerFields ??= hasOwnerFields({
      users: [...this.#users.values()],
      roles: [...this.#roles.values()],
    })
    return this.#hasOwnerFields
  }

  get #ownerships(): Ownerships {
    this.#cachedOwnerships ??= new Ownerships(this.#users, this.#roles)
    return this.#cachedOwnerships
  }

  /** An immutable snapshot of the table. */
  get contents(): AuthContents {
    return {
      isEnabled: this.#enabled,
      revision: this.#revision,
      users: this.userNames.map((name) => this.#users.get(name) as User),
      roles: this.roleNames.map((name) => this.#roles.get(name) as Role),
    }
  }

  /** The role root has no permissions of its own: it may read and write everything. */
  permissionsOf(role: string): readonly Permission[] | undefined {
    const known = this.#roles.get(role)
    if (known === undefined || role !== root) return known?.keyPermission
    return [{ permType: PermissionType.READWRITE, key: Buffer.alloc(0), rangeEnd: Buffer.alloc(1) }]
  }

  /** Sets the only listener. */
  listen(listener: AuthListener): void {
    this.#listener = listener
    listener.allChanged()
    listener.permissionsChanged()
  }

  /** Replaces all users and roles. */
  replace({ isEnabled, revision, users, roles }: AuthContents): void {
    for (const map of [this.#users, this.#roles]) map.clear()
    this.#forgetPermissions()
    this.#hasOwnerFields = undefined
    for (const user of users) this.#users.set(user.name.toString(), user)
    for (const role of roles) this.#roles.set(role.name.toString(), role)
    this.#enabled = isEnabled
    this.#revision = revision
    this.#listener?.allChanged()
    this.#listener?.permissionsChanged()
  }

  /** Fills an empty table and writes its rows. Writes nothing if auth was never configured. */
  restore(stage: Stage, { isEnabled, revision, users, roles }: AuthContents): void {
    if (revision === this.#revision) return
    for (const user of users) this.#setUser(stage, user)
    for (const role of roles) this.#setRole(stage, role)
    this.#enabled = isEnabled
    this.#revision = revision
    this.#store(stage)
  }

  /** Like {@link replace}, but also replaces the rows. Returns the names of the users that are gone. */
  overwrite(stage: Stage, contents: AuthContents): string[] {
    const names = this.userNames
    for (const name of names) stage.delete(userRow(name))
    for (const name of this.#roles.keys()) stage.delete(roleRow(name))
    this.replace(contents)
    for (const user of contents.users) this.#setUser(stage, user)
    for (const role of contents.roles) this.#setRole(stage, role)
    this.#store(stage)
    return names.filter((name) => !this.#users.has(name))
  }

  /**
   * Authorizes a command against the users and roles at its log position.
   * With `skipsLeases`, the keys attached to its leases are not checked.
   * @throws Rejection `auth-revision-old` if the token must be revalidated; see also {@link require}
   */
  admit(command: Command, options?: { readonly skipsLeases: boolean }): void {
    if (!this.#enabled) return
    const { user, authRevision, allRights } = command.header ?? anonymousHeader
    if (authRevision !== 0 && authRevision < this.#revision)
      throw new Rejection('auth-revision-old')
    if (allRights) return
    for (const required of permissionsForCommand(command)) {
      if (!isOnLease(required)) this.#requirePermission(user, required)
      else if (options?.skipsLeases !== true) this.#requireLease(user, required)
    }
  }

  /**
   * @throws MetastoreError `user-name-empty`, `permission-denied`, `auth-revision-old` or the token
   * error, unless the caller has all of these permissions
   */
  require(caller: Caller, ...permissions: readonly (RequiredPermission | LeasePermission)[]): void {
    if (!this.#enabled || caller.bypassesAuth === true) return
    this.requireToken(caller)
    for (const required of permissions) {
      if (isOnLease(required)) {
        this.#requireLease(caller.user, required)
        continue
      }
      this.#requirePermission(caller.user, required)
      if (this.#deniesReversed(caller.user, required)) throw new Rejection('permission-denied')
    }
  }

  /**
   * Whether the command has a reversed range that etcd denies the user, or is a removed user's change
   * to a lease. This is checked before the command is proposed, not by {@link admit}: stored logs
   * have such commands, and must replay with the same result.
   */
  deniesProposal(user: string, command: Partial<Command>): boolean {
    if (this.lacksUser(user)) return permissionsForCommand(command).includes('user')
    if (specOf(command).checksReversedRanges !== true) return false
    if (this.#userPermissions(user)?.isRoot !== false) return false
    return permissionsForCommand(command).some(
      (required) => !isOnLease(required) && this.#deniesReversed(user, required),
    )
  }

  #deniesReversed(user: string | undefined, required: RequiredPermission): boolean {
    if (typeof required === 'string' || 'ownerOf' in required) return false
    if (!isReversed(required.keys) || user === undefined) return false
    const granted = this.#userPermissions(user)
    if (granted === undefined || granted.isRoot) return false
    const tree =
      granted.trees[required.access] ?? new PermissionTree(this.#rangesOf(user, required.access))
    granted.trees[required.access] = tree
    return !tree.permits(required.keys)
  }

  /** Whether the caller may read these keys. It does not check the token: call {@link require} first. */
  mayRead({ user, bypassesAuth }: Caller, keys: KeyRange): boolean {
    if (!this.#enabled || bypassesAuth === true) return true
    const granted = user ? this.#userPermissions(user) : undefined
    return granted !== undefined && (granted.isRoot || granted.readable.covers(keys))
  }

  /** Whether the caller may learn what this user holds. Like {@link mayRead}, it does not check the token. */
  maySeeUser({ user, bypassesAuth }: Caller, name: string): boolean {
    if (!this.#enabled || bypassesAuth === true || this.hasRole(user, root)) return true
    if (user === name && this.#users.has(name)) return true
    return (
      user !== undefined && !this.hasRole(name, root) && isInside(name, this.ownedBy(user), true)
    )
  }

  /** @throws MetastoreError if the caller presented an invalid or stale token */
  requireToken({ tokenError, authRevision = this.#revision }: Caller): void {
    if (!this.#enabled) return
    if (tokenError !== undefined) throw tokenError
    if (authRevision < this.#revision) throw new Rejection('auth-revision-old')
  }

  /** An empty name is treated as anonymous. */
  #requirePermission(user: string | undefined, required: RequiredPermission): void {
    if (!user) throw new Rejection('user-name-empty')
    if (required === 'user') return
    const granted = this.#userPermissions(user)
    if (granted?.isRoot === true) return
    if (granted === undefined || required === 'root') throw new Rejection('permission-denied')
    if ('ownerOf' in required) {
      const owned = this.ownedBy(user).map((prefix) => toByteString(Buffer.from(prefix)))
      if (isInside(required.ownerOf, owned, required.strictly)) return
      throw new Rejection('permission-denied')
    }
    const allowed = required.access === 'read' ? granted.readable : granted.writable
    if (!allowed.covers(required.keys)) throw new Rejection('permission-denied')
  }

  /** A lease without keys requires nothing, not even a user. */
  #requireLease(user: string | undefined, { lease, leaseAccess }: LeasePermission): void {
    const granted = user ? this.#userPermissions(user) : undefined
    if (granted?.isRoot === true) return
    const allowed = leaseAccess === 'read' ? granted?.readable : granted?.writable
    if (this.#attachedKeys().areWithin(lease, allowed ?? noKeys)) return
    throw new Rejection(user ? 'permission-denied' : 'user-name-empty')
  }

  /** A certificate outlives its user. It then still satisfies `user`, but may change nothing. */
  lacksUser(name: string): boolean {
    return this.#enabled && !this.#users.has(name)
  }

  hasRole(user: string | undefined, role: string): boolean {
    return user !== undefined && this.#users.get(user)?.roles.includes(role) === true
  }

  /** The user whose ownerships bound a request, or undefined if it may do everything. */
  actorOf(user: string | undefined, bypassesAuth: boolean | undefined): string | undefined {
    return !this.#enabled || bypassesAuth || this.hasRole(user, root) ? undefined : (user ?? '')
  }

  /** @throws Rejection, in which case nothing changes. Only `changeUser` admits an `actor`. */
  change(stage: Stage, request: ChangeAuth, actor: string | undefined): void {
    const { userAdd, userDelete, userChangePassword, userGrantRole, userRevokeRole } = request
    const { roleAdd, roleDelete, roleGrantPermission, roleRevokePermission } = request
    if (request.changeUser !== undefined) this.#changeUser(stage, request.changeUser, actor)
    else if (request.enable !== undefined) this.#enable(stage)
    else if (request.disable !== undefined) this.#disable(stage)
    else if (userAdd !== undefined) this.#addUser(stage, userAdd)
    else if (userDelete !== undefined) this.#deleteUser(stage, userDelete.name)
    else if (userChangePassword !== undefined) this.#changePassword(stage, userChangePassword)
    else if (userGrantRole !== undefined) {
      this.#grantRole(stage, userGrantRole.user, userGrantRole.role)
    } else if (userRevokeRole !== undefined) {
      this.#revokeRole(stage, userRevokeRole.name, userRevokeRole.role)
    } else if (roleAdd !== undefined) this.#addRole(stage, roleAdd.name)
    else if (roleDelete !== undefined) this.#deleteRole(stage, roleDelete.role)
    else if (roleGrantPermission !== undefined) this.#grantPermission(stage, roleGrantPermission)
    else if (roleRevokePermission !== undefined) this.#revokePermission(stage, roleRevokePermission)
    else {
      throw new MetastoreError(
        'program-too-old',
        'the log contains an auth change that this version of metastore does not support: upgrade metastore',
      )
    }
  }

  /** Makes the token valid on every member. @throws Rejection `auth-not-enabled`, `login-failed` */
  grantToken(user: string, token: string, notAfterMs?: number): void {
    if (!this.#enabled) throw new Rejection('auth-not-enabled')
    if (!this.#users.has(user)) throw new Rejection('login-failed')
    this.#listener?.tokenGranted(token, user, notAfterMs)
  }

  revokeToken(grantIndex: number): void {
    this.#listener?.tokenRevoked(grantIndex)
  }

  #rangesOf(user: string, access: 'read' | 'write'): KeyRange[] {
    const excluded = access === 'read' ? PermissionType.WRITE : PermissionType.READ
    return (this.#users.get(user)?.roles ?? [])
      .flatMap((role) => this.#roles.get(role)?.keyPermission ?? [])
      .filter(({ permType }) => permType !== excluded)
      .map(({ key, rangeEnd }) => keysOf(key, rangeEnd))
  }

  #userPermissions(name: string): UserPermissions | undefined {
    const known = this.#permissionCache.get(name)
    if (known !== undefined) return known
    const user = this.#users.get(name)
    if (user === undefined) return undefined
    const granted = {
      isRoot: user.roles.includes(root),
      readable: new KeySet(this.#rangesOf(name, 'read')),
      writable: new KeySet(this.#rangesOf(name, 'write')),
      trees: {},
    }
    this.#permissionCache.set(name, granted)
    return granted
  }

  #enable(stage: Stage): void {
    if (this.#enabled) return
    const user = this.#users.get(root)
    if (user === undefined) throw new Rejection('root-user-missing')
    if (!user.roles.includes(root)) throw new Rejection('root-role-missing')
    this.#enabled = true
    this.#store(stage)
  }

  #disable(stage: Stage): void {
    if (!this.#enabled) return
    this.#enabled = false
    this.#changed(stage)
    this.#listener?.allChanged()
  }

  #addUser(stage: Stage, { name, hashedPassword, options }: AuthUserAddRequest): void {
    if (name === '') throw new Rejection('user-name-empty')
    if (this.#users.has(name)) throw new Rejection('user-exists')
    const password = options?.noPassword === true ? '' : hashedPassword
    const user = User.create({
      name: Buffer.from(name),
      password: decodeHash(password),
      options: options ?? UserAddOptions.create(),
    })
    this.#setUser(stage, user)
    this.#changed(stage, 'none')
  }

  #deleteUser(stage: Stage, name: string): void {
    if (this.#enabled && name === root) throw new Rejection('invalid-auth-management')
    this.#requireUser(name)
    this.#users.delete(name)
    stage.delete(userRow(name))
    this.#changed(stage)
    this.#listener?.userChanged(name)
  }

  #changeUser(stage: Stage, request: ChangeUserRequest, actor: string | undefined): void {
    const { user, role, endsSessions } = planUserChange(this, actor, request)
    const { name, revoke, disown } = request
    if (role === 'delete') {
      this.#roles.delete(personalRole(name))
      stage.delete(roleRow(personalRole(name)))
    } else if (role !== undefined) this.#setRole(stage, role)
    if (user === 'delete') {
      this.#deleteUser(stage, name)
      return
    }
    if (user !== undefined) this.#setUser(stage, user)
    else if (role === undefined) return
    this.#changed(stage, revoke.length + disown.length > 0 ? 'narrows' : 'widens')
    if (endsSessions) this.#listener?.userChanged(name)
  }

  #changePassword(stage: Stage, request: AuthUserChangePasswordRequest): void {
    const user = this.#requireUser(request.name)
    const hasPassword = user.options?.noPassword !== true
    const password = decodeHash(hasPassword ? request.hashedPassword : '')
    this.#setUser(stage, { ...user, password })
    this.#changed(stage, 'none')
    this.#listener?.userChanged(request.name)
  }

  /** The root role can be granted before it is created. */
  #grantRole(stage: Stage, name: string, role: string): void {
    const user = this.#requireUser(name)
    if (role !== root) this.#requireRole(role)
    else if (user.binding !== undefined) throw rootWithBinding()
    if (user.roles.includes(role)) return
    this.#setUser(stage, { ...user, roles: [...user.roles, role].sort(byBytes) })
    this.#changed(stage, 'widens')
  }

  #revokeRole(stage: Stage, name: string, role: string): void {
    if (this.#enabled && name === root && role === root) {
      throw new Rejection('invalid-auth-management')
    }
    const user = this.#requireUser(name)
    if (!user.roles.includes(role)) throw new Rejection('role-not-granted')
    this.#setUser(stage, { ...user, roles: user.roles.filter((each) => each !== role) })
    this.#changed(stage)
  }

  #addRole(stage: Stage, name: string): void {
    if (name === '') throw new Rejection('role-name-empty')
    if (this.#roles.has(name)) throw new Rejection('role-exists')
    this.#setRole(stage, Role.create({ name: Buffer.from(name) }))
    this.#changed(stage, 'none')
  }

  #deleteRole(stage: Stage, name: string): void {
    if (this.#enabled && name === root) throw new Rejection('invalid-auth-management')
    this.#requireRole(name)
    this.#roles.delete(name)
    stage.delete(roleRow(name))
    for (const user of this.#users.values()) {
      if (!user.roles.includes(name)) continue
      this.#setUser(stage, { ...user, roles: user.roles.filter((each) => each !== name) })
    }
    this.#changed(stage)
  }

  #grantPermission(stage: Stage, { name, perm }: AuthRoleGrantPermissionRequest): void {
    if (perm === undefined) throw new Rejection('permission-not-given')
    if (!isValidRange(perm)) throw new Rejection('invalid-auth-management')
    const role = this.#requireRole(name)
    const others = role.keyPermission.filter((each) => !hasKeys(each, perm))
    const keyPermission = [...others, perm].sort(byRange)
    this.#setRole(stage, { ...role, keyPermission })
    // Granting the same range again replaces its type.
    this.#changed(stage, others.length === role.keyPermission.length ? 'widens' : 'narrows')
  }

  #revokePermission(stage: Stage, request: AuthRoleRevokePermissionRequest): void {
    const role = this.#requireRole(request.role)
    const keyPermission = role.keyPermission.filter((each) => !hasKeys(each, request))
    if (keyPermission.length === role.keyPermission.length) {
      throw new Rejection('permission-not-granted')
    }
    this.#setRole(stage, { ...role, keyPermission })
    this.#changed(stage)
  }

  #requireUser(name: string): User {
    const user = this.#users.get(name)
    if (user === undefined) throw new Rejection('user-not-found')
    return user
  }

  #requireRole(name: string): Role {
    const role = this.#roles.get(name)
    if (role === undefined) throw new Rejection('role-not-found')
    return role
  }

  #setUser(stage: Stage, user: User): void {
    const name = user.name.toString()
    this.#users.set(name, user)
    stage.set(userRow(name), User.encode(user))
  }

  #setRole(stage: Stage, changed: Role): void {
    const role = withValidOwnerships(changed)
    const name = role.name.toString()
    this.#roles.set(name, role)
    stage.set(roleRow(name), Role.encode(role))
  }

  #changed(stage: Stage, effect?: Effect): void {
    this.#revision++
    this.#store(stage, effect)
  }

  #store(stage: Stage, effect: Effect = 'narrows'): void {
    const settings = Buffer.alloc(9)
    settings.writeUInt8(this.#enabled ? 1 : 0, 0)
    settings.writeDoubleLE(this.#revision, 1)
    stage.set(authRow, settings)
    this.#hasOwnerFields = undefined
    if (effect !== 'none') this.#forgetPermissions()
    // The listener checks every running watch.
    if (effect === 'narrows') this.#listener?.permissionsChanged()
  }

  #forgetPermissions(): void {
    this.#permissionCache.clear()
    this.#cachedOwnerships = undefined
    this.#attachedKeys().forgetKeySets()
  }
}

function isOnLease(required: RequiredPermission | LeasePermission): required is LeasePermission {
  return typeof required !== 'string' && 'lease' in required
}

/** As in etcd, a hash that is not valid Base64 is treated as a missing password. */
function decodeHash(base64: string): Buffer {
  const bytes = Buffer.from(base64, 'base64')
  if (bytes.toString('base64') !== base64) throw new Rejection('no-password-user')
  return bytes
}

/** Reads the rows that {@link AuthTable.change} has written. */
export async function readAuth(view: EngineView): Promise<AuthContents> {
  const settings = view.get(authRow)
  return {
    isEnabled: settings?.readUInt8(0) === 1,
    revision: settings?.readDoubleLE(1) ?? 1,
    users: await readTable(view, userPrefix, ({ value }) => User.decode(value)),
    roles: await readTable(view, rolePrefix, ({ value }) => Role.decode(value)),
  }
}
