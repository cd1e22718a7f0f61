import { useRef, useState } from 'preact/hooks'
import { type Bytes, bytesOf, shown } from '../base/bytes.js'
import { useSettled, useSurroundings } from '../base/hooks.js'
import { Icon } from '../base/icon.js'
import { linkToKey } from '../base/route.js'
import { TransferButtons } from '../import-export/transfer-buttons.js'
import { DeleteFolder } from './delete-folder.js'
import { FoundKeys, KeyBrowser, type Layout } from './key-browser.js'
import { KeyPanel } from './key-panel.js'

type View = Layout | 'search'

const views: readonly (readonly [View, string, string])[] = [
  ['tree', 'Tree', 'Filter by prefix…'],
  ['list', 'List', 'Filter by prefix…'],
  ['search', 'Search', 'Search keys and values…'],
]

export interface KeysProps {
  readonly selected: Bytes | undefined
  /** Whether to show the key's history instead of its value. */
  readonly showsHistory: boolean
}

/** The key browser and detail panel. Phones show one at a time. */
export function Keys({ selected, showsHistory }: KeysProps) {
  const { mayEdit } = useSurroundings()
  const [text, setText] = useState('')
  const [view, setView] = useState<View>('tree')
  const settled = useSettled(text)
  const listing = `${view} ${settled}`
  const [entered, setEntered] = useState<{ listing: string; folder: Bytes }>()
  const filter = view === 'search' ? '' : bytesOf(text)
  const folder = (entered?.listing === listing && entered.folder) || filter
  const dialog = useRef<HTMLDialogElement>(null)
  const hint = views.find(([name]) => name === view)?.[2]
  const shownKeys = {
    text: bytesOf(settled),
    selected,
    onChoose: (prefix: Bytes) => setText(shown(prefix)),
  }
  return (
    <div class={selected === undefined ? 'split' : 'split with-key'}>
      <section class="browser" aria-label="All keys">
        {selected === undefined && <h1 class="hidden">Keys</h1>}
        <div class="tools">
          <ViewChoice view={view} onChoose={setView} />
          {mayEdit && (
            <button type="button" onClick={() => dialog.current?.showModal()}>
              <Icon name="plus" />
              New key
            </button>
          )}
          <label class="search">
            <Icon name="search" />
            <input
              type="search"
              placeholder={hint}
              aria-label={hint}
              spellcheck={false}
              autocapitalize="off"
              value={text}
              onInput={({ currentTarget }) => setText(currentTarget.value)}
            />
          </label>
        </div>
        {view !== 'search' && (
          <KeyBrowser
            key={listing}
            {...shownKeys}
            layout={view}
            onEnter={(folder) => setEntered({ listing, folder })}
          />
        )}
        {view === 'search' && settled === '' && <p class="hint">Enter a search term.</p>}
        {view === 'search' && settled !== '' && <FoundKeys key={settled} {...shownKeys} />}
        <div class="folder-actions">
          <TransferButtons folder={folder} />
          <DeleteFolder folder={folder} />
        </div>
      </section>
      {selected === undefined ? (
        <section class="panel empty">
          <p>Select a key to view its value.</p>
        </section>
      ) : (
        <KeyPanel key={selected} name={selected} showsHistory={showsHistory} />
      )}
      <dialog ref={dialog} aria-label="New key">
        <NewKey onClose={() => dialog.current?.close()} start={view === 'search' ? '' : text} />
      </dialog>
    </div>
  )
}

interface ViewChoiceProps {
  readonly view: View
  onChoose(view: View): void
}

function ViewChoice({ view, onChoose }: ViewChoiceProps) {
  return (
    <fieldset class="choice" aria-label="Show keys as">
      {views.map(([name, title]) => (
        <button
          key={name}
          type="button"
          aria-pressed={view === name}
          onClick={() => onChoose(name)}
        >
          {title}
        </button>
      ))}
    </fieldset>
  )
}

function NewKey({ start, onClose }: { readonly start: string; onClose(): void }) {
  const [name, setName] = useState<string>()
  const text = name ?? start
  return (
    <form
      method="dialog"
      onSubmit={(event) => {
        event.preventDefault()
        onClose()
        setName(undefined)
        location.hash = linkToKey(bytesOf(text))
      }}
    >
      <label>
        Key name
        <input
          required
          class="mono"
          spellcheck={false}
          autocapitalize="off"
          value={text}
          onInput={({ currentTarget }) => setName(currentTarget.value)}
        />
      </label>
      <div class="actions">
        <button type="button" onClick={onClose}>
          Cancel
        </button>
        <button type="submit" class="main">
          Continue
        </button>
      </div>
    </form>
  )
}
