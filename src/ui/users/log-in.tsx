import { useEffect, useState } from 'preact/hooks'
import { spaceProblem } from '../../domain/rules/outer-space.js'
import { useLoaded, useSurroundings } from '../base/hooks.js'
import type { Session } from '../use-session.js'

export interface LogInProps {
  /** The user whose token is no longer accepted, if any. */
  readonly expiredUser: string | undefined
  readonly logIn: Session['logIn']
  readonly onDone: () => void
  /** Undefined if the user cannot continue without logging in. */
  readonly onCancel: (() => void) | undefined
}

export function LogIn({ expiredUser, logIn, onDone, onCancel }: LogInProps) {
  useEffect(() => {
    // A modal dialog of the hidden view would make this form inert.
    for (const dialog of document.querySelectorAll('dialog')) dialog.close()
  }, [])
  const { server } = useSurroundings()
  const { value: isConfirmed } = useLoaded(() => server.isLogOutConfirmed(), [])
  const [name, setName] = useState(expiredUser ?? '')
  const [password, setPassword] = useState('')
  const [problem, setProblem] = useState<string>()
  const submit = async () => {
    setProblem(undefined)
    try {
      if (await logIn(name, password)) onDone()
    } catch (error) {
      setProblem([(error as Error).message, spaceProblem('name', name)].filter(Boolean).join('; '))
    }
  }
  return (
    <form
      class="card log-in"
      onSubmit={(event) => {
        event.preventDefault()
        submit()
      }}
    >
      <h1>Log in</h1>
      {expiredUser !== undefined && <p class="quiet">Your session has expired.</p>}
      {isConfirmed === false && (
        <p class="quiet">
          You are logged out in this browser. The server did not confirm it, so a copy of your token
          may work until it expires.
        </p>
      )}
      <label>
        User
        <input
          required
          autocomplete="username"
          autocapitalize="off"
          value={name}
          onInput={({ currentTarget }) => setName(currentTarget.value)}
        />
      </label>
      <label>
        Password
        <input
          required
          type="password"
          autocomplete="current-password"
          value={password}
          onInput={({ currentTarget }) => setPassword(currentTarget.value)}
        />
      </label>
      {problem !== undefined && <p role="alert">{problem}</p>}
      <button type="submit" class="main">
        Log in
      </button>
      {onCancel !== undefined && (
        <button type="button" onClick={onCancel}>
          Cancel
        </button>
      )}
    </form>
  )
}
