import { useCallback, useEffect, useLayoutEffect, useMemo, useRef, useState } from 'preact/hooks'
import { Banner, describeOutage } from './banner.js'
import { shown } from './base/bytes.js'
import { useConfirmation } from './base/confirmation.js'
import { useKeptFocus } from './base/focus.js'
import { type Surroundings, SurroundingsContext } from './base/hooks.js'
import { Icon } from './base/icon.js'
import { type Route, useRoute } from './base/route.js'
import { CallError } from './base/server.js'
import { BlockedAddress } from './blocked-address.js'
import { LinkedRevision } from './changes/linked-revision.js'
import { RecentChanges } from './changes/recent-changes.js'
import { Head, pages } from './head.js'
import { Drafts, DraftsContext } from './keys/drafts.js'
import { DraftsButton } from './keys/drafts-button.js'
import { Keys } from './keys/keys.js'
import { LeasesPage } from './leases/leases.js'
import { Samples } from './overview/metrics.js'
import { Overview } from './overview/overview.js'
import { type Said, Toast } from './toast.js'
import { Top } from './top/top.js'
import { Topics } from './topics/topics.js'
import { type Session, useSession } from './use-session.js'
import { LogIn } from './users/log-in.js'
import { Users } from './users/users.js'

export function App() {
  const session = useSession()
  const { userChanges } = session
  const isLocal = isLoopback(location.hostname)
  const [mayEdit, setMayEdit] = useState(isLocal)
  // The next user does not inherit editing, and a login never turns it on.
  useLayoutEffect(() => setMayEdit((last) => last && isLocal), [userChanges])
  const drafts = useMemo(() => new Drafts(), [userChanges])
  return (
    <DraftsContext.Provider key={userChanges} value={drafts}>
      <Workspace session={session} mayEdit={mayEdit} onToggleEditing={() => setMayEdit(!mayEdit)} />
    </DraftsContext.Provider>
  )
}

interface WorkspaceProps {
  readonly session: Session
  readonly mayEdit: boolean
  readonly onToggleEditing: () => void
}

/** Holds all state that belongs to one user. */
function Workspace({ session, mayEdit, onToggleEditing }: WorkspaceProps) {
  const [samples] = useState(() => new Samples())
  const [said, setSaid] = useState<Said>()
  const [entryStates] = useState(() => new Map<string, unknown>())
  const { status, identity, error, needsLogIn = false } = session
  const mayWrite = useRef(mayEdit)
  mayWrite.current = mayEdit
  const server = useMemo(() => session.server.guardedBy(() => mayWrite.current), [session.server])
  const { loggedInAs } = session.server
  const certificateName = loggedInAs === undefined ? identity?.user : undefined
  const [wantsLogIn, setWantsLogIn] = useState(false)
  const showsLogIn = needsLogIn || (wantsLogIn && certificateName !== undefined)
  const missingSetting = error instanceof CallError ? error.fields.missingSetting : undefined
  const showsPage = !showsLogIn && missingSetting === undefined
  const route = useRoute()
  // Key history is part of the Keys tab.
  const current = route.page === 'history' ? 'keys' : route.page
  useKeptFocus()
  useEffect(() => {
    const { title } = pages.find(({ name }) => name === current) ?? {}
    document.title = [route.key && shown(route.key), title, 'metastore'].filter(Boolean).join(' · ')
    setWantsLogIn(false)
  }, [route.page, route.key])
  const tell = useCallback<Surroundings['tell']>((text, undo) => setSaid({ text, undo }), [])
  const { confirm, dialog } = useConfirmation()
  const revision = status?.header.revision ?? '0'
  const isConnected = error === undefined && !needsLogIn
  const surroundings = useMemo(
    () => ({ server, status, isConnected, revision, mayEdit, tell, confirm, entryStates }),
    [server, status, isConnected, revision, mayEdit, tell, confirm],
  )
  return (
    <SurroundingsContext.Provider value={surroundings}>
      <button type="button" class="skip" onClick={() => document.querySelector('main')?.focus()}>
        Skip to content
      </button>
      <Head current={current}>
        <DraftsButton isHidden={!showsPage} />
        <LockButton isUnlocked={mayEdit} onClick={onToggleEditing} />
        {loggedInAs !== undefined && <Account user={loggedInAs} onLogOut={session.logOut} />}
      </Head>
      {missingSetting === undefined && (
        <Banner
          outage={describeOutage(session)}
          certificateName={showsLogIn ? undefined : certificateName}
          isUser={server.user !== undefined}
          onLogIn={() => setWantsLogIn(true)}
        />
      )}
      <main tabIndex={-1}>
        {missingSetting !== undefined && <BlockedAddress setting={missingSetting} />}
        {showsLogIn && (
          <LogIn
            expiredUser={loggedInAs}
            logIn={session.logIn}
            onDone={() => setWantsLogIn(false)}
            onCancel={needsLogIn ? undefined : () => setWantsLogIn(false)}
          />
        )}
        {/* Keep the view mounted so that its state survives a new login of the same user. */}
        {status !== undefined && (
          <div class="page" hidden={!showsPage}>
            <Page route={route} samples={samples} />
          </div>
        )}
      </main>
      {dialog}
      <Toast said={said} onGone={() => setSaid(undefined)} />
    </SurroundingsContext.Provider>
  )
}

function Page({ route, samples }: { readonly route: Route; readonly samples: Samples }) {
  switch (route.page) {
    case 'keys':
    case 'history':
      return <Keys selected={route.key} showsHistory={route.page === 'history'} />
    case 'changes':
      return route.key ? <LinkedRevision key={route.key} revision={route.key} /> : <RecentChanges />
    case 'leases':
      return <LeasesPage linked={route.key} />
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

function Account({ user, onLogOut }: { readonly user: string; onLogOut(): void }) {
  return (
    <div class="account">
      <bdi title={`Logged in as ${user}`}>{user}</bdi>
      <button type="button" onClick={onLogOut}>
        Log out
      </button>
    </div>
  )
}

/** Editing is enabled by default only on localhost. */
function isLoopback(host: string): boolean {
  return host === 'localhost' || host === '[::1]' || /^127\.[\d.]+$/.test(host)
}
