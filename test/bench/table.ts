import { type BenchRow, type Measurement, median, type Outcome } from './measurement.js'
import { muchStolenPart } from './stolen-time.js'

/** The outcomes of one server: one per round for each row. */
export interface Column {
  readonly name: string
  readonly outcomes: ReadonlyMap<string, readonly Outcome[]>
}

interface Cell {
  readonly figures: readonly number[]
  readonly p50Ms: number
  readonly p99Ms: number
  readonly cpuMs: number
  readonly unsteady: boolean
  readonly stolenPart: number
}

/**
 * Renders a Markdown table. Each cell shows the median result, its range across rounds, the median
 * p50 and p99 latency in ms, the median CPU time per operation, and CPU steal if significant. Ratio
 * columns compare each subject's result, p99 and CPU time with those of the last subject. Notes
 * below the table explain missing results, and list per-second results.
 */
export function renderTable(rows: readonly BenchRow[], columns: readonly Column[]): string {
  const last = columns.at(-1)
  if (last === undefined) return ''
  const compared = columns.slice(0, -1)
  const lines = [
    [
      'row',
      ...columns.map(({ name }) => name),
      ...compared.map(({ name }) => `${name} / ${last.name}`),
    ],
    ['---', ...columns.map(() => '---:'), ...compared.map(() => '---:')],
  ]
  for (const row of rows) {
    const cells = columns.map((column) => cellOf(column, row))
    const etcd = cells.at(-1)
    const ratios = compared.map((_column, index) => ratioText(cells[index], etcd))
    lines.push([`${row.name} (${row.unit})`, ...cells.map(cellText), ...ratios])
  }
  return markdown(lines, notesOf(rows, columns))
}

/** Renders only the median results, and the ratios of the first subject's to each of the others. */
export function renderBriefTable(rows: readonly BenchRow[], columns: readonly Column[]): string {
  const names = columns.map(({ name }) => name)
  const headings = [...names, ...names.slice(1).map((name) => `Ratio to ${name}`)]
  const lines = [
    ['Measurement', ...headings],
    ['---', ...headings.map(() => '---:')],
  ]
  for (const row of rows) {
    const figures = columns.map((column) => median(cellOf(column, row).figures))
    const ratios = figures.slice(1).map((figure) => (figures[0] as number) / figure)
    const cells = [...figures, ...ratios].map((each) =>
      Number.isFinite(each) ? format(each) : '-',
    )
    lines.push([`${row.name} (${row.unit})`, ...cells])
  }
  return markdown(lines, notesOf(rows, columns))
}

export function markdown(lines: readonly (readonly string[])[], notes: readonly string[]): string {
  return [...lines.map((cells) => `| ${cells.join(' | ')} |`), '', ...notes, ''].join('\n')
}

/** Formats one outcome as a progress line. */
export function outcomeText(outcome: Outcome, unit: string): string {
  if ('omitted' in outcome) return outcome.omitted
  const { figure, latency } = outcome
  const percentiles =
    latency === undefined ? '' : `; ${format(latency.p50Ms)} / ${format(latency.p99Ms)} ms`
  return `${format(figure)} ${unit}${percentiles}${remarks(outcome)}`
}

function cellOf(column: Column, row: BenchRow): Cell {
  const measured = (column.outcomes.get(row.name) ?? []).filter(
    (outcome): outcome is Measurement => 'figure' in outcome,
  )
  const latencies = measured.flatMap(({ latency }) => latency ?? [])
  return {
    figures: measured.map(({ figure }) => figure),
    p50Ms: median(latencies.map(({ p50Ms }) => p50Ms)),
    p99Ms: median(latencies.map(({ p99Ms }) => p99Ms)),
    cpuMs: median(measured.flatMap(({ cpuMs }) => cpuMs ?? [])),
    unsteady: measured.some(({ unsteady }) => unsteady),
    stolenPart: median(measured.map(({ stolenPart = Number.NaN }) => stolenPart)),
  }
}

function cellText({ figures, p50Ms, p99Ms, ...rest }: Cell): string {
  if (figures.length === 0) return '-'
  const ends = [Math.min(...figures), Math.max(...figures)].map(format)
  const spread = figures.length === 1 ? '' : ` (${ends.join(' to ')})`
  const latency = Number.isNaN(p50Ms) ? '' : `; ${format(p50Ms)} / ${format(p99Ms)} ms`
  return `${format(median(figures))}${spread}${latency}${remarks(rest)}`
}

function remarks({ cpuMs = Number.NaN, unsteady, stolenPart = 0 }: Partial<Measurement>): string {
  const cpu = cpuMs < 100 ? `${format(cpuMs * 1000)} µs` : `${format(cpuMs)} ms`
  return [
    Number.isFinite(cpuMs) ? `; CPU ${cpu}` : '',
    unsteady ? '; warm-up limit reached' : '',
    stolenPart >= muchStolenPart ? `; ${Math.round(stolenPart * 100)} % stolen` : '',
  ].join('')
}

function ratioText(ours: Cell | undefined, etcd: Cell | undefined): string {
  if (ours === undefined || etcd === undefined) return '-'
  const figure = median(ours.figures) / median(etcd.figures)
  const p99 = ours.p99Ms / etcd.p99Ms
  if (!Number.isFinite(figure)) return '-'
  const cpu = ours.cpuMs / etcd.cpuMs
  return [
    figure.toFixed(2),
    Number.isNaN(p99) ? '' : `; ${p99.toFixed(2)}`,
    Number.isFinite(cpu) ? `; CPU ${cpu.toFixed(2)}` : '',
  ].join('')
}

function notesOf(rows: readonly BenchRow[], columns: readonly Column[]): string[] {
  return columns.flatMap(({ name, outcomes }) =>
    rows.flatMap((row) => {
      const notes = (outcomes.get(row.name) ?? []).flatMap(noteOf)
      return [...new Set(notes)].map((note) => `- ${name}, ${row.name}: ${note}`)
    }),
  )
}

function noteOf(outcome: Outcome, round: number): string[] {
  if ('omitted' in outcome) return [outcome.omitted]
  if (outcome.perSecond === undefined) return []
  return [`each second of round ${round + 1}: ${outcome.perSecond.map(Math.round).join(' ')}`]
}

/** Formats with at least three digits. */
export function format(figure: number): string {
  const digits = figure >= 100 ? 0 : figure >= 10 ? 1 : 2
  return figure.toLocaleString('en-US', {
    minimumFractionDigits: digits,
    maximumFractionDigits: digits,
  })
}
