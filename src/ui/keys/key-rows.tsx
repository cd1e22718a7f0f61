import type { ComponentChildren } from 'preact'
import { useEffect, useState } from 'preact/hooks'
import type { Bytes } from '../base/bytes.js'
import { asFolderLink } from '../base/folder-link.js'
import { formatCount } from '../base/format.js'
import { Icon } from '../base/icon.js'
import { KeyName, nameWithin } from '../base/key-name.js'
import type { SearchTerm } from '../base/match.js'
import { linkToKey } from '../base/route.js'
import { listMoves, type Moves, VirtualRows } from '../base/virtual-rows.js'
import { isSelected, type Row, type Rows, type Selection } from './key-tree.js'

export interface KeyRowsProps {
  readonly rows: Rows
  readonly selected: Selection | undefined
  /** The row to scroll to, or -1. */
  readonly revealed?: number | undefined
  /** The number of sibling rows, if known. */
  readonly siblingsOf: (row: Row) => number | undefined
  /** Highlighted in the names. */
  readonly term?: SearchTerm
  /** Adds a second line to each row. */
  readonly renderValue?: (row: Row) => ComponentChildren
  /** Opens or closes a folder. */
  readonly onToggle: (row: Row) => void
  /** Reports the visible rows. */
  readonly onSeen: (first: number, last: number) => void
}

/** Key and folder rows with mouse and keyboard navigation. */
export function KeyRows(props: KeyRowsProps) {
  const { rows, selected, revealed = -1, siblingsOf, renderValue, onToggle, onSeen } = props
  const [active, setActive] = useActiveRow(rows)
  useEffect(() => {
    if (revealed >= 0) setActive(revealed)
  }, [revealed])
  const choose = (row: Row) => {
    const { entry, isOpen } = row
    const isFolder = entry.count > 0
    // An open folder closes only once it is selected.
    if (isFolder && (!isOpen || isSelected(entry, selected))) onToggle(row)
    location.hash = isFolder ? asFolderLink(linkToKey(entry.name)) : linkToKey(entry.name)
  }
  return (
    <VirtualRows
      role="tree"
      idPrefix="row"
      label="Keys"
      count={rows.length}
      rowHeight={renderValue && 52}
      active={active}
      onFocus={(top) => active < 0 && setActive(top)}
      moves={treeMoves({ rows, active, setActive, choose, onToggle })}
      onSeen={onSeen}
      render={(index) => {
        const row = rows[index]
        if (row === undefined) return null
        return (
          <KeyRow
            id={`row-${index}`}
            row={row}
            name={
              <KeyName
                name={nameOf(row)}
                neighbors={[rows[index - 1], rows[index + 1]].map((other) =>
                  other?.depth === row.depth ? nameOf(other) : undefined,
                )}
                term={props.term}
              />
            }
            siblings={siblingsOf(row)}
            isActive={index === active}
            isSelected={isSelected(row.entry, selected)}
            value={renderValue?.(row)}
            onToggle={() => onToggle(row)}
            onClick={() => {
              setActive(index)
              choose(row)
            }}
          />
        )
      }}
    />
  )
}

function nameOf({ entry, parent, depth }: Row): Bytes {
  return depth === 0 ? entry.name : nameWithin(parent, entry.name)
}

/** How far to search for the active row after rows shift. */
const maxShift = 1000

/** The active row, or -1. It follows its key as rows are added and removed. */
function useActiveRow(rows: Rows): [number, (index: number) => void] {
  const [{ index, name }, setActive] = useState<{ index: number; name?: Bytes | undefined }>({
    index: -1,
  })
  const isThere = (at: number) => rows[at]?.entry.name === name
  let active = Math.min(index, rows.length - 1)
  if (name !== undefined && !isThere(active)) {
    for (let shift = 1; shift <= maxShift; shift++) {
      const found = [index - shift, index + shift].find(isThere)
      if (found !== undefined) {
        active = found
        break
      }
    }
  }
  return [active, (at) => setActive({ index: at, name: rows[at]?.entry.name })]
}

interface TreeMovesOptions extends Pick<KeyRowsProps, 'rows' | 'onToggle'> {
  readonly active: number
  setActive(index: number): void
  choose(row: Row): void
}

function treeMoves(options: TreeMovesOptions): Moves {
  const { rows, active, setActive, choose, onToggle } = options
  const row = rows[active]
  return {
    ...listMoves(active, rows.length, setActive),
    Enter: () => row && choose(row),
    ' ': () => row && choose(row),
    ArrowRight: () => row && row.entry.count > 0 && !row.isOpen && onToggle(row),
    ArrowLeft: () => {
      if (row?.isOpen) onToggle(row)
      else if (row && row.depth > 0) {
        let parent = active - 1
        while (parent > 0 && rows[parent]?.entry.name !== row.parent) parent--
        setActive(parent)
      }
    },
  }
}

interface KeyRowProps {
  readonly id: string
  readonly row: Row
  readonly name: ComponentChildren
  readonly siblings: number | undefined
  readonly isActive: boolean
  readonly isSelected: boolean
  readonly value: ComponentChildren
  onClick(): void
  onToggle(): void
}

function KeyRow(props: KeyRowProps) {
  const { id, row, name, siblings, isActive, isSelected, value, onClick, onToggle } = props
  const { entry, depth, position, isOpen } = row
  const isFolder = entry.count > 0
  return (
    // biome-ignore lint/a11y/useKeyWithClickEvents: the tree around it has the focus, and takes the keys
    <div
      id={id}
      class={`row${isActive ? ' active' : ''}${isOpen ? ' open' : ''}`}
      role="treeitem"
      aria-level={depth + 1}
      aria-posinset={position}
      aria-setsize={siblings ?? -1}
      aria-selected={isSelected}
      aria-expanded={isFolder ? isOpen : undefined}
      tabIndex={-1}
      style={{ paddingInlineStart: `${8 + depth * 18}px` }}
      onClick={({ target }) => ((target as Element).closest('.toggle') ? onToggle() : onClick())}
    >
      {isFolder ? (
        <span class="toggle">
          <Icon name="right" />
        </span>
      ) : (
        <Icon name="key" />
      )}
      <span class="name">{name}</span>
      {isFolder && <span class="count">{formatCount(entry.count)}</span>}
      {entry.hasLease && <Icon name="leases" />}
      {value && <span class="found-value">{value}</span>}
    </div>
  )
}
