import { useEffect, useState } from 'preact/hooks'
import { type Bytes, bytesOf, shown, textOf } from '../base/bytes.js'
import { formatBytes, formatCount, formatId } from '../base/format.js'
import { useLoaded, useSurroundings } from '../base/hooks.js'
import { Icon } from '../base/icon.js'
import { linkToKey } from '../base/route.js'
import { Authorship } from '../history/authorship.js'
import { type Reason, ReasonField, useReason } from '../history/reason.js'
import { readKeyInfo } from '../history/revision-info.js'
import { languageOf, tidied } from './format.js'
import { KeyHistory } from './key-history.js'
import { absent, deleteKey, readKey, type Version, writeKey } from './key-store.js'
import { LazyEditor } from './lazy-editor.js'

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
  } = useLoaded(() => readKey(server, name), [server, name, revision])
  const reason = useReason()
  return (
    <section class="panel" aria-label={`Key ${shown(name)}`}>
      <header>
        <a class="back" href="#/keys" aria-label="Back to all keys">
          <Icon name="left" />
        </a>
        <h1 class="mono">{withBreaks(shown(name))}</h1>
        <nav class="choice" aria-label="Key view">
          <a href={linkToKey(name)} aria-current={showsHistory ? undefined : 'page'}>
            Value
          </a>
          <a href={linkToKey(name, 'history')} aria-current={showsHistory ? 'page' : undefined}>
            History
          </a>
        </nav>
        {latest !== undefined && (
          <DeleteButton name={name} latest={latest} reason={reason} onDone={reload} />
        )}
      </header>
      {error !== undefined && latest === undefined && <p class="hint">{error.message}</p>}
      {latest !== undefined && (
        <>
          <Facts name={name} latest={latest} />
          {showsHistory && (
            <KeyHistory name={name} latest={latest} reason={reason} onRestored={reload} />
          )}
          {/* Keep the draft while the history is shown. */}
          <div hidden={showsHistory}>
            <Value name={name} latest={latest} reason={reason} onWritten={reload} />
          </div>
        </>
      )}
    </section>
  )
}

/** Lets long names wrap after slashes. */
function withBreaks(name: string) {
  return name.split(/(?<=\/)/).flatMap((part) => [part, <wbr key={part} />])
}

