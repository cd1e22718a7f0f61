import { useEffect, useState } from 'preact/hooks'
import { type Bytes, shown } from '../base/bytes.js'
import { formatCount } from '../base/format.js'
import { Icon } from '../base/icon.js'
import { linkToKey } from '../base/route.js'
import { listMoves, type Moves, VirtualRows } from '../base/virtual-rows.js'
import type { Row, Rows } from './key-tree.js'

export interface KeyRowsProps {
  readonly rows: Rows
  readonly selected: Bytes | undefined
  /** The row to scroll to, or -1. */
  readonly revealed?: number | undefined
  /** The number of sibling rows, if known. */
  readonly siblingsOf: (row: Row) => number | undefined
  /** Opens or closes a folder. */
  readonly onToggle: (row: Row) => void
  /** Reports the visible rows. */
  readonly onSeen: (first: number, last: number) => void
}

/** Key and folder rows with mouse and keyboard navigation. */
export function KeyRows(props: KeyRowsProps) {
  const { rows, selected, revealed = -1, siblingsOf, onToggle, onSeen } = props
  const [active, setActive] = useActiveRow(rows)
  useEffect(() => {
    if (revealed >= 0) setActive(revealed)
  }, [revealed])
  const choose = (row: Row) => {
    if (row.entry.count > 0) onToggle(row)
    else location.hash = linkToKey(row.entry.name)
  }
  return (
    <VirtualRows
      role="tree"
      idPrefix="row"
      label="Keys"
      count={rows.length}
      active={active}
      onFocus={(top) => active < 0 && setActive(top)}
      moves={treeMoves({ rows, active, setActive, choose, onToggle })}
      onSeen={onSeen}
      render={(index) => {
        const row = rows[index]
        if (row === undefined) return null
        const isSelected = row.entry.name === selected && row.entry.count === 0
        return (
          <KeyRow
            id={`row-${index}`}
            row={row}
            siblings={siblingsOf(row)}
            isActive={index === active}
            isSelected={isSelected}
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
  readonly siblings: number | undefined
  readonly isActive: boolean
  readonly isSelected: boolean
  onClick(): void
}

function KeyRow({ id, row, siblings, isActive, isSelected, onClick }: KeyRowProps) {
  const { entry, parent, depth, position, isOpen } = row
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
      onClick={onClick}
    >
      <Icon name={isFolder ? 'right' : 'key'} />
      <span class="name">{shown(depth === 0 ? entry.name : entry.name.slice(parent.length))}</span>
      {isFolder && <span class="count">{formatCount(entry.count)}</span>}
      {entry.hasLease && <Icon name="leases" />}
    </div>
  )
}
