import type { ComponentChildren } from 'preact'
import { useId, useMemo, useRef, useState } from 'preact/hooks'
import { formatCount } from '../base/format.js'
import { useLoaded } from '../base/hooks.js'
import { VirtualRows } from '../base/virtual-rows.js'

/** The most items that are read from the server for one list. */
export const maxListedItems = 20_000

export interface MoreProps<Item> {
  /** Names the whole list. */
  readonly label: string
  /** The items that are shown anyway. A new array reloads the whole list. */
  readonly first: readonly unknown[]
  readonly count: number
  readonly loadAll: () => Promise<readonly Item[]>
  /** Returns one line. */
  readonly render: (item: Item, index: number) => ComponentChildren
  /** The first items, which the whole list replaces. */
  readonly children?: ComponentChildren
}

/** Ends a shortened list with "and N more", which expands it. */
export function More<Item>(props: MoreProps<Item>) {
  const { first, count, children } = props
  const [isChosen, setIsChosen] = useState(false)
  const others = count - first.length
  const isExpanded = isChosen && others > 0
  return (
    <>
      {isExpanded ? <WholeList {...props} /> : children}
      {others > 0 && (
        <button
          type="button"
          class="link expander"
          aria-expanded={isExpanded}
          onClick={() => setIsChosen(!isExpanded)}
        >
          {isExpanded ? 'Show fewer' : `and ${formatCount(others)} more`}
        </button>
      )}
    </>
  )
}

function WholeList<Item>({ label, first, count, loadAll, render }: MoreProps<Item>) {
  const id = useId()
  const versions = useRef(0)
  const version = useMemo(() => String(versions.current++), [first])
  const { value: items, error } = useLoaded(loadAll, [], version)
  return (
    <div class="whole-list">
      {error !== undefined && <p class="failure">{`Cannot list all: ${error.message}.`}</p>}
      {items === undefined && error === undefined && <p class="quiet">Loading…</p>}
      {/* biome-ignore-start lint/a11y/useSemanticElements lint/a11y/useFocusableInteractive: the rows are virtualized */}
      <div role="table" aria-label={label} aria-rowcount={items?.length}>
        <VirtualRows
          role="rowgroup"
          idPrefix={id}
          label={label}
          count={items?.length ?? 0}
          render={(index) => {
            const item = items?.[index]
            return (
              <div id={`${id}-${index}`} role="row" aria-rowindex={index + 1}>
                <div role="cell" class="clipped">
                  {item !== undefined && render(item, index)}
                </div>
              </div>
            )
          }}
        />
      </div>
      {/* biome-ignore-end lint/a11y/useSemanticElements lint/a11y/useFocusableInteractive: see above */}
      {items?.length === maxListedItems && count > maxListedItems && (
        <p class="quiet">{`Showing the first ${formatCount(maxListedItems)} of ${formatCount(count)}`}</p>
      )}
    </div>
  )
}