function Facts({ name, latest }: Omit<ChangeProps, 'reason'>) {
  const { server } = useSurroundings()
  const { value: info } = useLoaded(() => readKeyInfo(server, name), [server, name, latest])
  if (latest.modRevision === '0') return <p class="quiet facts">This key does not exist.</p>
  return (
    <p class="quiet facts">
      <span>{formatBytes(latest.value.length)}</span>
      <span>version {formatCount(latest.version)}</span>
      {latest.lease !== '0' && <span>lease {formatId(latest.lease)}</span>}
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

function DeleteButton({ name, latest, reason, onDone }: ChangeProps & { onDone(): void }) {
  const { server, mayEdit, tell } = useSurroundings()
  if (!mayEdit || latest.modRevision === '0') return null
  const run = async () => {
    try {
      if (await deleteKey(reason.server, name, latest)) {
        reason.set('')
        tell(`Deleted ${shown(name)}.`, async () => {
          const isBack = await writeKey(server, name, latest.value, absent)
          if (!isBack) tell('Undo failed: the key was re-created by another client.')
          onDone()
        })
      } else tell('Delete failed: the key was modified by another client.')
    } catch (error) {
      tell(`Delete failed: ${(error as Error).message}`)
    }
    onDone()
  }
  return (
    <button type="button" class="danger" onClick={run}>
      Delete
    </button>
  )
}

/** The value editor. Drafts survive concurrent changes to the key. */
function Value({ name, latest, reason, onWritten }: ChangeProps & { onWritten(): void }) {
  const { mayEdit, tell } = useSurroundings()
  const current = textOf(latest.value)
  const [draft, setDraft] = useDraft(latest, current)
  if (current === undefined) return <Binary value={latest.value} reason={reason} />
  const text = draft?.text ?? current
  const isOvertaken = draft !== undefined && draft.seen.modRevision !== latest.modRevision
  const save = async (seen: Version) => {
    try {
      if (await writeKey(reason.server, name, bytesOf(text), seen)) {
        reason.set('')
        setDraft(undefined)
        tell('Saved.')
      }
    } catch (error) {
      tell(`Save failed: ${(error as Error).message}`)
    }
    onWritten()
  }
  if (isOvertaken) {
    return (
      <Overtaken
        name={name}
        theirs={current}
        mine={text}
        reason={reason}
        isGone={latest.modRevision === '0'}
        onKeepMine={() => save(latest)}
        onTakeTheirs={() => setDraft(undefined)}
      />
    )
  }
  const isNew = latest.modRevision === '0'
  if (isNew && !mayEdit) return null
  const change = (changed: string) => setDraft({ text: changed, seen: draft?.seen ?? latest })
  const tidy = tidied(text)
  return (
    <div class="value">
      <LazyEditor
        label={`Value of ${shown(name)}`}
        text={text}
        language={languageOf(current)}
        onChange={mayEdit ? change : undefined}
      />
      {mayEdit && (
        <div class="actions">
          <ReasonField reason={reason} label={isNew ? 'Reason' : 'Reason for saving or deleting'} />
          {tidy !== undefined && <Action title="Format" run={() => change(tidy)} />}
          {draft !== undefined && <Action title="Discard" run={() => setDraft(undefined)} />}
          {(draft !== undefined || isNew) && (
            <Action
              title={isNew ? 'Create' : 'Save'}
              isMain
              run={() => save(draft?.seen ?? latest)}
            />
          )}
        </div>
      )}
    </div>
  )
}

/** The edited text and the version it is based on. */
interface Draft {
  readonly text: string
  readonly seen: Version
}

/** Clears the draft once the stored value matches it. */
function useDraft(latest: Version, current: string | undefined) {
  const [draft, setDraft] = useState<Draft>()
  const isWritten = draft?.text === current && latest.modRevision !== '0'
  useEffect(() => {
    if (isWritten) setDraft(undefined)
  }, [isWritten])
  return [draft, setDraft] as const
}

interface ActionProps {
  readonly title: string
  readonly isMain?: boolean
  readonly run: () => unknown
}

function Action({ title, isMain = false, run }: ActionProps) {
  return (
    <button type="button" class={isMain ? 'main' : undefined} onClick={run}>
      {title}
    </button>
  )
}

interface OvertakenProps {
  readonly name: Bytes
  readonly theirs: string
  readonly mine: string
  readonly isGone: boolean
  readonly reason: Reason
  onKeepMine(): void
  onTakeTheirs(): void
}

/** Resolves an edit conflict. */
function Overtaken({
  name,
  theirs,
  mine,
  isGone,
  reason,
  onKeepMine,
  onTakeTheirs,
}: OvertakenProps) {
  return (
    <div class="value overtaken">
      <p role="alert">
        <strong>{`Another client ${isGone ? 'deleted' : 'modified'} this key.`}</strong> Your value
        is shown in green and the current value in red. Nothing is overwritten until you choose.
      </p>
      <LazyEditor
        label={`Diff between your value and the current value of ${shown(name)}`}
        text={mine}
        original={theirs}
        language={languageOf(mine)}
      />
      <div class="actions">
        <ReasonField reason={reason} />
        <Action title="Discard my changes" run={onTakeTheirs} />
        <Action title="Overwrite" isMain run={onKeepMine} />
      </div>
    </div>
  )
}

const shownBytes = 4096

/** A hex dump of a binary value. */
function Binary({ value, reason }: { readonly value: Bytes; readonly reason: Reason }) {
  const { mayEdit } = useSurroundings()
  const lines = value.slice(0, shownBytes).match(/.{1,16}/gs) ?? []
  const numbers = (line: string) =>
    [...line].map((unit) => unit.charCodeAt(0).toString(16).padStart(2, '0')).join(' ')
  return (
    <div class="value">
      <pre class="editor">
        {lines
          .map((line) => `${numbers(line).padEnd(49)}${line.replace(/[^\x20-\x7e]/g, '·')}`)
          .join('\n')}
      </pre>
      {value.length > shownBytes && (
        <p class="hint">{`Showing the first ${formatBytes(shownBytes)} of ${formatBytes(value.length)}.`}</p>
      )}
      {mayEdit && (
        <div class="actions">
          <ReasonField reason={reason} label="Reason for deleting" />
        </div>
      )}
    </div>
  )
}
