import type { ComponentChildren } from 'preact'
import { useEffect, useLayoutEffect, useState } from 'preact/hooks'
import { useRepeated } from '../base/hooks.js'
import { CallError } from '../base/server.js'

/** A measure that rows can be ranked by. */
export interface Column<Order, Row> {
  readonly order: Order
  readonly title: string
  readonly measure: (row: Row) => number
  readonly format: (value: number, row: Row) => string
}

export interface RankingProps<Order, Row, Result> {
  readonly title: string
  /** The first is the initial order. */
  readonly columns: readonly [Column<Order, Row>, ...Column<Order, Row>[]]
  /** What `read` selects. A change discards the result. */
  readonly selection: string
  readonly intervalMs: number
  readonly read: (order: Order, signal: AbortSignal) => Promise<Result>
  /** Shown if the user lacks permission. */
  readonly forbidden: ComponentChildren
  readonly children: (result: Result, ranked: Column<Order, Row>) => ComponentChildren
}

/** A card that polls a ranking in the order that the user chooses. */
export function Ranking<Order, Row, Result>(props: RankingProps<Order, Row, Result>) {
  const { title, columns, selection } = props
  const [ranked, setRanked] = useState(columns[0])
  return (
    <section class="card ranking" aria-label={title}>
      <header>
        <h2>{title}</h2>
        <fieldset class="choice" aria-label={`Sort ${title.toLowerCase()} by`}>
          {columns.map((column) => (
            <button
              key={column.title}
              type="button"
              aria-pressed={column === ranked}
              onClick={() => setRanked(column)}
            >
              {column.title}
            </button>
          ))}
        </fieldset>
      </header>
      <Polled key={`${ranked.title} ${selection}`} {...props} ranked={ranked} />
    </section>
  )
}

function Polled<Order, Row, Result>({
  intervalMs,
  read,
  forbidden,
  children,
  ranked,
}: RankingProps<Order, Row, Result> & { readonly ranked: Column<Order, Row> }) {
  const [{ result, error }, setState] = useState<{ result?: Result | undefined; error?: Error }>({})
  const [requests] = useState(() => new AbortController())
  useEffect(() => () => requests.abort(), [requests])
  useRepeated(async () => {
    try {
      setState({ result: await read(ranked.order, requests.signal) })
    } catch (error) {
      setState((last) => ({ ...last, error: error as Error }))
    }
  }, intervalMs)
  // A row loses focus when it moves to another rank.
  const focused = document.activeElement as HTMLElement | null
  useLayoutEffect(() => {
    if (document.activeElement === document.body) focused?.focus({ preventScroll: true })
  })
  if (error instanceof CallError && error.isForbidden) return <>{forbidden}</>
  return (
    <>
      {error !== undefined && (
        <p class="failed" role="alert">{`Cannot refresh: ${error.message}`}</p>
      )}
      {result !== undefined && children(result, ranked)}
      {result === undefined && error === undefined && <p class="quiet">Loading…</p>}
    </>
  )
}

export interface BarTableProps<Order, Row> {
  readonly nameTitle: string
  readonly columns: readonly Column<Order, Row>[]
  readonly ranked: Column<Order, Row>
  /** A bar shows its row's share of this. */
  readonly total: Row
  readonly rows: readonly {
    readonly id: string
    readonly name: ComponentChildren
    readonly row: Row
  }[]
}

export function BarTable<Order, Row>({
  nameTitle,
  columns,
  ranked,
  total,
  rows,
}: BarTableProps<Order, Row>) {
  if (rows.length === 0) return null
  const classOf = (column: Column<Order, Row>) => (column === ranked ? 'ranked' : 'quiet')
  return (
    <table>
      <thead>
        <tr>
          <th>{nameTitle}</th>
          {columns.map((column) => (
            <th
              key={column.title}
              class={classOf(column)}
              aria-sort={column === ranked ? 'descending' : undefined}
            >
              {column.title}
            </th>
          ))}
        </tr>
      </thead>
      <tbody>
        {rows.map(({ id, name, row }) => (
          <tr key={id}>
            <td>
              {name}
              <meter
                aria-label="Share of the total"
                value={ranked.measure(row) / (ranked.measure(total) || 1)}
              />
            </td>
            {columns.map((column) => (
              <td key={column.title} class={classOf(column)}>
                {column.format(column.measure(row), row)}
              </td>
            ))}
          </tr>
        ))}
      </tbody>
    </table>
  )
}
