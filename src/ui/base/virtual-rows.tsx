import type { ComponentChildren } from 'preact'
import { useEffect, useRef, useState } from 'preact/hooks'

export interface VirtualRowsProps {
  readonly role: 'tree' | 'listbox' | 'rowgroup'
  /** Row `n` must have the ID `${idPrefix}-${n}`. */
  readonly idPrefix: string
  readonly label: string
  readonly count: number
  /** In pixels. The default fits one line. */
  readonly rowHeight?: number | undefined
  /** The keyboard-active row. Omit it if the rows have controls of their own. */
  readonly active?: number
  readonly render: (index: number) => ComponentChildren
  /** Reports the visible rows. */
  readonly onSeen?: (first: number, last: number) => void
  /** Called on keyboard focus with the top visible row. */
  readonly onFocus?: (top: number) => void
  readonly moves?: Moves
}

/** Keyboard handlers by key name. */
export type Moves = Readonly<Record<string, () => void>>

const rowsPerPage = 15

export function listMoves(
  active: number,
  count: number,
  setActive: (index: number) => void,
): Moves {
  const moveTo = (index: number) => () => setActive(Math.min(Math.max(index, 0), count - 1))
  return {
    ArrowDown: moveTo(active + 1),
    ArrowUp: moveTo(active - 1),
    Home: moveTo(0),
    End: moveTo(count - 1),
    PageDown: moveTo(active + rowsPerPage),
    PageUp: moveTo(active - rowsPerPage),
  }
}

/** Touch targets need taller rows. */
const lineHeight = matchMedia('(pointer: coarse)').matches ? 44 : 32
/** Overscan, so fast scrolling shows no gaps. */
const spareRows = 12
/** Browsers limit element height (px). Above this, scrolling is scaled. */
const maxHeight = 15_000_000

/** A virtualized tree, list or table body that renders only visible rows. */
export function VirtualRows(props: VirtualRowsProps) {
  const { role, idPrefix, label, count, render, onSeen, onFocus } = props
  const { rowHeight = lineHeight, active = -1, moves = {} } = props
  const onKeyDown = (event: KeyboardEvent) => {
    const move = moves[event.key]
    if (move === undefined || event.ctrlKey || event.metaKey || event.altKey) return
    event.preventDefault()
    move()
  }
  const box = useRef<HTMLDivElement>(null)
  const [window, setWindow] = useState({ top: 0, height: 600 })
  const height = count * rowHeight
  const drawnHeight = Math.min(height, maxHeight)
  /** Row pixels per scrolled pixel. */
  const pace = height > drawnHeight ? (height - window.height) / (drawnHeight - window.height) : 1
  const top = window.top * pace
  const first = Math.max(0, Math.floor(top / rowHeight) - spareRows)
  const last = Math.min(count, Math.ceil((top + window.height) / rowHeight) + spareRows)
  useEffect(() => {
    const { current } = box
    if (current === null) return undefined
    const measure = () => setWindow({ top: current.scrollTop, height: current.clientHeight })
    const observer = new ResizeObserver(measure)
    observer.observe(current)
    current.addEventListener('scroll', measure, { passive: true })
    return () => {
      observer.disconnect()
      current.removeEventListener('scroll', measure)
    }
  }, [])
  useEffect(() => onSeen?.(first, last - 1), [first, last, count])
  useEffect(() => {
    const { current } = box
    if (current === null || active < 0) return
    const start = active * rowHeight
    const end = start + rowHeight - current.clientHeight
    if (start < current.scrollTop * pace) current.scrollTop = Math.floor(start / pace)
    else if (end > current.scrollTop * pace) current.scrollTop = Math.ceil(end / pace)
  }, [active])
  const indexes = Array.from({ length: Math.max(0, last - first) }, (_, offset) => first + offset)
  return (
    // biome-ignore lint/a11y/noStaticElementInteractions lint/a11y/useAriaPropsSupportedByRole: the roles that take keys are interactive
    <div
      ref={box}
      class="rows"
      role={role}
      aria-label={label}
      aria-activedescendant={active >= first && active < last ? `${idPrefix}-${active}` : undefined}
      tabIndex={0}
      onFocus={({ currentTarget }) => {
        if (currentTarget.matches(':focus-visible')) onFocus?.(Math.ceil(top / rowHeight))
      }}
      onKeyDown={onKeyDown}
    >
      <div role="none" style={{ height: `${drawnHeight}px` }}>
        <div
          role="none"
          style={{ transform: `translateY(${window.top + first * rowHeight - top}px)` }}
        >
          {indexes.map((index) => (
            <div key={index} role="none" class="row-place" style={{ height: `${rowHeight}px` }}>
              {render(index)}
            </div>
          ))}
        </div>
      </div>
    </div>
  )
}
