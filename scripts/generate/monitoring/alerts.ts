import { stringify } from 'yaml'
import {
  type ProblemId,
  type ProblemKind,
  problemKinds,
} from '../../../src/domain/problems/kinds.js'

export const alertsPath = 'deploy/alerts.yml'

const header = `# Prometheus alerting rules for metastore. Add this file to \`rule_files\`; see "Monitor" in the manual.
# A cluster is the targets with the same \`job\` and \`namespace\` labels.
# Generated from scripts/generate/monitoring/alerts.ts by \`npm run generate\`.
`

const cluster = '(job, namespace)'
const member = '(job, namespace, instance)'

const gauge = (id: ProblemId) => `metastore_problem{problem="${id}"}`
const reported = (id: ProblemId) => `${gauge(id)} == 1`
const unless = (id: ProblemId) => `unless on ${cluster} ${reported(id)}`

/** Selects the alert's cluster in a query of {@link instancesWith}. */
const own = 'job=%q,namespace=%q'

/** A template that appends the instances that `expr` returns to a summary. */
function instancesWith(expr: string): string {
  const query = `printf "${expr}" $labels.job $labels.namespace | query`
  return `{{ range $i, $s := ${query} | sortByLabel "instance" }}{{ if $i }},{{ else }}:{{ end }} {{ $s.Labels.instance }}{{ end }}`
}
const unscrapedInstances = instancesWith(`up{${own}} == 0`)

const archiveBehind = 'max by (job) (metastore_archive_lag_seconds) > 60'
// The second term catches a gap that a member leaves before its first scrape.
const archiveGap =
  'increase(metastore_archive_gaps_total[1h]) > 0 or (metastore_archive_gaps_total > 0 and time() - process_start_time_seconds < 3600)'

/** Silences a problem while another alert reports the same incident. */
const duplicates: Partial<Record<ProblemId, readonly string[]>> = {
  'no-leader': [unless('member-unreachable')],
  'partitions-under-replicated': [unless('member-unreachable')],
  'backup-failing': [`unless on (job) ${archiveBehind}`],
  'backup-behind': [`unless on (job) ${archiveBehind}`, unless('backup-failing')],
  'backup-gap': [`unless on (job) (${archiveGap})`],
}

/** Long enough for a rolling restart, during which one member after another is down. */
const rollingRestart = '15m'

function delayOf(id: ProblemId, { severity, isTransient }: ProblemKind): string {
  if (id === 'no-quorum') return '2m'
  if (id === 'mixed-releases') return '6h'
  // A failed attempt is retried, and MetastoreArchiveBehind must get the chance to take over.
  if (id === 'backup-failing') return '5m'
  if (severity === 'critical') return isTransient ? '10m' : '1m'
  return isTransient ? rollingRestart : '5m'
}

function conditionOf(id: ProblemId, { scope, isTransient }: ProblemKind): string {
  // A member that is cut off reports no quorum, and sees all others as down, while they work.
  if (id === 'no-quorum') return `min by ${cluster} (${gauge(id)}) == 1`
  const cutOff =
    scope === 'cluster' && isTransient ? ` unless on ${member} ${reported('no-quorum')}` : ''
  return [`max by ${cluster} (${reported(id)}${cutOff})`, ...(duplicates[id] ?? [])].join('\n')
}

function summaryOf(id: ProblemId, { scope, title }: ProblemKind): string {
  if (id === 'member-unreachable') return title + unscrapedInstances
  if (scope === 'cluster') return title
  return title + instancesWith(`metastore_problem{problem='${id}',${own}} == 1`)
}

export function alertName(id: ProblemId): string {
  return `Metastore${id.replace(/(?:^|-)(\w)/g, (_, letter: string) => letter.toUpperCase())}`
}

