import { useRef, useState } from 'preact/hooks'
import { shellWord } from '../../base/encoding/quoting.js'
import { spaceProblem } from '../../domain/rules/outer-space.js'
import { type Bytes, shown } from '../base/bytes.js'
import type { Question } from '../base/confirmation.js'
import { closeDialog, Dialog } from '../base/dialog.js'
import { formatCounted } from '../base/format.js'
import { useSurroundings } from '../base/hooks.js'
import type { Server } from '../base/server.js'
import { countLeasesOf, revokeLeasesOf } from '../leases/lease-store.js'
import { describeRemaining, type Revocation } from './revocation.js'
import { RoleCheckbox } from './role-checkbox.js'
import { checkUserName, readAccess, type User } from './user-store.js'
import { visible } from './visible.js'

export interface ChangingProps {
  /** Why the user or role can no longer be changed. It replaces the controls. */
  readonly absence: string | undefined
  /** Called after a change on the server. */
  readonly onChanged: () => void
  readonly onClose: () => void
}

/** A request that depends on a read. `subject` tells it from other requests in progress. */
interface DeferredRequest {
  readonly subject: object
  build(server: Server): Promise<object>
  /** Runs after the request has succeeded. */
  finish?(server: Server): Promise<void>
}

/** Sends auth changes and tracks the latest outcome. */
export function useChange(onChanged: () => void) {
  const { server, confirm } = useSurroundings()
  const pending = useRef(new Set<string>()).current
  const [outcome, setOutcome] = useState<{ readonly text: string; readonly failed: boolean }>()
  /** Asks the question, if there is one. Returns whether the change was made. */
  const change = async (
    path: string,
    request: Record<string, unknown> | DeferredRequest,
    done: string,
    question?: Question | ((server: Server) => Promise<Question | undefined>),
  ): Promise<boolean> => {
    const id = JSON.stringify([path, request])
    if (pending.has(id)) return false
    pending.add(id)
    try {
      const asked = typeof question === 'function' ? await question(server) : question
      if (asked !== undefined && !(await confirm(asked))) return false
      const body = typeof request.build === 'function' ? await request.build(server) : request
      await server.call(`auth/${path}`, body).finally(onChanged)
      if (typeof request.finish === 'function') await request.finish(server)
      setOutcome({ text: done, failed: false })
      return true
    } catch (error) {
      setOutcome({ text: `Failed: ${(error as Error).message}.`, failed: true })
      return false
    } finally {
      pending.delete(id)
    }
  }
  /** Like `change`, but the question and the outcome name any access that remains. */
  const revoke = async (
    path: string,
    request: Record<string, unknown>,
    revocation: Revocation,
    done: string,
    question: Question,
  ): Promise<boolean> => {
    let remaining: string | undefined
    // This reads first, because an administrator may be revoking its own role.
    const isMade = await change(path, request, '', async () => {
      remaining = describeRemaining(await readAccess(server), revocation)
      return { ...question, consequence: `${question.consequence} ${remaining ?? ''}`.trim() }
    })
    if (isMade) setOutcome({ text: remaining ?? done, failed: remaining !== undefined })
    return isMade
  }
  const said = (
    <p role="status" class={outcome?.failed ? 'failure' : 'quiet'}>
      {outcome?.text}
    </p>
  )
  return { change, revoke, said }
}

interface UserDialogProps extends ChangingProps {
  readonly user: User
  /** The names of all roles. */
  readonly roles: readonly string[]
  /** The prefix whose owners may have set the user's login. */
  readonly ownerPrefix: Bytes | undefined
}

export function UserDialog({
  user,
  roles,
  ownerPrefix,
  absence,
  onChanged,
  onClose,
}: UserDialogProps) {
  const { name } = user
  const { change, revoke, said } = useChange(onChanged)
  const [password, setPassword] = useState('')
  const grantQuestion = (role: string): Question | undefined => {
    const consequence = [
      role === 'root' && `${name} will have full access to all keys, users and members.`,
      ownerPrefix !== undefined &&
        `The owners of ${shown(ownerPrefix)} may know this user's login, and would gain the same access.`,
    ]
      .filter(Boolean)
      .join(' ')
    if (consequence === '') return undefined
    const action = role === 'root' ? 'Grant root' : 'Grant role'
    return { title: `Grant role ${role} to ${name}?`, consequence, action }
  }
  const setRole = (role: string, isGranted: boolean) =>
    isGranted
      ? change(
          'user/grant',
          { user: name, role },
          `Granted role ${role} to ${name}.`,
          grantQuestion(role),
        )
      : revoke(
          'user/revoke',
          { name, role },
          { role, user: name },
          `Revoked role ${role} from ${name}.`,
          {
            title: `Revoke role ${role} from ${name}?`,
            consequence: `Clients that log in as ${name} immediately lose the access that only this role gives them.`,
            action: 'Revoke role',
          },
        )
  return (
    <Dialog title={`User ${visible(name)}`} onClose={onClose}>
      {absence !== undefined ? (
        <p>{absence}</p>
      ) : (
        <>
          <fieldset>
            <legend>Roles</legend>
            {roles.map((role) => (
              <RoleCheckbox key={role} user={user} role={role} setRole={setRole} />
            ))}
          </fieldset>
          <form
            class="line"
            onSubmit={async (event) => {
              event.preventDefault()
              const question = {
                title: `Change the password of ${name}?`,
                consequence: 'Clients that use the current password will be unable to log in.',
                action: 'Change password',
              }
              if (
                await change('user/changepw', { name, password }, 'Password changed.', question)
              ) {
                setPassword('')
              }
            }}
          >
            <PasswordField label="New password" value={password} onInput={setPassword} />
            <button type="submit">Change</button>
          </form>
        </>
      )}
      {said}
      <DialogEnd
        title="Delete user"
        isDisabled={absence !== undefined}
        run={() =>
          change('user/delete', deletionOf(name), `Deleted ${name}.`, (server) =>
            deletionQuestion(server, name),
          )
        }
      />
    </Dialog>
  )
}

