import { useState } from 'preact/hooks'
import { escapeControls } from '../../base/encoding/quoting.js'
import type { Instance } from '../../settings/fleet/index.js'
import type { Bytes } from '../base/bytes.js'
import { useMediaQuery } from '../base/hooks.js'
import { Icon } from '../base/icon.js'
import { KeyName, nameWithin } from '../base/key-name.js'
import { linkToKey } from '../base/route.js'
import { VirtualRows } from '../base/virtual-rows.js'
import { RevealButton } from '../diff/secrets.js'
import { Authorship } from '../history/authorship.js'
import type { Rows } from '../keys/key-tree.js'
import { InstanceLine } from './instances.js'
import { ValueLine } from './value-line.js'
import type { LoadedValue, VisibleValues } from './visible-values.js'

// biome-ignore-start lint/a11y/useSemanticElements: the rows of a table element cannot be virtualized
// biome-ignore-start lint/a11y/useFocusableInteractive: only the rows of a grid are interactive

export interface FolderTableProps {
  readonly folder: Bytes
  readonly rows: Rows
  readonly values: VisibleValues
  /** By key. They are shown instead of the JSON of their reports. */
  readonly instances: ReadonlyMap<Bytes, Instance>
  readonly onSeen: (first: number, last: number) => void
}

/** Keys with their values and last changes. A narrow screen stacks the cells of a row. */
export function FolderTable({ folder, rows, values, instances, onSeen }: FolderTableProps) {
  const isStacked = useMediaQuery('(max-width: 1020px)')
  // Holds one version of one key, so that a secret is masked again when it is replaced.
  const [revealed, setRevealed] = useState<LoadedValue>()
  return (
    <div
      class={isStacked ? 'folder-table stacked' : 'folder-table'}
      role="table"
      aria-label="Keys and values"
      aria-rowcount={rows.length + 1}
    >
      <div class={isStacked ? 'hidden' : 'folder-row titles'} role="row" aria-rowindex={1}>
        <span role="columnheader">Key</span>
        <span role="columnheader">Value</span>
        <span role="columnheader">Last change</span>
      </div>
      <VirtualRows
        role="rowgroup"
        idPrefix="value"
        label="Rows"
        count={rows.length}
        rowHeight={isStacked ? 72 : 36}
        onSeen={onSeen}
        render={(index) => {
          const entry = rows[index]?.entry
          if (entry === undefined) return null
          const value = values.get(entry.name)
          const instance = instances.get(entry.name)
          return (
            <div class="folder-row" role="row" aria-rowindex={index + 2}>
              <KeyCell
                name={entry.name}
                neighbors={[rows[index - 1]?.entry.name, rows[index + 1]?.entry.name]}
                folder={folder}
                isLeased={value?.isLeased}
              />
              {instance === undefined ? (
                <ValueCell value={value} isRevealed={value === revealed} onReveal={setRevealed} />
              ) : (
                <span role="cell">
                  <InstanceLine instance={instance} />
                </span>
              )}
              <ChangeCell value={value} />
            </div>
          )
        }}
      />
    </div>
  )
}

interface KeyCellProps {
  readonly name: Bytes
  readonly neighbors: readonly (Bytes | undefined)[]
  readonly folder: Bytes
  readonly isLeased: boolean | undefined
}

function KeyCell({ name, neighbors, folder, isLeased }: KeyCellProps) {
  const restOf = (key: Bytes) => nameWithin(folder.slice(0, folder.lastIndexOf('/') + 1), key)
  return (
    <span role="cell">
      <a class="mono clipped" href={linkToKey(name)}>
        <KeyName name={restOf(name)} neighbors={neighbors.map((key) => key && restOf(key))} />
      </a>
      {isLeased && <Icon name="leases" />}
    </span>
  )
}

interface ValueCellProps {
  readonly value: LoadedValue | undefined
  readonly isRevealed: boolean
  readonly onReveal: (value: LoadedValue | undefined) => void
}

function ValueCell({ value, isRevealed, onReveal }: ValueCellProps) {
  const secrets = {
    before: undefined,
    after: undefined,
    exist: value?.preview?.masked !== undefined,
    isMasked: !isRevealed,
    toggle: () => onReveal(isRevealed ? undefined : value),
  }
  return (
    <span role="cell">
      <ValueLine value={value} isRevealed={isRevealed} />
      <RevealButton secrets={secrets} />
    </span>
  )
}

function ChangeCell({ value }: { readonly value: LoadedValue | undefined }) {
  const { address: _, reason, ...info } = value?.info ?? {}
  return (
    <span role="cell" class="last-change" title={reason && escapeControls(reason)}>
      {value?.preview !== undefined && <Authorship info={info} />}
    </span>
  )
}

// biome-ignore-end lint/a11y/useFocusableInteractive: see above
// biome-ignore-end lint/a11y/useSemanticElements: see above
