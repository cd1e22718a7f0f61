import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import {
  type ProblemId,
  type ProblemKind,
  problemKinds,
} from '../../../src/domain/problems/kinds.js'
import { alertRules, alertsFilePath } from '../../support/alert-rules.js'
import { StartedProcess } from '../../support/started-process.js'
import { temporaryFolder } from '../../support/temporary-folder.js'

/** What a scrape returns: metrics by name and problems by ID, or a failure, or no target at all. */
type Scrape = Readonly<Record<string, number>> | 'down' | 'gone'

interface Scenario {
  /** The target labels of the three members. Default: `job="kv"`. */
  readonly labels?: string
  readonly scrape: (member: string, minute: number) => Scrape
  readonly minutes: number
  /** Every alert that fires at any time, once for each of its label sets. */
  readonly fires: readonly string[]
  /** The summary of the first of them, in the last minute. */
  readonly summary?: string
}

const members = ['a', 'b', 'c']
const kinds = Object.entries(problemKinds) as [ProblemId, ProblemKind][]
const ruleNamed = (name: string) => alertRules.find(({ alert }) => alert === name)

function inputSeries({ labels = 'job="kv"', scrape, minutes }: Scenario) {
  const scrapesOf = (member: string) =>
    Array.from({ length: minutes + 1 }, (_, minute) => scrape(member, minute))
  const reported = members.flatMap(scrapesOf).filter((found) => typeof found !== 'string')
  const names = new Set(['up', 'metastore_leases', 'no-quorum', ...reported.flatMap(Object.keys)])
  const sample = (name: string, found: Scrape) => {
    if (name === 'up' && found !== 'gone') return Number(found !== 'down')
    return typeof found === 'string' ? 'stale' : (found[name] ?? 0)
  }
  return members.flatMap((member) =>
    [...names].map((name) => {
      const target = `${labels},instance="${member}"`
      const severity = problemKinds[name as ProblemId]?.severity
      return {
        series: severity
          ? `metastore_problem{${target},problem="${name}",severity="${severity}"}`
          : `${name}{${target}}`,
        values: scrapesOf(member)
          .map((found) => sample(name, found))
          .join(' '),
      }
    }),
  )
}

/** Fails unless `promtool test rules` passes. Samples and evaluations are one minute apart. */
async function expectAlerts(...scenarios: Scenario[]): Promise<void> {
  const tests = scenarios.map((scenario) => {
    const { minutes, fires, summary } = scenario
    const eval_time = `${minutes}m`
    const expr = `count by (alertname) (last_over_time(ALERTS{alertstate="firing"}[${minutes + 1}m]))`
    const exp_samples = fires.map((name) => ({ labels: `{alertname="${name}"}`, value: 1 }))
    const rule = ruleNamed(fires[0] ?? '')
    const exp_labels = { job: 'kv', ...rule?.labels }
    const exp_alerts = [{ exp_labels, exp_annotations: { ...rule?.annotations, summary } }]
    return {
      interval: '1m',
      input_series: inputSeries(scenario),
      promql_expr_test: [{ expr, eval_time, exp_samples }],
      alert_rule_test: summary ? [{ eval_time, alertname: rule?.alert, exp_alerts }] : [],
    }
  })
  await using folder = await temporaryFolder('alerts')
  const file = join(folder.path, 'tests.json')
  await writeFile(file, JSON.stringify({ rule_files: [alertsFilePath], tests }))
  const run = await StartedProcess.run({ command: 'promtool', args: ['test', 'rules', file] })
  expect(run.code, run.output).toBe(0)
}

test('promtool accepts the sample configuration and the rules that it names', async () => {
  const args = ['check', 'config', join(alertsFilePath, '../prometheus.yml')]
  const { code, output } = await StartedProcess.run({ command: 'promtool', args })
  expect(output).toContain(`SUCCESS: ${alertRules.length} rules found`)
  expect(code).toBe(0)
})

test.each(kinds)(
  'a lasting %s raises its alert once for the cluster, and names the members concerned',
  (id, { scope, title }) =>
    expectAlerts({
      scrape: (member) => ({ [id]: Number(scope === 'cluster' || member !== 'b') }),
      minutes: id === 'mixed-releases' ? 360 : 15,
      fires: [alertRules.find(({ labels }) => labels.problem === id)?.alert ?? `one for ${id}`],
      summary: scope === 'member' ? `${title}: a, c` : title,
    }),
)

test('problems that are present in one scrape raise nothing', () =>
  expectAlerts({
    scrape: (_, minute) => Object.fromEntries(kinds.map(([id]) => [id, Number(minute === 1)])),
    minutes: 20,
    fires: [],
  }))

