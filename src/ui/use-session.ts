import { useEffect, useMemo, useRef, useState } from 'preact/hooks'
import { probe } from './base/connection.js'
import { onLoginEnded } from './base/ended-logins.js'
import { useRepeated } from './base/hooks.js'
import { hasLeader, type Status } from './base/messages.js'
import { CallError, type Identity, noResponse, Server } from './base/server.js'
import { mayLeave } from './base/unsaved.js'

const pollIntervalMs = 2000

interface Polled {
  readonly status?: Status
  readonly identity?: Identity
  /** Why the member's status is unknown, other than a missing login. */
  readonly error?: Error | undefined
  readonly needsLogIn?: boolean
  /** When the member last responded and had a leader. */
  readonly currentAt?: Date | undefined
}

export interface Session extends Polled {
  readonly server: Server
  /** Grows when the user changes. All state of the previous user must then be discarded. */
  readonly userChanges: number
  /** Returns false if the user chooses to keep a draft instead. @throws CallError */
  readonly logIn: (name: string, password: string) => Promise<boolean>
  readonly logOut: () => void
}

/** Polls the member's status and who the user is. Both keep their last value after an error. */
export function useSession(): Session {
  const [polled, setPolled] = useState<Polled>({})
  const { identity } = polled
  const user = identity?.user_exists ? identity.user : undefined
  const [logIns, setLogIns] = useState(0)
  const [tenure, setTenure] = useState(() => ({ userChanges: 0, end: new AbortController() }))
  // Views reload when they get a new client, so create one whenever permissions may have changed.
  const server = useMemo(
    () => new Server(user, tenure.end.signal),
    [user, identity?.auth_revision, logIns, tenure],
  )
  const polls = useRef(0)
  const poll = async () => {
    if (server.isLoggedOutElsewhere) endLogin()
    // An earlier poll may have used other credentials.
    const own = ++polls.current
    const update = (change: Polled) => {
      if (own === polls.current) setPolled((last) => ({ ...last, ...change }))
    }
    try {
      const [identity, status] = await probe(readSession, () => update({ error: noResponse() }))
      if (own === polls.current && !identity.auth_enabled) server.forgetLogin()
      const current = hasLeader(status) && { currentAt: new Date() }
      update({ status, identity, error: undefined, needsLogIn: false, ...current })
    } catch (error) {
      const needsLogIn = error instanceof CallError && error.needsLogIn
      update(needsLogIn ? { needsLogIn, error: undefined } : { error: error as Error })
    }
  }
  useRepeated(poll, pollIntervalMs)
  // A hidden tab does not poll, but may hold the password and a renewed token.
  useEffect(() => onLoginEnded(poll))

  const changeUser = () => {
    tenure.end.abort()
    // Keep the view, but not its key or filters.
    history.replaceState(null, '', /^#\/\w*/.exec(location.hash)?.[0] ?? '#/')
    setTenure({ userChanges: tenure.userChanges + 1, end: new AbortController() })
    setPolled({})
  }
  const logIn = async (name: string, password: string) => {
    // Without authentication, the name is empty. A link that nobody has opened yet has no user.
    const previous = identity === undefined ? server.loggedInAs : (identity.user ?? '')
    const isOtherUser = previous !== undefined && previous !== name
    if (isOtherUser && !mayLeave()) return false
    await server.logIn(name, password)
    if (isOtherUser) changeUser()
    else setPolled((last) => ({ ...last, needsLogIn: false }))
    setLogIns((last) => last + 1)
    poll()
    return true
  }
  const endLogin = () => {
    server.logOut()
    changeUser()
  }
  const logOut = () => {
    if (!mayLeave()) return
    endLogin()
    poll()
  }
  return { ...polled, server, userChanges: tenure.userChanges, logIn, logOut }
}

function readSession(signal: AbortSignal): Promise<[Identity, Status]> {
  const server = new Server(undefined, signal)
  return Promise.all([
    server.call<Identity>('metastore/whoami'),
    server.call<Status>('maintenance/status'),
  ])
}
