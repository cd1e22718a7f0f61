import { useEffect, useState } from 'preact/hooks'
import type { Server } from '../base/server.js'
import { mayLeave } from '../base/unsaved.js'

export interface LogInProps {
  readonly server: Server
  readonly onDone: () => void
  /** Undefined if the user cannot continue without logging in. */
  readonly onCancel: (() => void) | undefined
}

export function LogIn({ server, onDone, onCancel }: LogInProps) {
  useEffect(() => {
    // A modal dialog of the hidden view would make this form inert.
    for (const dialog of document.querySelectorAll('dialog')) dialog.close()
  }, [])
  const [name, setName] = useState(server.loggedInAs ?? '')
  const [password, setPassword] = useState('')
  const [problem, setProblem] = useState<string>()
  const logIn = async () => {
    if (server.user !== undefined && name !== server.user && !mayLeave()) return
    try {
      await server.logIn(name, password)
      onDone()
    } catch (error) {
      setProblem((error as Error).message)
    }
  }
  return (
    <form
      class="card log-in"
      onSubmit={(event) => {
        event.preventDefault()
        logIn()
      }}
    >
      <h1>Log in</h1>
      {server.loggedInAs !== undefined && <p class="quiet">Your session has expired.</p>}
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
