import { WatchService } from '../../../src/wire/generated/services.js'
import { WatchCreateRequest, WatchRequest } from '../../../src/wire/index.js'
import { RawClient } from '../../support/raw-client.js'
import { withCpuTime } from '../cpu-time.js'
import { type Group, standalone } from '../group.js'
import { closedLoopOf, durationOf, fillOf } from '../load/jobs.js'
import { distinctKey } from '../load/messages.js'
import { type BenchRow, repeated, type Step } from '../measurement.js'
import { DataSet } from './data-set.js'
import { listStep } from './list-rows.js'
import { compactionStep, longJobSteps } from './long-job-rows.js'
import { memorySteps } from './memory-rows.js'
import { residentMemory } from './process-usage.js'

type DataStep = Step<DataSet>

const rangeSizes = [
  { size: 10, connections: [1, 10, 100] },
  { size: 1_000, connections: [1, 10] },
  { size: 10_000, connections: [1, 10] },
]
const repeatedRangeSizes = [
  { size: 10, connections: [1, 10, 100] },
  { size: 1_000, connections: [1, 10] },
]
const mostWatchers = 10_000
const mostLeases = 10_000
const mostHistoryPuts = 300_000

export function dataGroups(keys: number): readonly Group[] {
  const half = Math.floor(keys / 2)
  const steps = [
    afterLoading(half, restartStep(half)),
    ...dataSteps(keys).map((step) => afterLoading(keys, step)),
  ]
  const loaded: Group<DataSet> = { lifetime: 'round', open: DataSet.open, steps }
  return [loaded, standalone([listStep(keys), ...memorySteps(keys)])]
}

function afterLoading(keys: number, step: DataStep): DataStep {
  return {
    rows: step.rows,
    async measure(data, time) {
      await data.load(keys)
      return await step.measure(data, time)
    },
  }
}

/**
 * Benchmarks that run when all `keys` are loaded. Reads come first, and puts are repeated after the
 * compaction.
 */
function dataSteps(keys: number): readonly DataStep[] {
  return [
    restartStep(keys),
    ...rangeSteps(keys),
    ...longJobSteps(keys),
    ...putSteps(keys, ''),
    compactionStep(keys),
    ...rewrittenRangeSteps(keys),
    ...putSteps(keys, ', after compaction'),
    watchStep(Math.min(mostWatchers, keys)),
    metricsStep(Math.min(mostWatchers, keys)),
    keepAliveStep(Math.min(mostLeases, keys)),
    memoryStep('after all rows', keys),
    historyStep(keys),
  ]
}

function restartStep(keys: number): DataStep {
  const memory = memoryStep('after a restart', keys)
  return {
    rows: [{ name: `restart to ready, ${count(keys)} keys`, unit: 'ms' }, ...memory.rows],
    async measure(data, time) {
      return [await data.restart(), ...(await memory.measure(data, time))]
    },
  }
}

function memoryStep(when: string, keys: number): DataStep {
  const row = (kind: string): BenchRow => ({
    name: `resident memory ${when}, ${count(keys)} keys, ${kind}`,
    unit: 'MiB',
  })
  return {
    rows: [row('anonymous'), row('file-backed'), row('total')],
    async measure(data) {
      const { anonymousMib, fileBackedMib } = await residentMemory(data.pid)
      return [
        { figure: anonymousMib },
        { figure: fileBackedMib },
        { figure: anonymousMib + fileBackedMib },
      ]
    },
  }
}

/** Includes a restart on each side, so that garbage and caches do not count. */
function historyStep(keys: number): DataStep {
  const puts = Math.min(keys, mostHistoryPuts)
  return {
    rows: [{ name: `memory per put without compaction, ${count(puts)} puts`, unit: 'bytes' }],
    async measure(data) {
      const restartedMib = async () => {
        await data.restart()
        return (await residentMemory(data.pid)).anonymousMib
      }
      const beforeMib = await restartedMib()
      await data.generator.measure(data.port, fillOf({ kind: 'scattered puts', keys }, puts))
      return [{ figure: (((await restartedMib()) - beforeMib) * 2 ** 20) / puts }]
    },
  }
}

function rangeSteps(keys: number): DataStep[] {
  const fits = ({ size }: { readonly size: number }) => size <= keys
  const scattered = rangeSizes
    .filter(fits)
    .flatMap(({ size, connections }) =>
      connections.map((each) => rangeStep(keys, size, false, each)),
    )
  const repeated = repeatedRangeSizes
    .filter(fits)
    .flatMap(({ size, connections }) => connections.map((each) => repeatedRangeStep(size, each)))
  const counts = [1, 10].map((each) => rangeStep(keys, keys, true, each))
  return [...scattered, ...repeated, ...counts]
}