function problemRule(id: ProblemId, kind: ProblemKind) {
  return {
    alert: alertName(id),
    expr: conditionOf(id, kind),
    for: delayOf(id, kind),
    labels: { severity: kind.severity, problem: id },
    annotations: { summary: summaryOf(id, kind), description: kind.remedy },
  }
}

/** `up` does not say what a target is, so members are recognized by a metric of theirs or by the job name. */
const members = '(last_over_time(metastore_leases[1d]) or up{job=~".*metastore.*"})'

const scrapeRules = [
  {
    alert: 'MetastoreDown',
    expr: `count by ${cluster} ${members}\nunless on ${cluster} up == 1`,
    for: '2m',
    labels: { severity: 'critical' },
    annotations: {
      summary: 'No member can be scraped',
      description:
        'Run `metastore status --check`. Start the members if they are down. Otherwise, check `--listen-metrics-urls`, the network and the targets in Prometheus.',
    },
  },
  {
    alert: 'MetastoreScrapeFailing',
    expr: [
      `count by ${cluster} (up == 0 and on ${member} ${members})`,
      `and on ${cluster} up == 1`,
      unless('member-unreachable'),
    ].join('\n'),
    for: rollingRestart,
    labels: { severity: 'warning' },
    annotations: {
      summary: `A member cannot be scraped${unscrapedInstances}`,
      description:
        'Its own problems raise no alert. Check that it runs, its `--listen-metrics-urls` and the network. If it has left the cluster, remove the target.',
    },
  },
  {
    // Each start interrupts the other alerts before their delay has passed.
    alert: 'MetastoreCrashLooping',
    expr: `count by ${cluster} (changes(process_start_time_seconds[1h]) > 5 and on ${member} last_over_time(metastore_leases[1h]))`,
    labels: { severity: 'warning' },
    annotations: {
      summary: `A member keeps restarting${instancesWith(`changes(process_start_time_seconds{${own}}[1h]) > 5`)}`,
      description:
        "Check the end of the member's log, and whether it was killed for lack of memory or by a liveness probe.",
    },
  },
]

/** Users route and silence these by name and labels. */
const archiveRules = [
  {
    alert: 'MetastoreArchiveBehind',
    expr: archiveBehind,
    for: '2m',
    labels: { severity: 'critical' },
    annotations: {
      summary: 'Continuous backup is {{ $value | humanizeDuration }} behind',
      description: `Losing the cluster now would lose these changes. ${problemKinds['backup-behind'].remedy}`,
    },
  },
  {
    alert: 'MetastoreArchiveGap',
    expr: archiveGap,
    labels: { severity: 'warning' },
    annotations: {
      summary: 'Continuous backup has a new gap',
      description:
        'Some revisions cannot be restored. `metastore snapshot list BACKUP_URL` shows which.',
    },
  },
  {
    // Each successful retry interrupts MetastoreBackupFailing before its delay has passed.
    alert: 'MetastoreArchiveUnreliable',
    expr: [
      `sum by ${cluster} (increase(metastore_archive_failures_total[10m])) > 0`,
      `unless on ${cluster} min_over_time(${gauge('backup-failing')}[5m]) == 1`,
    ].join('\n'),
    for: '30m',
    labels: { severity: 'warning' },
    annotations: {
      summary: 'Continuous backup keeps failing intermittently',
      description: problemKinds['backup-failing'].remedy,
    },
  },
]

/** The alerts that do not stand for a problem. */
export const otherRules = [...scrapeRules, ...archiveRules]

/** Returns the rule file. Every alert but MetastoreArchiveGap fires once per cluster, not per member. */
export function alertsFile(): string {
  const problemRules = Object.entries(problemKinds).map(([id, kind]) =>
    problemRule(id as ProblemId, kind),
  )
  const groups = [
    { name: 'metastore-scrape', rules: scrapeRules },
    { name: 'metastore-problems', rules: problemRules },
    { name: 'metastore-backup', rules: archiveRules },
  ]
  return header + stringify({ groups }, { lineWidth: 0 })
}
