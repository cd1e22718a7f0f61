import { useCallback, useEffect, useMemo, useState } from 'preact/hooks'
import { shown } from './base/bytes.js'
import { useKeptFocus } from './base/focus.js'
import { type Surroundings, SurroundingsContext, useRepeated } from './base/hooks.js'
import { Icon } from './base/icon.js'
import type { Status } from './base/messages.js'
import { type Route, useRoute } from './base/route.js'
import { CallError, Server } from './base/server.js'
import { mayLeave } from './base/unsaved.js'
import { RecentChanges } from './changes/recent-changes.js'
import { Head, pages } from './head.js'
import { Keys } from './keys/keys.js'
import { LeasesPage } from './leases/leases.js'
import { Samples } from './overview/metrics.js'
import { Overview } from './overview/overview.js'
import { type Said, Toast } from './toast.js'
import { Top } from './top/top.js'
import { Topics } from './topics/topics.js'
import { LogIn } from './users/log-in.js'
import { Users } from './users/users.js'

const statusIntervalMs = 2000

export function App() {
  const [server] = useState(() => new Server())
  const [samples] = useState(() => new Samples())
  const [isUnlocked, setIsUnlocked] = useState(() => isLoopback(location.hostname))
  const [said, setSaid] = useState<Said>()
  const { status, problem, needsLogIn, refresh } = useStatus(server)
  const route = useRoute()
  // Key history is part of the Keys tab.
  const current = route.page === 'history' ? 'keys' : route.page
  useKeptFocus()
  useEffect(() => {
    const { title } = pages.find(({ name }) => name === current) ?? {}
    document.title = [route.key && shown(route.key), title, 'metastore'].filter(Boolean).join(' · ')
  }, [route.page, route.key])
  const tell = useCallback<Surroundings['tell']>((text, undo) => setSaid({ text, undo }), [])
  const revision = status?.header.revision ?? '0'
  // The server enforces write permissions.
  const mayEdit = isUnlocked || server.user !== undefined
  const surroundings = useMemo(
    () => ({ server, status, revision, mayEdit, tell }),
    [server, status, revision, mayEdit, tell],
  )
  return (
    <SurroundingsContext.Provider value={surroundings}>
      <button type="button" class="skip" onClick={() => document.querySelector('main')?.focus()}>
        Skip to content
      </button>
      <Head current={current}>
        {server.user === undefined ? (
          <LockButton isUnlocked={isUnlocked} onClick={() => setIsUnlocked(!isUnlocked)} />
        ) : (
          <LogOutButton
            user={server.user}
            onClick={() => {
              if (!mayLeave()) return
              server.logOut()
              refresh()
            }}
          />
        )}
      </Head>
      {problem !== undefined && !needsLogIn && (
        <p class="problem" role="alert">
          {`Connection problem: ${problem}. Retrying…`}
        </p>
      )}
      <main tabIndex={-1}>
        {needsLogIn && <LogIn server={server} onDone={refresh} />}
        {/* Keep the view mounted so that drafts survive a new login. */}
        {status !== undefined && (
          <div key={server.user} class="page" hidden={needsLogIn}>
            <Page route={route} samples={samples} />
          </div>
        )}
      </main>
      <Toast said={said} onGone={() => setSaid(undefined)} />
    </SurroundingsContext.Provider>
  )
}

/** Polls the member's status. */
function useStatus(server: Server) {
  const [status, setStatus] = useState<Status>()
  const [error, setError] = useState<Error>()
  const refresh = async () => {
    try {
      setStatus(await server.call<Status>('maintenance/status'))
      setError(undefined)
    } catch (problem) {
      setError(problem as Error)
    }
  }
  useRepeated(refresh, statusIntervalMs)
  const needsLogIn = error instanceof CallError && error.needsLogIn
  return { status, problem: error?.message, needsLogIn, refresh }
}

function Page({ route, samples }: { readonly route: Route; readonly samples: Samples }) {
  switch (route.page) {
    case 'keys':
    case 'history':
      return <Keys selected={route.key} showsHistory={route.page === 'history'} />
    case 'changes':
      return <RecentChanges />
    case 'leases':
      return <LeasesPage />
    case 'topics':
      return <Topics />
    case 'top':
      return <Top prefix={route.key} />
    case 'users':
      return <Users />
    default:
      return <Overview samples={samples} />
  }
}

function LockButton({ isUnlocked, onClick }: { readonly isUnlocked: boolean; onClick(): void }) {
  return (
    <button
      type="button"
      class="lock"
      title={isUnlocked ? 'Switch to read-only mode' : 'Enable editing'}
      onClick={onClick}
    >
      <Icon name={isUnlocked ? 'unlocked' : 'locks'} />
      {isUnlocked ? 'Editing' : 'Read-only'}
    </button>
  )
}

function LogOutButton({ user, onClick }: { readonly user: string; onClick(): void }) {
  return (
    <button type="button" class="lock" title={`Log out ${user}`} onClick={onClick}>
      <Icon name="users" />
      Log out
    </button>
  )
}

/** Editing is enabled by default only on localhost. */
function isLoopback(host: string): boolean {
  return host === 'localhost' || host === '[::1]' || /^127\.[\d.]+$/.test(host)
}
