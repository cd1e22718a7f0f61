import { useMemo, useState } from 'preact/hooks'
import { type Bytes, shown } from '../base/bytes.js'
import { formatCounted } from '../base/format.js'
import { useLoaded, useRedraw, useSurroundings } from '../base/hooks.js'
import { KeyList } from '../keys/key-list.js'
import { LoadError } from '../keys/load-error.js'
import { PanelTitle } from '../keys/panel-title.js'
import { FolderTable } from './folder-table.js'
import { useFollowers } from './followers.js'
import { InstanceSummary } from './instances.js'
import { LiveSurvey } from './live-survey.js'
import { type Seen, useVisibleValues } from './visible-values.js'

export interface FolderPanelProps {
  /** A folder, or any other prefix. */
  readonly folder: Bytes
  /** Called when a restricted user picks a prefix that they can read. */
  readonly onChoose: (prefix: Bytes) => void
}

/** A live table of the keys below a folder, at any depth. */
export function FolderPanel({ folder, onChoose }: FolderPanelProps) {
  const { server, revision } = useSurroundings()
  const redraw = useRedraw()
  const list = useMemo(() => new KeyList(server, folder, redraw), [server, folder])
  const [seen, setSeen] = useState<Seen>([0, -1])
  const { error } = useLoaded(
    () => Promise.all([list.see(...seen), list.refresh()]),
    [list],
    revision,
  )
  const { rows } = list
  const values = useVisibleValues(rows, seen)
  const { hasReports } = values
  const surveys = useMemo(() => new LiveSurvey(server, folder), [server, folder])
  const surveyed = useLoaded(
    async () => (hasReports ? surveys.read() : undefined),
    [surveys, hasReports],
    revision,
  )
  // After a failure, the last states may no longer be true.
  const survey = surveyed.error === undefined ? surveyed.value : undefined
  const instances = useMemo(
    () => new Map(survey?.instances.map((instance) => [instance.key, instance])),
    [survey],
  )
  const followers = useFollowers({ name: folder, isFolder: true })
  const failure = error ?? values.error
  return (
    <section class="panel folder" aria-label={`Folder ${shown(folder)}`}>
      <header>
        <PanelTitle name={folder} />
        {list.isLoaded && <p class="quiet">{formatCounted(rows.length, 'key')}</p>}
      </header>
      {failure !== undefined && <LoadError error={failure} onChoose={onChoose} />}
      {surveyed.error !== undefined && (
        <p class="quiet">{`Cannot check the instances: ${surveyed.error.message}.`}</p>
      )}
      <InstanceSummary followers={followers} survey={survey} />
      {rows.length > 0 && (
        <FolderTable
          folder={folder}
          rows={rows}
          values={values}
          instances={instances}
          onSeen={(first, last) => {
            setSeen([first, last])
            list.see(first, last).catch(() => {})
          }}
        />
      )}
    </section>
  )
}
