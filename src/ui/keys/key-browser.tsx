import { useEffect, useMemo, useState } from 'preact/hooks'
import { type Bytes, shown } from '../base/bytes.js'
import { formatCount } from '../base/format.js'
import { useLoaded, useRedraw, useSurroundings } from '../base/hooks.js'
import { ValueLine } from '../folder/value-line.js'
import { type Seen, useVisibleValues } from '../folder/visible-values.js'
import { KeyList } from './key-list.js'
import { KeyRows } from './key-rows.js'
import { KeySearch } from './key-search.js'
import { KeyTree, type Row, type Selection } from './key-tree.js'
import { LoadError } from './load-error.js'
import { ReadFailure } from './read-failure.js'

export type Layout = 'tree' | 'list'

export interface KeyBrowserProps {
  /** The prefix or search term. */
  readonly text: Bytes
  readonly selected: Selection | undefined
  /** Called when the user picks another prefix. */
  readonly onChoose: (prefix: Bytes) => void
}

interface ListingProps extends KeyBrowserProps {
  readonly layout: Layout
}

/** A live tree or list of keys. */
export function KeyBrowser({ text, layout, selected, onChoose }: ListingProps) {
  const { server, revision } = useSurroundings()
  const redraw = useRedraw()
  const listing = useMemo(
    () => new (layout === 'tree' ? KeyTree : KeyList)(server, text, redraw),
    [server, text, layout],
  )
  const { error } = useLoaded(() => listing.refresh(), [listing], revision)
  const { value: revealed } = useLoaded(
    async () => (listing instanceof KeyTree && selected ? listing.reveal(selected) : -1),
    [listing, selected?.name, selected?.isFolder],
  )
  const { rows } = listing
  if (error !== undefined && rows.length === 0) {
    return <LoadError error={error} onChoose={onChoose} />
  }
  if (listing.isLoaded && rows.length === 0) {
    return <p class="hint">{text === '' ? 'No keys yet.' : 'No keys match this prefix.'}</p>
  }
  const toggle = ({ entry, isOpen }: Row) => {
    if (!(listing instanceof KeyTree)) return
    if (isOpen) listing.close(entry.name)
    else listing.open(entry.name).catch(() => {})
  }
  return (
    <>
      {error !== undefined && <ReadFailure error={error} isStale />}
      <KeyRows
        rows={rows}
        selected={selected}
        siblingsOf={(row) => listing.siblingsOf(row)}
        revealed={revealed}
        onToggle={toggle}
        onSeen={(first, last) => listing.see(first, last).catch(() => {})}
      />
    </>
  )
}

const matchCaseName = 'metastore.match-case'

/** Incremental search results. The search scans all values, so it can be stopped. */
export function FoundKeys({ text, selected, onChoose }: KeyBrowserProps) {
  const { server, revision } = useSurroundings()
  const redraw = useRedraw()
  const [error, setError] = useState<Error>()
  // Stored, because each search term mounts this component again.
  const matchesCase = sessionStorage.getItem(matchCaseName) === 'true'
  const search = useMemo(
    () => new KeySearch(server, text, matchesCase, redraw),
    [server, text, matchesCase],
  )
  const run = () => {
    setError(undefined)
    search.run().catch(setError)
  }
  useEffect(() => {
    run()
    return () => search.stop()
  }, [search])
  const { rows, isRunning, position } = search
  const [seen, setSeen] = useState<Seen>([0, -1])
  const term = { text, matchesCase }
  const refreshed = useLoaded(() => search.refresh(...seen), [search], `${revision} ${seen}`)
  const values = useVisibleValues(rows, seen, term)
  if (error !== undefined && rows.length === 0) {
    return <LoadError error={error} onChoose={onChoose} />
  }
  return (
    <>
      <label class="match-case">
        <input
          type="checkbox"
          checked={matchesCase}
          onChange={({ currentTarget }) => {
            sessionStorage.setItem(matchCaseName, String(currentTarget.checked))
            redraw()
          }}
        />
        Match case
      </label>
      <div class="search-state">
        <p role="status">{describeSearch(search, error)}</p>
        {position !== undefined && (
          <button type="button" onClick={isRunning ? () => search.stop() : run}>
            {isRunning ? 'Stop' : 'Resume'}
          </button>
        )}
        {position !== undefined && position !== '' && (
          <p class="quiet mono">{`at ${shown(position)}`}</p>
        )}
      </div>
      {refreshed.error !== undefined && <ReadFailure error={refreshed.error} isStale />}
      <KeyRows
        rows={rows}
        selected={selected}
        siblingsOf={() => (position === undefined ? rows.length : undefined)}
        onToggle={() => {}}
        term={term}
        renderValue={({ entry }) => <ValueLine value={values.get(entry.name)} term={term} />}
        onSeen={(first, last) => {
          setSeen([first, last])
          if (last >= 0 && last === rows.length - 1 && !search.isStopped) run()
        }}
      />
    </>
  )
}

function describeSearch({ rows, isRunning, position }: KeySearch, error: Error | undefined) {
  const count = `${formatCount(rows.length)} found`
  if (error !== undefined) return `${error.message}. ${count}.`
  if (isRunning) return rows.length === 0 ? 'Searching…' : `Searching… ${count}`
  if (position !== undefined) return `${count} so far (search incomplete).`
  return rows.length === 0 ? 'No keys or values match this search.' : `${count}.`
}