const oneDown = {
  'member-unreachable': 1,
  'no-fault-tolerance': 1,
  'partitions-under-replicated': 1,
}
const alone = { ...oneDown, 'no-quorum': 1, 'no-leader': 1, 'partitions-offline': 1 }

test('a rolling upgrade that takes three minutes per member raises nothing', () => {
  const transient = kinds.filter(([id, { isTransient }]) => isTransient && id !== 'no-quorum')
  const during = Object.fromEntries(transient.map(([id]) => [id, 1]))
  return expectAlerts({
    scrape: (member, minute): Scrape => {
      const start = 1 + 3 * members.indexOf(member)
      if (minute >= start && minute < start + 3) return 'down'
      const isUpgrading = minute >= 1 && minute < 10
      const process_start_time_seconds = minute < start ? 0 : 60 * start
      return {
        ...(isUpgrading && during),
        'no-quorum': Number(minute === 1),
        process_start_time_seconds,
      }
    },
    minutes: 30,
    fires: [],
  })
})

test('a member that is down or cut off raises only warnings', () => {
  const fires = ['MetastoreMemberUnreachable', 'MetastoreNoFaultTolerance']
  const { title } = problemKinds['member-unreachable']
  return expectAlerts(
    { scrape: (m) => (m === 'c' ? 'down' : oneDown), minutes: 20, fires, summary: `${title}: c` },
    { scrape: (m) => (m === 'c' ? alone : oneDown), minutes: 20, fires },
  )
})

test('the loss of the quorum raises one alert', () =>
  expectAlerts({
    scrape: (member, minute) => (member === 'a' ? alone : minute > 0 ? 'down' : alone),
    minutes: 20,
    fires: ['MetastoreNoQuorum'],
  }))

test('members that cannot be scraped raise one alert', () =>
  expectAlerts(
    { scrape: (_, minute) => (minute > 0 ? 'down' : {}), minutes: 20, fires: ['MetastoreDown'] },
    { scrape: (_, minute) => (minute > 0 ? 'gone' : {}), minutes: 20, fires: ['MetastoreDown'] },
    { labels: 'job="metastore"', scrape: () => 'down', minutes: 3, fires: ['MetastoreDown'] },
    { labels: 'job="web"', scrape: () => 'down', minutes: 20, fires: [] },
    { scrape: (_, minute) => (minute === 1 ? 'down' : {}), minutes: 20, fires: [] },
    {
      scrape: (member, minute) => (member !== 'a' && minute > 0 ? 'down' : {}),
      minutes: 20,
      fires: ['MetastoreScrapeFailing'],
      summary: 'A member cannot be scraped: b, c',
    },
  ))

test('a member that keeps restarting raises an alert', () =>
  expectAlerts({
    scrape: (member, minute): Scrape => {
      if (member !== 'b') return { process_start_time_seconds: 0 }
      return minute % 3 ? 'down' : { process_start_time_seconds: 60 * minute }
    },
    minutes: 20,
    fires: ['MetastoreCrashLooping'],
    summary: 'A member keeps restarting: b',
  }))

test('a backup incident raises one alert', () =>
  expectAlerts(
    {
      scrape: (_, minute) => ({
        'backup-failing': 1,
        'backup-behind': Number(minute > 1),
        metastore_archive_lag_seconds: 60 * minute,
        metastore_archive_failures_total: minute,
      }),
      minutes: 40,
      fires: ['MetastoreArchiveBehind'],
      summary: 'Continuous backup is 40m 0s behind',
    },
    {
      scrape: () => ({ 'backup-failing': 1, 'backup-behind': 1 }),
      minutes: 20,
      fires: ['MetastoreBackupFailing'],
    },
    {
      scrape: (_, minute) => ({
        'backup-failing': minute % 2,
        metastore_archive_failures_total: minute,
      }),
      minutes: 40,
      fires: ['MetastoreArchiveUnreliable'],
    },
    ...[0, 5].map((start) => ({
      scrape: (member: string, minute: number) => ({
        'backup-gap': Number(minute >= start && minute < start + 60),
        metastore_archive_gaps_total: Number(member === 'a' && minute >= start),
        process_start_time_seconds: start === 0 ? 0 : -7200,
      }),
      minutes: 70,
      fires: ['MetastoreArchiveGap'],
    })),
  ))

test('a small lag, a few failed writes and an old gap raise nothing', () =>
  expectAlerts({
    scrape: (_, minute) => ({
      metastore_archive_lag_seconds: 60,
      metastore_archive_failures_total: Math.min(minute, 3),
      metastore_archive_gaps_total: 1,
      process_start_time_seconds: -7200,
    }),
    minutes: 45,
    fires: [],
  }))
