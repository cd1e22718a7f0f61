import { useMemo, useRef, useState } from 'preact/hooks'
import { useRepeated } from './base/hooks.js'
import type { Status } from './base/messages.js'
import { CallError, type Identity, Server } from './base/server.js'

const pollIntervalMs = 2000

interface Polled {
  readonly status?: Status
  readonly identity?: Identity
  readonly error?: Error | undefined
}

/** Polls the member's status and who the user is. Both keep their last value after an error. */
export function useSession() {
  const [{ status, identity, error }, setPolled] = useState<Polled>({})
  const needsLogIn = error instanceof CallError && error.needsLogIn
  const user = identity?.user_exists ? identity.user : undefined
  const [logIns, setLogIns] = useState(0)
  // Views reload when they get a new client, so create one whenever permissions may have changed.
  const server = useMemo(() => new Server(user), [user, identity?.auth_revision, logIns])
  const polls = useRef(0)
  const poll = async () => {
    // An earlier poll may have used other credentials.
    const own = ++polls.current
    try {
      const [identity, status] = await Promise.all([
        server.call<Identity>('metastore/whoami'),
        server.call<Status>('maintenance/status'),
      ])
      if (own !== polls.current) return
      if (!identity.auth_enabled) server.logOut()
      setPolled({ status, identity })
    } catch (error) {
      if (own === polls.current) setPolled((last) => ({ ...last, error: error as Error }))
    }
  }
  useRepeated(poll, pollIntervalMs)
  /** Call after logging in or out. Another user starts without the previous one's views. */
  const onCredentialsChanged = () => {
    const { loggedInAs } = server
    const keepsViews = loggedInAs !== undefined && (user === undefined || user === loggedInAs)
    setPolled((last) => (keepsViews ? { ...last, error: undefined } : {}))
    setLogIns((last) => last + 1)
    poll()
  }
  return { server, status, identity, error, needsLogIn, onCredentialsChanged }
}
