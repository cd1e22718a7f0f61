import { useState } from 'preact/hooks'
import { type Bytes, bytesOf, shown, textOf } from '../base/bytes.js'
import { useEntryState } from '../base/entry-state.js'
import { asFolderLink, isLinkedAsFolder } from '../base/folder-link.js'
import { useSettled, useSurroundings } from '../base/hooks.js'
import { Icon } from '../base/icon.js'
import { linkToKey } from '../base/route.js'
import { FolderPanel } from '../folder/folder-panel.js'
import { TransferButtons } from '../import-export/transfer-buttons.js'
import { DeleteFolder } from './delete-folder.js'
import { FoundKeys, KeyBrowser, type Layout } from './key-browser.js'
import { KeyPanel } from './key-panel.js'
import type { Selection } from './key-tree.js'
import { NewKey } from './new-key.js'

type View = Layout | 'search'

const views: readonly (readonly [View, string, string])[] = [
  ['tree', 'Tree', 'Filter by prefix…'],
  ['list', 'List', 'Filter by prefix…'],
  ['search', 'Search', 'Search keys and values…'],
]

export interface KeysProps {
  /** A key or a folder. */
  readonly selected: Bytes | undefined
  /** Whether to show the key's history instead of its value. */
  readonly showsHistory: boolean
}

/** The key browser and detail panel. Phones show one at a time. */
export function Keys({ selected: name, showsHistory }: KeysProps) {
  const { mayEdit } = useSurroundings()
  const [text, setText] = useEntryState<string>('text', '')
  const [view, setView] = useEntryState<View>('view', 'tree')
  const settled = useSettled(text)
  const selection = name === undefined ? undefined : { name, isFolder: isLinkedAsFolder(name) }
  const filter = view === 'search' ? '' : bytesOf(text)
  const enclosing = name?.slice(0, name.lastIndexOf('/') + 1) ?? ''
  const folder = selection?.isFolder || enclosing.startsWith(filter) ? enclosing : filter
  const [isNaming, setIsNaming] = useState(false)
  const hint = views.find(([each]) => each === view)?.[2]
  const onChoose = (prefix: Bytes) => {
    if (view !== 'search') {
      location.hash = prefix.endsWith('/') ? asFolderLink(linkToKey(prefix)) : '#/keys'
    }
    // Afterwards, so that the previous history entry keeps its text.
    setText(textOf(prefix) ?? shown(prefix))
  }
  const shownKeys = { text: bytesOf(settled), selected: selection, onChoose }
  const layout = selection?.isFolder ? 'split with-folder' : 'split with-key'
  return (
    <div class={selection === undefined ? 'split' : layout}>
      <section class="browser" aria-label="All keys">
        {name === undefined && <h1 class="hidden">Keys</h1>}
        <div class="tools">
          <ViewChoice view={view} onChoose={setView} />
          {mayEdit && (
            <button type="button" onClick={() => setIsNaming(true)}>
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
          <KeyBrowser key={`${view} ${settled}`} {...shownKeys} layout={view} />
        )}
        {view === 'search' && settled === '' && <p class="hint">Enter a search term.</p>}
        {view === 'search' && settled !== '' && <FoundKeys key={settled} {...shownKeys} />}
        <div class="folder-actions">
          <TransferButtons folder={folder} isKeyOpen={selection?.isFolder === false} />
          {selection?.isFolder !== false && <DeleteFolder folder={folder} />}
        </div>
      </section>
      <Panel
        selection={selection}
        filter={view === 'search' ? '' : shownKeys.text}
        showsHistory={showsHistory}
        onChoose={onChoose}
      />
      {isNaming && <NewKey folder={folder} onClose={() => setIsNaming(false)} />}
    </div>
  )
}

interface PanelProps {
  readonly selection: Selection | undefined
  /** Its keys are shown while nothing is selected. */
  readonly filter: Bytes
  readonly showsHistory: boolean
  readonly onChoose: (prefix: Bytes) => void
}

function Panel({ selection, filter, showsHistory, onChoose }: PanelProps) {
  if (selection?.isFolder === false) {
    return <KeyPanel key={selection.name} name={selection.name} showsHistory={showsHistory} />
  }
  const folder = selection?.name ?? filter
  if (folder !== '') return <FolderPanel key={folder} folder={folder} onChoose={onChoose} />
  return (
    <section class="panel empty">
      <p>Select a folder or a key to view its values.</p>
    </section>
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
