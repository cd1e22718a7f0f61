import { useState } from 'preact/hooks'
import { ConfirmedButton } from '../base/confirmed-button.js'
import { closeDialog, Dialog } from '../base/dialog.js'
import { useSurroundings } from '../base/hooks.js'
import type { User } from './user-store.js'

export interface ChangingProps {
  /** Called after a change on the server. */
  readonly onChanged: () => void
  readonly onClose: () => void
}

/** Sends auth changes and tracks the latest outcome. */
export function useChange(onChanged: () => void) {
  const { server } = useSurroundings()
  const [outcome, setOutcome] = useState<{ readonly text: string; readonly failed: boolean }>()
  /** Returns whether the change succeeded. */
  const change = async (path: string, request: object, done: string): Promise<boolean> => {
    try {
      await server.call(`auth/${path}`, request)
      setOutcome({ text: done, failed: false })
      return true
    } catch (error) {
      setOutcome({ text: `Failed: ${(error as Error).message}.`, failed: true })
      return false
    } finally {
      onChanged()
    }
  }
  const said = (
    <p role="status" class={outcome?.failed ? 'failure' : 'quiet'}>
      {outcome?.text}
    </p>
  )
  return { change, said }
}

interface UserDialogProps extends ChangingProps {
  readonly user: User
  /** The names of all roles. */
  readonly roles: readonly string[]
}

export function UserDialog({
  user: { name, roles: own },
  roles,
  onChanged,
  onClose,
}: UserDialogProps) {
  const { change, said } = useChange(onChanged)
  const [password, setPassword] = useState('')
  const setRole = (role: string, isGranted: boolean) =>
    isGranted
      ? change('user/grant', { user: name, role }, `Granted role ${role} to ${name}.`)
      : change('user/revoke', { name, role }, `Revoked role ${role} from ${name}.`)
  return (
    <Dialog title={`User ${name}`} onClose={onClose}>
      <fieldset>
        <legend>Roles</legend>
        {roles.map((role) => (
          <label key={role} class="check">
            <input
              type="checkbox"
              defaultChecked={own.includes(role)}
              onChange={async ({ currentTarget }) => {
                const isGranted = currentTarget.checked
                if (!(await setRole(role, isGranted))) currentTarget.checked = !isGranted
              }}
            />
            {role}
          </label>
        ))}
      </fieldset>
      <form
        class="line"
        onSubmit={async (event) => {
          event.preventDefault()
          if (await change('user/changepw', { name, password }, 'Password changed.')) {
            setPassword('')
          }
        }}
      >
        <PasswordField label="New password" value={password} onInput={setPassword} />
        <button type="submit">Change</button>
      </form>
      {said}
      <DialogEnd
        title="Delete user"
        run={() => change('user/delete', { name }, `Deleted ${name}.`)}
      />
    </Dialog>
  )
}

interface DialogEndProps {
  readonly title: string
  /** Deletes the user or role. */
  readonly run: () => Promise<boolean>
}

export function DialogEnd({ title, run }: DialogEndProps) {
  return (
    <div class="actions spread">
      <ConfirmedButton
        title={title}
        question="Confirm delete"
        run={async (event) => {
          if (await run()) closeDialog(event)
        }}
      />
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
    if (await change(`${kind}/add`, request, '')) onMade(name)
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
