import { collectDefaultMetrics, Registry } from 'prom-client'
import { MetricsEndpoint, type MetricsSources } from '../../../src/api/http/status/metrics.js'
import { WorkCounts } from '../../../src/api/http/status/work-counts.js'
import type { Responder } from '../../../src/api/http/transport/exchange.js'
import { CallCounts } from '../../../src/net/rpc/call-counts.js'
import type { ConnectionLimit } from '../../../src/net/rpc/connection-limit.js'

export interface MetricFamily {
  readonly name: string
  readonly type: string
  readonly help: string
  /** Without a histogram's `le`. Undefined if the family has no series. */
  readonly labels: readonly string[] | undefined
}

/** Parses a response of `/metrics`. */
export function familiesIn(text: string): MetricFamily[] {
  const families = text.matchAll(/^# HELP (\w+) (.*)\n# TYPE \w+ (\w+)((?:\n\w.*)*)/gm)
  return [...families].map(([, name = '', help = '', type = '', series = '']) => {
    const labels = new Set([...series.matchAll(/[{,](\w+)="/g)].map(([, label = '']) => label))
    labels.delete('le')
    return { name, type, help, labels: series === '' ? undefined : [...labels] }
  })
}

/** An object in which every field that is not given is 1. */
const ones = (fields: object = {}): object =>
  new Proxy(fields, { get: (target, key) => Reflect.get(target, key) ?? 1 })

/** A member that uses every feature, so that each metric has a series to show its labels. */
function exampleSources(): MetricsSources {
  const work = new WorkCounts()
  work.peer(1n)
  work.connections.set('client', ones() as ConnectionLimit)
  work.clientRequests.unary.set('3.7', 1)
  const applyDurations = [{ kind: 'put', succeeded: true, seconds: work.logSyncs }]
  const store = ones({
    getRaftStatus: () => ones({ nodeId: 1n }),
    storageStatus: ones,
    status: ones({ memory: ones, proposals: ones }),
    watchStatus: ones,
    header: ones,
    clusterVersion: () => '3.7.0',
    budget: ones({ responses: ones() }),
    operations: ones({ succeeded: () => 1, applyDurations }),
    auth: { status: () => ({ enabled: false }) },
    rules: { quotas: () => [ones({ prefix: Buffer.from('a/') })] },
  })
  const statuses = {
    own: () => ({ certificates: [{ shownTo: 'peers', validUntil: Number.MAX_SAFE_INTEGER }] }),
    survey: async () => ({}),
    backups: () => ones({ archive: ones() }),
  }
  const method = { path: '/etcdserverpb.KV/Put', kind: 'unary' }
  const calls = { methods: () => [{ method, counts: new CallCounts(true) }] }
  return { store, statuses, calls, work, versions: { api: '3.7.0' } } as unknown as MetricsSources
}

/** The series of the library's metrics depend on what the process has done, but it declares their labels. */
function processLabels(name: string, registry: Registry): readonly string[] | undefined {
  return (registry.getSingleMetric(name) as { labelNames?: string[] } | undefined)?.labelNames
}

/** Returns every metric that a member can export, by scraping its endpoint. */
export async function metricFamilies(): Promise<MetricFamily[]> {
  let text = ''
  const respond: Responder['respond'] = (_status, _fields, body) => {
    text = body
    return Buffer.byteLength(body)
  }
  await new MetricsEndpoint(exampleSources()).serve({ respond } as Responder)
  const register = new Registry()
  collectDefaultMetrics({ register })
  return familiesIn(text).map((family) => {
    const labels = processLabels(family.name, register) ?? family.labels
    if (labels === undefined) throw new Error(`give ${family.name} a series in exampleSources`)
    return { ...family, labels }
  })
}
