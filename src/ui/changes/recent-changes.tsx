import { spaceProblemOfBytes } from '../../transfer/keys/prefix-rule.js'
import { bytesOf } from '../base/bytes.js'
import { useSettled } from '../base/hooks.js'
import { useQueryParameter } from '../base/route.js'
import { describeNoMatch, FilterFields, useChangeFilter } from '../history/change-filter.js'
import { CheckField } from '../history/check-field.js'
import { TextField } from '../history/text-field.js'
import { useChanges } from '../keys/use-changes.js'
import { RevisionList } from './revision-list.js'
import { readVisibleChanges } from './visible-changes.js'

function useQueryFlag(name: string): [isSet: boolean, set: (isSet: boolean) => void] {
  const [value, set] = useQueryParameter(name)
  return [value === 'true', (isSet) => set(isSet ? 'true' : '')]
}

/** Recent changes across all keys, grouped by revision. */
export function RecentChanges() {
  const [isDeleted, setIsDeleted] = useQueryFlag('deleted')
  const [showsLeased, setShowsLeased] = useQueryFlag('leased')
  const [typedFolder, setTypedFolder] = useQueryParameter('folder')
  const folder = bytesOf(useSettled(typedFolder))
  const filter = useChangeFilter()
  const request = { ...filter.request, deletions_only: isDeleted, skip_leased: !showsLeased }
  const { changes, nextBefore, isLoaded, error, loadMore } = useChanges(
    JSON.stringify([folder, request]),
    (server, before, knownUpTo) =>
      readVisibleChanges(server, folder, { ...request, before }, knownUpTo),
  )
  const isFiltered = filter.isActive || folder !== '' || nextBefore !== undefined
  const space = spaceProblemOfBytes(folder)
  return (
    <>
      <header class="title">
        <h1>Changes</h1>
        <CheckField
          label="Show leased keys and rollout state"
          checked={showsLeased}
          onChange={setShowsLeased}
        />
        <fieldset class="choice" aria-label="Filter changes">
          <button type="button" aria-pressed={!isDeleted} onClick={() => setIsDeleted(false)}>
            All
          </button>
          <button type="button" aria-pressed={isDeleted} onClick={() => setIsDeleted(true)}>
            Deleted keys
          </button>
        </fieldset>
      </header>
      <FilterFields filter={filter}>
        <TextField
          label="Folder"
          placeholder="all keys"
          value={typedFolder}
          onChange={setTypedFolder}
        />
      </FilterFields>
      {error !== undefined && <p class="hint">{error.message}</p>}
      {!isLoaded && error === undefined && <p class="hint">Loading…</p>}
      {isLoaded && error === undefined && changes.length === 0 && (
        <p class="hint">
          {isFiltered ? describeNoMatch(nextBefore) : 'No changes since the last compaction.'}
          {space !== undefined && ` Note that ${space}.`}
          {!showsLeased && ' Leased keys and rollout state are hidden.'}
        </p>
      )}
      <RevisionList changes={changes} folder={folder} />
      {nextBefore !== undefined && (
        <button type="button" class="more" onClick={loadMore}>
          Load older changes
        </button>
      )}
    </>
  )
}
