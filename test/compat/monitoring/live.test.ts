import { copyFile, mkdir, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { parse, stringify } from 'yaml'
import { connect } from '../../../src/client.js'
import { alertRules, alertsFilePath } from '../../support/alert-rules.js'
import {
  allocateMemberSpecs,
  ClusterProcesses,
  longElectionTimeoutFlags,
} from '../../support/cluster-processes.js'
import { Prometheus } from '../../support/prometheus.js'
import { runLine } from '../../support/run-command.js'
import { temporaryFolder } from '../../support/temporary-folder.js'

interface Dashboard {
  readonly panels: readonly { readonly targets?: readonly { readonly expr: string }[] }[]
  readonly templating: { readonly list: readonly { name: string; query: string }[] }
}

interface LoadedRule {
  readonly name: string
  readonly health: string
  readonly alerts: readonly { readonly annotations: { readonly summary: string } }[]
}

const readShipped = (name: string) => readFile(join(alertsFilePath, '..', name), 'utf8')
const polling = { interval: 250, timeout: 45_000 }

/** Starts Prometheus with the sample configuration, other targets and shorter intervals. */
async function startPrometheus(folder: string, targets: readonly string[]): Promise<Prometheus> {
  const configuration = parse(await readShipped('prometheus.yml'))
  configuration.global = { scrape_interval: '2s', evaluation_interval: '1s' }
  configuration.scrape_configs[0].static_configs = [{ targets }]
  await writeFile(join(folder, 'prometheus.yml'), stringify(configuration))
  await copyFile(alertsFilePath, join(folder, 'alerts.yml'))
  return Prometheus.start(folder)
}

/** Replaces the variables as Grafana does, with the first job that the dashboard offers. */
async function dashboardQueries(prometheus: Prometheus): Promise<string[]> {
  const { panels, templating }: Dashboard = JSON.parse(await readShipped('grafana-dashboard.json'))
  const jobs = templating.list.find(({ name }) => name === 'job')?.query ?? ''
  const match = jobs.replace(/^label_values\((.*), job\)$/, '$1')
  const [job = ''] = await prometheus.get<string[]>('label/job/values', { 'match[]': match })
  const values = { job, namespace: '.*', __rate_interval: '1m' }
  return panels
    .flatMap(({ targets = [] }) => targets)
    .map(({ expr }) => expr.replace(/\$([a-z_]+)/g, (text, name) => values[name] ?? text))
}

async function withoutData(prometheus: Prometheus, queries: readonly string[]): Promise<string[]> {
  const results = await Promise.all(queries.map((query) => prometheus.query(query)))
  return queries.filter((_, at) => results[at].every(({ value }) => value[1] === 'NaN'))
}

test('the dashboard and the alerts work on a cluster that loses a member', async () => {
  await using folder = await temporaryFolder('monitoring')
  const backups = join(folder.path, 'backups')
  await mkdir(backups)
  const specs = await allocateMemberSpecs(folder.path)
  const endpoints = specs.map(({ endpoint }) => endpoint)
  // Prometheus takes five seconds to notice its targets, so it starts first.
  await using prometheus = await startPrometheus(folder.path, endpoints)
  await using cluster = await ClusterProcesses.start({
    engine: 'level',
    folder: folder.path,
    specs,
    flags: ['--backup-directory', backups, '--backup-continuous', ...longElectionTimeoutFlags],
  })
  await using client = connect(endpoints)
  await runLine('quota set data/ --bytes 1MB', { ETCDCTL_ENDPOINTS: String(endpoints) })
  await client.topics.create('events', { replicas: 3 })
  await using producer = client.topics.producer('events')

  await expect.poll(() => prometheus.query('metastore_leases'), polling).toHaveLength(3)

  const queries = await dashboardQueries(prometheus)
  const [healthy, unhealthy] = [false, true].map((needsProblem) =>
    queries.filter((query) => /metastore_problem.* == 1/.test(query) === needsProblem),
  )
  expect([healthy.length > 30, unhealthy.length]).toEqual([true, 2])
  // A selector without series would silently turn an alert off.
  const selectors = alertRules.flatMap(
    ({ expr }) => expr.match(/\b(?:metastore_\w+|process_\w+|up)\b(?:\{[^}]*\})?/g) ?? [],
  )
  const missing = async () => {
    await client.put('key', 'value')
    await client.get('key')
    await producer.send('record')
    return withoutData(prometheus, [...healthy, ...new Set(selectors)])
  }
  await expect.poll(missing, polling).toEqual([])

  const [{ metric }] = await prometheus.query('etcd_server_is_leader == 0')
  await cluster.kill(specs[endpoints.indexOf(metric.instance)])
  const rules = async () =>
    (await prometheus.get<{ groups: { rules: LoadedRule[] }[] }>('rules')).groups.flatMap(
      (group) => group.rules,
    )
  const summaries = async (name: string) =>
    (await rules()).find((rule) => rule.name === name)?.alerts.map((a) => a.annotations.summary)
  await expect
    .poll(() => summaries('MetastoreMemberUnreachable'), polling)
    .toEqual([expect.stringContaining(metric.instance)])
  expect(await withoutData(prometheus, unhealthy)).toEqual([])
  await expect
    .poll(async () => (await rules()).map(({ name, health }) => [name, health]).sort(), polling)
    .toEqual(alertRules.map(({ alert }) => [alert, 'ok']).sort())
}, 120_000)
