import { type ProblemKind, problemKinds } from '../../../src/domain/problems/kinds.js'
import { cluster, type Graph, rows } from './dashboard-rows.js'

export const dashboardPath = 'deploy/grafana-dashboard.json'

const datasource = { type: 'prometheus', uid: '$datasource' }
const gridWidth = 24
const graphsPerLine = 3

interface Panel {
  readonly type: string
  readonly title: string
  readonly gridPos: { readonly w: number; readonly h: number }
  readonly [option: string]: unknown
}

function row(title: string): Panel {
  return { type: 'row', title, gridPos: { w: gridWidth, h: 1 }, collapsed: false, panels: [] }
}

function timeSeries({ title, description, unit, queries }: Graph): Panel {
  return {
    type: 'timeseries',
    title,
    description,
    gridPos: { w: gridWidth / graphsPerLine, h: 8 },
    datasource,
    targets: Object.entries(queries).map(([legendFormat, expr], index) => ({
      refId: String.fromCharCode(65 + index),
      expr,
      legendFormat,
    })),
    fieldConfig: { defaults: { unit, min: 0 }, overrides: [] },
    options: {
      legend: { showLegend: true, displayMode: 'list', placement: 'bottom' },
      tooltip: { mode: 'multi', sort: 'desc' },
    },
  }
}

/** Shows a number that should be 0, in `color` if it is not. Without data it must not look healthy. */
function count(title: string, color: string, expr: string): Panel {
  const steps = [
    { color: 'text', value: null },
    { color: 'green', value: 0 },
    { color, value: 1 },
  ]
  return {
    type: 'stat',
    title,
    gridPos: { w: 6, h: 4 },
    datasource,
    targets: [{ refId: 'A', expr, instant: true }],
    fieldConfig: { defaults: { thresholds: { mode: 'absolute', steps } }, overrides: [] },
    options: { colorMode: 'value', graphMode: 'none', reduceOptions: { calcs: ['lastNotNull'] } },
  }
}

const problemCount = (severity: string) =>
  `sum(max by (problem) (metastore_problem{${cluster}, severity="${severity}"}))`

const kinds: [string, ProblemKind][] = Object.entries(problemKinds)

/** A member that is cut off reports no quorum while the others work, so it is named too. */
const ownIds = kinds
  .filter(([id, { scope }]) => scope === 'member' || id === 'no-quorum')
  .map(([id]) => id)
  .join('|')

const presentProblems =
  `max by (problem, severity, instance) (metastore_problem{${cluster}, problem=~"${ownIds}"} == 1)` +
  ` or max by (problem, severity) (metastore_problem{${cluster}, problem!~"${ownIds}"} == 1)`

function column(name: string, properties: Record<string, unknown>) {
  return {
    matcher: { id: 'byName', options: name },
    properties: Object.entries(properties).map(([id, value]) => ({ id, value })),
  }
}

/** Value mappings that replace a problem's ID with a text. */
function textsOf(field: 'title' | 'remedy') {
  const options = Object.fromEntries(kinds.map(([id, kind]) => [id, { text: kind[field] }]))
  return [{ type: 'value', options }]
}

const problemTable: Panel = {
  type: 'table',
  title: 'Current problems',
  description: '`metastore status --check` has the details.',
  gridPos: { w: gridWidth, h: 7 },
  datasource,
  targets: [
    {
      refId: 'A',
      expr: `label_replace(${presentProblems}, "remedy", "$1", "problem", "(.*)")`,
      instant: true,
      format: 'table',
    },
  ],
  transformations: [
    {
      id: 'organize',
      options: {
        excludeByName: { Time: true, Value: true },
        indexByName: { severity: 0, problem: 1, instance: 2, remedy: 3 },
        renameByName: {},
      },
    },
  ],
  fieldConfig: {
    defaults: { noValue: 'None reported' },
    overrides: [
      column('severity', {
        'custom.width': 100,
        'custom.cellOptions': { type: 'color-text' },
        mappings: [
          { type: 'value', options: { critical: { color: 'red' }, warning: { color: 'orange' } } },
        ],
      }),
      column('problem', { 'custom.width': 400, mappings: textsOf('title') }),
      column('instance', { 'custom.width': 180, noValue: 'cluster' }),
      column('remedy', {
        'custom.cellOptions': { type: 'auto', wrapText: true },
        mappings: textsOf('remedy'),
      }),
    ],
  },
  options: { showHeader: true, sortBy: [{ displayName: 'severity' }] },
}

const problemHistory: Panel = {
  ...timeSeries({
    title: 'Problems over time',
    description: 'The number of members that reported each problem.',
    unit: 'short',
    queries: { '{{problem}}': `count by (problem) (metastore_problem{${cluster}} == 1)` },
  }),
  gridPos: { w: gridWidth, h: 5 },
}

/** Numbers the panels and places them from left to right, in lines of equal height. */
function arrange(panels: readonly Panel[]) {
  let x = 0
  let y = 0
  let lineHeight = 0
  return panels.map((panel, index) => {
    const { w, h } = panel.gridPos
    if (x + w > gridWidth) [x, y] = [0, y + lineHeight]
    const gridPos = { x, y, w, h }
    x += w
    lineHeight = h
    return { id: index + 1, ...panel, gridPos }
  })
}

function labelVariable(name: string, selector: string) {
  const query = `label_values(${selector}, ${name})`
  const onTimeRangeChange = 2
  return { type: 'query', name, datasource, query, refresh: onTimeRangeChange, sort: 1 }
}

const variables = [
  { type: 'datasource', name: 'datasource', label: 'Data source', query: 'prometheus' },
  labelVariable('job', 'metastore_leases'),
  // Outside Kubernetes there is no such label, and only "All" remains.
  {
    ...labelVariable('namespace', 'metastore_leases{job="$job"}'),
    includeAll: true,
    allValue: '.*',
  },
]

/** Returns the JSON model of the Grafana dashboard. */
export function dashboardFile(): string {
  const panels = arrange([
    row('Problems'),
    count('Critical problems', 'red', problemCount('critical')),
    count('Warnings', 'orange', problemCount('warning')),
    count('Members not scraped', 'red', `sum(1 - up{${cluster}})`),
    count('Members without a leader', 'red', `sum(1 - etcd_server_has_leader{${cluster}})`),
    problemTable,
    problemHistory,
    ...Object.entries(rows).flatMap(([title, graphs]) => [row(title), ...graphs.map(timeSeries)]),
  ])
  const dashboard = {
    uid: 'metastore',
    title: 'metastore',
    tags: ['metastore'],
    schemaVersion: 39,
    graphTooltip: 1,
    refresh: '30s',
    time: { from: 'now-3h', to: 'now' },
    annotations: { list: [] },
    templating: { list: variables },
    panels,
  }
  return `${JSON.stringify(dashboard, undefined, 2)}\n`
}
