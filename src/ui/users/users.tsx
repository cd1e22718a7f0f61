import { useRef, useState } from 'preact/hooks'
import { useLoaded, useSurroundings } from '../base/hooks.js'
import { Icon } from '../base/icon.js'
import { Ownership } from './ownership.js'
import { PermissionText } from './permission-text.js'
import { RoleDialog } from './role-dialog.js'
import { NewDialog, UserDialog } from './user-dialog.js'
import { type ListedUser, listUsers, teamOf } from './user-list.js'
import { type Access, type Role, readAccess } from './user-store.js'
import { visible } from './visible.js'

/** The open dialog. An empty name creates a new entry. */
interface Opened {
  readonly kind: 'user' | 'role'
  readonly name: string
}

export function Users() {
  // After a login, the previous user's list must not stay on screen.
  return <UsersAndRoles key={useSurroundings().server.user} />
}

function UsersAndRoles() {
  const { server, mayEdit } = useSurroundings()
  const { value, error, reload } = useLoaded(async () => {
    const [access, listed] = await Promise.all([readAccess(server), listUsers(server)])
    return { ...access, listed }
  }, [server])
  const [opened, setOpened] = useState<Opened>()
  if (value === undefined) return error === undefined ? null : <p class="hint">{error.message}</p>
  const { users, roles, isManager, listed } = value
  const rolesOf = new Map(users.map((user) => [user.name, user.roles]))
  const onOpen = mayEdit && isManager ? setOpened : undefined
  return (
    <>
      <header class="title">
        <h1>Users</h1>
      </header>
      <LogInRule access={value} mayChange={onOpen !== undefined} onChanged={reload} />
      <div class="columns">
        <section class="card">
          <CardHead title="Users" kind="user" onOpen={onOpen} />
          {listed.length === 0 && <p class="quiet">No users.</p>}
          <dl>
            {listed.map((user) => (
              <UserRow key={user.name} user={user} roles={rolesOf.get(user.name)} onOpen={onOpen} />
            ))}
          </dl>
        </section>
        <section class="card">
          <CardHead title="Roles" kind="role" onOpen={onOpen} />
          {roles.length === 0 && <p class="quiet">No roles.</p>}
          <dl>
            {roles.map((role) => (
              <RoleRow key={role.name} role={role} onOpen={onOpen} />
            ))}
          </dl>
        </section>
      </div>
      {opened !== undefined && (
        <OpenedDialog
          key={opened.name}
          opened={opened}
          access={value}
          onOpen={setOpened}
          onChanged={reload}
          onClose={() => setOpened(undefined)}
        />
      )}
    </>
  )
}

interface OpenedDialogProps {
  readonly opened: Opened
  readonly access: Access & { readonly listed: readonly ListedUser[] }
  onOpen(opened: Opened): void
  onChanged(): void
  onClose(): void
}

function OpenedDialog({ opened, access, onOpen, onChanged, onClose }: OpenedDialogProps) {
  const { kind, name } = opened
  const absence = useAbsence(opened, access)
  if (name === '') {
    const onMade = (made: string) => {
      onChanged()
      onOpen({ kind, name: made })
    }
    return <NewDialog kind={kind} onMade={onMade} onClose={onClose} />
  }
  if (kind === 'user') {
    const user = access.users.find((each) => each.name === name) ?? { name, roles: [] }
    const roles = [...new Set(['root', ...access.roles.map((role) => role.name)])]
    return (
      <UserDialog
        user={user}
        absence={absence}
        roles={roles}
        ownerPrefix={teamOf(access.listed, name)}
        onChanged={onChanged}
        onClose={onClose}
      />
    )
  }
  const role = access.roles.find((each) => each.name === name) ?? { name, permissions: [] }
  return <RoleDialog role={role} absence={absence} onChanged={onChanged} onClose={onClose} />
}

function useAbsence(
  { kind, name }: Opened,
  { isManager, users, roles }: Access,
): string | undefined {
  const exists = (kind === 'user' ? users : roles).some((each) => each.name === name)
  // A new entry is opened before it is loaded.
  const hasExisted = useRef(false)
  hasExisted.current ||= exists
  if (!isManager) return 'You no longer have the root role.'
  return hasExisted.current && !exists ? `This ${kind} no longer exists.` : undefined
}

interface LogInRuleProps {
  readonly access: Access
  readonly mayChange: boolean
  onChanged(): void
}

/** Shows and toggles authentication. */
function LogInRule({ access: { isEnabled }, mayChange, onChanged }: LogInRuleProps) {
  const { server, tell, confirm } = useSurroundings()
  const action = isEnabled ? 'Disable authentication' : 'Enable authentication'
  const toggle = async () => {
    const consequence = isEnabled
      ? 'Anyone who can connect will be able to read, change and delete all keys and users.'
      : 'Requests without credentials will be rejected, including those of running services.'
    if (!(await confirm({ title: `${action}?`, consequence, action }))) return
    try {
      await server.call(isEnabled ? 'auth/disable' : 'auth/enable')
    } catch (error) {
      tell(`Update failed: ${(error as Error).message}.`)
    }
    onChanged()
  }
  if (isEnabled && !mayChange) return null
  return (
    <div class="note">
      <p>
        {isEnabled ? (
          'Authentication is enabled.'
        ) : (
          <>
            <strong>Authentication is disabled.</strong> Every client has full access.
          </>
        )}
      </p>
      {mayChange && (
        <button type="button" class="danger" onClick={toggle}>
          {action}
        </button>
      )}
    </div>
  )
}

interface OpenerProps {
  /** Undefined if read-only. */
  readonly onOpen: ((opened: Opened) => void) | undefined
}

function CardHead({ title, kind, onOpen }: OpenerProps & Pick<Opened, 'kind'> & { title: string }) {
  return (
    <header>
      <h2>{title}</h2>
      {onOpen !== undefined && (
        <button type="button" onClick={() => onOpen({ kind, name: '' })}>
          <Icon name="plus" />
          {`New ${kind}`}
        </button>
      )}
    </header>
  )
}

function Name({ kind, name, onOpen }: OpenerProps & Opened) {
  return (
    <dt>
      {onOpen === undefined ? (
        visible(name)
      ) : (
        <button
          type="button"
          class="link"
          aria-label={`Edit ${kind} ${visible(name)}`}
          onClick={() => onOpen({ kind, name })}
        >
          {visible(name)}
        </button>
      )}
    </dt>
  )
}

interface UserRowProps extends OpenerProps {
  readonly user: ListedUser
  /** Undefined if the current user may not see them. The row then shows the permissions instead. */
  readonly roles: readonly string[] | undefined
}

function UserRow({ user, roles, onOpen }: UserRowProps) {
  const { name, permissions } = user
  return (
    <div>
      <Name kind="user" name={name} onOpen={onOpen} />
      <dd>
        {roles?.map((role) => (
          <span key={role} class={role === 'root' ? 'tag strong' : 'tag'}>
            {visible(role)}
          </span>
        ))}
        <Ownership user={user} />
        {roles === undefined &&
          permissions.map((permission) => (
            <PermissionText key={Object.values(permission).join(' ')} permission={permission} />
          ))}
      </dd>
    </div>
  )
}

function RoleRow({ role: { name, permissions }, onOpen }: OpenerProps & { readonly role: Role }) {
  return (
    <div>
      <Name kind="role" name={name} onOpen={name === 'root' ? undefined : onOpen} />
      <dd>
        {name === 'root' && 'full access'}
        {permissions.map((permission) => (
          <PermissionText key={`${permission.key} ${permission.end}`} permission={permission} />
        ))}
      </dd>
    </div>
  )
}