/**
 * The keys were loaded in order and then rewritten in another order, so adjacent keys are now far
 * apart on disk.
 */
function rewrittenRangeSteps(keys: number): DataStep[] {
  return [10, 1_000]
    .filter((size) => size <= keys)
    .map((size) => {
      const name = `range of ${count(size)} keys, written far apart, ${plural(10)}`
      const step = rangesStep(name, { keys, size, countOnly: false }, 10)
      return {
        rows: step.rows,
        async measure(data, time) {
          // The rewrite has left the values in the row cache, and a warm-up would bring them back.
          await data.restart()
          return step.measure(data, { ...time, maxWarmUpSeconds: 0 })
        },
      }
    })
}

function repeatedRangeStep(size: number, connections: number): DataStep {
  const name = `range of ${count(size)} keys, repeated, ${plural(connections)}`
  // With `keys` equal to `size`, there is only one possible range.
  return rangesStep(name, { keys: size, size, countOnly: false }, connections)
}

function rangeStep(keys: number, size: number, countOnly: boolean, connections: number): DataStep {
  const name = `${countOnly ? 'count' : 'range'} of ${count(size)} keys, ${plural(connections)}`
  return rangesStep(name, { keys, size, countOnly }, connections)
}

function rangesStep(
  name: string,
  ranges: { readonly keys: number; readonly size: number; readonly countOnly: boolean },
  connections: number,
): DataStep {
  return {
    rows: [{ name, unit: 'requests/s' }],
    measure: async ({ port, pids, generator }, time) => [
      await generator.rate(
        { port, pids },
        closedLoopOf({ kind: 'ranges', ...ranges }, { connections, streams: 1 }, time),
        time,
      ),
    ],
  }
}

function putSteps(keys: number, when: string): DataStep[] {
  const shapes = [
    { connections: 100, streams: 1, label: '100 connections' },
    { connections: 10, streams: 100, label: '10 connections x 100 streams' },
  ]
  return shapes.map(({ label, ...shape }) => ({
    rows: [{ name: `put, distinct keys over ${count(keys)}, ${label}${when}`, unit: 'requests/s' }],
    measure: async ({ port, pids, generator }, time) => [
      await generator.rate(
        { port, pids },
        closedLoopOf({ kind: 'scattered puts', keys }, shape, time),
        time,
      ),
    ],
  }))
}

function watchStep(watchers: number): DataStep {
  const connections = 10
  return {
    rows: [
      {
        name: `watch, ${count(watchers)} watchers of one key, one put at a time`,
        unit: 'events/s',
      },
    ],
    measure: async ({ port, pids, generator }, time) => [
      await generator.rate(
        { port, pids },
        {
          kind: 'fan out',
          connections,
          watchersPerConnection: Math.ceil(watchers / connections),
          inFlight: 1,
          ...durationOf(time),
        },
        time,
      ),
    ],
  }
}

function metricsStep(watchers: number): DataStep {
  return {
    rows: [{ name: `/metrics with ${count(watchers)} watchers`, unit: 'ms' }],
    async measure({ endpoint, pids }, time) {
      const client = new RawClient(endpoint)
      try {
        const stream = client.open(WatchService.watch)
        for (let index = 0; index < watchers; index++) {
          const createRequest = WatchCreateRequest.create({ key: distinctKey(index) })
          stream.send(WatchRequest.create({ createRequest }))
        }
        await stream.at(watchers - 1)
        const scrapes = await withCpuTime(pids, () => repeated(() => scrape(endpoint), time))
        stream.cancel()
        return [scrapes]
      } finally {
        client.close()
      }
    },
  }
}

async function scrape(endpoint: string): Promise<void> {
  const response = await fetch(`http://${endpoint}/metrics`)
  const text = await response.text()
  if (!response.ok) throw new Error(`/metrics returned ${response.status}: ${text}`)
}

/** Renews each lease once per second. */
function keepAliveStep(leases: number): DataStep {
  return {
    rows: [{ name: `lease keepalive, ${count(leases)}/s offered`, unit: 'requests/s' }],
    async measure({ port, pids, generator }, time) {
      await generator.measure(port, fillOf({ kind: 'lease grants' }, leases))
      return [
        await generator.rate(
          { port, pids },
          {
            kind: 'keep alive',
            leases,
            connections: 100,
            callsPerSecond: leases,
            ...durationOf(time),
          },
          time,
        ),
      ]
    },
  }
}

function plural(connections: number): string {
  return connections === 1 ? '1 connection' : `${connections} connections`
}

function count(figure: number): string {
  return figure.toLocaleString('en-US')
}