/** The user goes first, so that it can take no more leases. An administrator cannot continue without itself. */
function deletionOf(name: string): DeferredRequest {
  return {
    subject: { name },
    async build(server) {
      // While authentication is enabled, the server rejects deleting root.
      if (server.user === name && name !== 'root') await revokeLeasesOf(server, name)
      return { name }
    },
    async finish(server) {
      if (server.user === name) return
      await revokeLeasesOf(server, name).catch((cause: Error) => {
        const remedy = `metastore user remove ${shellWord(name)}`
        throw new Error(
          `${name} is deleted, but may still have leases (${cause.message}). Run ${remedy}`,
        )
      })
    },
  }
}

async function deletionQuestion(server: Server, name: string): Promise<Question> {
  const count = await countLeasesOf(server, name)
  const leases = `This revokes its ${formatCounted(count, 'lease')} and deletes the attached keys. `
  return {
    title: `Delete user ${name}?`,
    consequence: `Clients that log in as ${name} lose all access. ${count > 0 ? leases : ''}This cannot be undone.`,
    action: 'Delete user',
  }
}

async function reuseQuestion(server: Server, name: string): Promise<Question | undefined> {
  const check = await checkUserName(server, name)
  if (!check.certificates_log_in || !check.was_removed) return undefined
  return {
    title: `Reuse the name ${name}?`,
    consequence: `A user named ${name} was deleted earlier, and its certificates will log in as the new user. If one may be in the wrong hands, choose a new name.`,
    action: 'Reuse name',
  }
}

interface DialogEndProps {
  readonly title: string
  readonly isDisabled: boolean
  /** Deletes the user or role. */
  readonly run: () => Promise<boolean>
}

export function DialogEnd({ title, isDisabled, run }: DialogEndProps) {
  return (
    <div class="actions spread">
      <button
        type="button"
        class="danger"
        disabled={isDisabled}
        onClick={async ({ currentTarget }) => {
          if (await run()) closeDialog({ currentTarget })
        }}
      >
        {title}
      </button>
      <button type="button" class="main" onClick={closeDialog}>
        Done
      </button>
    </div>
  )
}

interface NewDialogProps {
  readonly kind: 'user' | 'role'
  readonly onMade: (name: string) => void
  readonly onClose: () => void
}

/** Creates a user or role. Permissions are granted afterwards. */
export function NewDialog({ kind, onMade, onClose }: NewDialogProps) {
  const { change, said } = useChange(() => {})
  const [name, setName] = useState('')
  const [password, setPassword] = useState('')
  const make = async () => {
    const request = kind === 'user' ? { name, password } : { name }
    const question = async (server: Server) => {
      const space = spaceProblem('name', name)
      if (space !== undefined) throw new Error(`${space}; remove it`)
      return kind === 'user' ? reuseQuestion(server, name) : undefined
    }
    if (await change(`${kind}/add`, request, '', question)) onMade(name)
  }
  return (
    <Dialog title={`New ${kind}`} onClose={onClose}>
      <form
        onSubmit={(event) => {
          event.preventDefault()
          make()
        }}
      >
        <label>
          Name
          <input
            required
            spellcheck={false}
            autocapitalize="off"
            autocomplete="off"
            value={name}
            onInput={({ currentTarget }) => setName(currentTarget.value)}
          />
        </label>
        {kind === 'user' && (
          <PasswordField label="Password" value={password} onInput={setPassword} />
        )}
        {said}
        <div class="actions">
          <button type="button" onClick={closeDialog}>
            Cancel
          </button>
          <button type="submit" class="main">
            Create
          </button>
        </div>
      </form>
    </Dialog>
  )
}

interface PasswordFieldProps {
  readonly label: string
  readonly value: string
  onInput(value: string): void
}

function PasswordField({ label, value, onInput }: PasswordFieldProps) {
  return (
    <label>
      {label}
      <input
        required
        type="password"
        autocomplete="new-password"
        value={value}
        onInput={({ currentTarget }) => onInput(currentTarget.value)}
      />
    </label>
  )
}
