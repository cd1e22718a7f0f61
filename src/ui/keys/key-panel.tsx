import { useMemo, useRef } from 'preact/hooks'
import { maskSecrets } from '../../domain/keys/secrets.js'
import { type Bytes, shown } from '../base/bytes.js'
import { formatBytes, formatCount } from '../base/format.js'
import { useLoaded, useSurroundings } from '../base/hooks.js'
import { useOneWrite } from '../base/repeats.js'
import { linkToKey } from '../base/route.js'
import { useFollowers } from '../folder/followers.js'
import { InstanceSummary } from '../folder/instances.js'
import { Authorship } from '../history/authorship.js'
import type { Reason } from '../history/reason.js'
import { readKeyInfo } from '../history/revision-info.js'
import { LeaseLink } from '../leases/lease-link.js'
import { type Draft, useDrafts } from './drafts.js'
import { KeyHistory } from './key-history.js'
import { absent, deleteKey, readKey, type Version, writeKey } from './key-store.js'
import { Value } from './key-value.js'
import { PanelTitle } from './panel-title.js'
import { ReadFailure } from './read-failure.js'

export interface KeyPanelProps {
  readonly name: Bytes
  readonly showsHistory: boolean
}

/** The detail panel for a key, which may not exist. */
export function KeyPanel({ name, showsHistory }: KeyPanelProps) {
  const { server, revision } = useSurroundings()
  const {
    value: latest,
    error,
    reload,
    replace,
  } = useLoaded(() => readKey(server, name), [server, name], revision)
  // The editor outlives the loss of a permission, which may be granted again.
  const lastRead = useRef(latest)
  lastRead.current = latest ?? lastRead.current
  const showsValue = latest !== undefined && !showsHistory
  const drafts = useDrafts((saved) => {
    const version = saved.get(name)
    if (version !== undefined) replace(version)
  })
  const reason: Reason = {
    text: drafts.reasonOf(name),
    set: (text) => drafts.setReason(name, text),
    server: server.withReason(drafts.reasonOf(name).trim()),
  }
  const followers = useFollowers({ name, isFolder: false })
  return (
    <section class="panel" aria-label={`Key ${shown(name)}`}>
      <header>
        <PanelTitle name={name} />
        <nav class="choice" aria-label="Key view">
          <a href={linkToKey(name)} aria-current={showsHistory ? undefined : 'page'}>
            Value
          </a>
          <a href={linkToKey(name, 'history')} aria-current={showsHistory ? 'page' : undefined}>
            History
          </a>
        </nav>
        {latest !== undefined && (
          <DeleteButton
            name={name}
            latest={latest}
            reason={reason}
            onDone={reload}
            onRestored={replace}
          />
        )}
      </header>
      {error !== undefined && <ReadFailure error={error} isStale={latest !== undefined} />}
      {latest !== undefined && (
        <>
          <Facts name={name} latest={latest} />
          <InstanceSummary followers={followers} />
          {showsHistory && <KeyHistory name={name} latest={latest} onRolledBack={reload} />}
        </>
      )}
      {/* Keep the editor's cursor and undo history while it is not shown. */}
      {lastRead.current !== undefined && (
        <div hidden={!showsValue}>
          <Value
            name={name}
            latest={lastRead.current}
            reason={reason}
            isInView={showsValue}
            onOutdated={reload}
          />
        </div>
      )}
    </section>
  )
}

function Facts({ name, latest }: Omit<ChangeProps, 'reason'>) {
  const { server } = useSurroundings()
  const { value: info } = useLoaded(() => readKeyInfo(server, name), [server, name, latest])
  const hasSecret = useMemo(
    () => maskSecrets(name, latest.value) !== undefined,
    [name, latest.value],
  )
  if (latest.modRevision === '0') return <p class="quiet facts">This key does not exist.</p>
  return (
    <p class="quiet facts">
      {!hasSecret && <span>{formatBytes(latest.value.length)}</span>}
      <span>version {formatCount(latest.version)}</span>
      {latest.lease !== '0' && <LeaseLink id={latest.lease} />}
      <span>modified at revision {formatCount(latest.modRevision)}</span>
      {info?.revision === latest.modRevision && <Authorship info={info} />}
    </p>
  )
}

interface ChangeProps {
  readonly name: Bytes
  readonly latest: Version
  readonly reason: Reason
}

interface DeleteButtonProps extends ChangeProps {
  onDone(): void
  onRestored(version: Version): void
}

function DeleteButton({ name, latest, reason, onDone, onRestored }: DeleteButtonProps) {
  const { server, mayEdit, tell } = useSurroundings()
  const drafts = useDrafts()
  const writeOnce = useOneWrite(latest.modRevision)
  if (!mayEdit || latest.modRevision === '0') return null
  const undo = async (draft: Draft | undefined) => {
    try {
      const seen = await writeKey(server, name, latest.value, absent, latest.lease)
      if (seen === undefined) tell('Undo failed: the key has been re-created.')
      else {
        onRestored(seen)
        // A draft that was in conflict stays so.
        const isCurrent = draft?.seen.modRevision === latest.modRevision
        if (!drafts.all.has(name)) drafts.set(name, draft && isCurrent ? { ...draft, seen } : draft)
      }
    } catch (error) {
      tell(`Undo failed: ${(error as Error).message}`)
    }
    onDone()
  }
  const run = async () => {
    try {
      if (await deleteKey(reason.server, name, latest)) {
        reason.set('')
        const draft = drafts.all.get(name)
        drafts.discard(name)
        tell(`Deleted ${shown(name)}${draft ? ' and your draft' : ''}.`, () => undo(draft))
      } else tell('Delete failed: the key has just changed.')
    } catch (error) {
      tell(`Delete failed: ${(error as Error).message}`)
      return false
    } finally {
      onDone()
    }
    return true
  }
  return (
    <button type="button" class="danger" onClick={() => writeOnce(run)}>
      Delete
    </button>
  )
}
