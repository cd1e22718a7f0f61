import { spawnSync } from 'node:child_process'
import { setTimeout as pause } from 'node:timers/promises'
import { cpuTimeMs, untilIdle } from '../cpu-time.js'
import { Delays, delaysObstacle } from '../delays/delays.js'
import { type Group, type Setup, standalone } from '../group.js'
import { fillOf } from '../load/jobs.js'
import type { BenchRow, Outcome, RunTime, Step } from '../measurement.js'
import { socketEcho, syncedWrite } from './bare-limit-rows.js'
import { deviceWritesKib } from './device-writes.js'
import { residentMemory } from './process-usage.js'
import { startTlsCluster, type TlsCluster } from './tls-cluster.js'

export interface EverydaySizes {
  /** The measurement time under load. An idle cluster gets a quarter of it. */
  readonly seconds: number
  /** The number of 4 KB values at 200 updates per second. There are a quarter as many at 60, and a tenth at 20. */
  readonly objects: number
}

interface Scenario extends EverydaySizes {
  readonly name: string
  readonly updatesPerSecond: number
  readonly delayed?: boolean
  readonly sharedFlags?: readonly string[]
}

const memorySamples = 20
const stallMs = 50
const usageRows: readonly BenchRow[] = [
  { name: 'CPU per member', unit: '% of a core' },
  { name: 'resident memory', unit: 'MiB' },
  { name: 'anonymous memory', unit: 'MiB' },
]
const latencyRows = [
  { name: 'update p50', series: 'update', quantile: 'p50Ms' },
  { name: 'update p99', series: 'update', quantile: 'p99Ms' },
  { name: 'get p50', series: 'get', quantile: 'p50Ms' },
  { name: 'get p99', series: 'get', quantile: 'p99Ms' },
  { name: 'watch delay p50', series: 'watch', quantile: 'p50Ms' },
  { name: 'watch delay p99', series: 'watch', quantile: 'p99Ms' },
  { name: 'send delay p50', series: 'send', quantile: 'p50Ms' },
] as const

/** Three members with mutual TLS, at fixed request rates. */
export function everydayGroups({ seconds, objects }: EverydaySizes): readonly Group[] {
  const light = { name: 'light', seconds, objects: objects / 10, updatesPerSecond: 20 }
  const moderate = { name: 'moderate', seconds, objects: objects / 4, updatesPerSecond: 60 }
  const busy = { name: 'busy', seconds, objects, updatesPerSecond: 200 }
  const delayed = [
    { ...moderate, name: 'moderate with slow I/O', delayed: true },
    { ...busy, name: 'slow I/O', delayed: true },
  ]
  return [
    standalone([idleStep(seconds / 4), loadStep(light), loadStep(moderate), loadStep(busy)]),
    { ...standalone([...delayed.map(loadStep), delayCheckStep]), obstacle: delaysObstacle },
  ]
}

function idleStep(seconds: number): Step<Setup> {
  return {
    rows: rowsOf('idle', [...usageRows, { name: 'disk writes', unit: 'KiB/s' }]),
    async measure(setup, time) {
      await using cluster = await startTlsCluster(setup, { mutual: true })
      await pause(warmUpMs(time))
      const writes = countWrites(cluster)
      return [...(await usage(cluster, seconds)), writes(seconds)]
    },
  }
}

export function loadStep(scenario: Scenario): Step<Setup> {
  const { name, seconds, objects, updatesPerSecond, delayed, sharedFlags = [] } = scenario
  return {
    rows: rowsOf(name, [
      ...latencyRows.map((row) => ({ name: row.name, unit: 'ms' })),
      { name: 'worst latency', unit: 'ms' },
      { name: `seconds above ${stallMs} ms`, unit: 'count' },
      ...usageRows,
      { name: 'data directory', unit: 'MiB' },
      { name: 'disk writes per update', unit: 'KiB' },
    ]),
    async measure(setup, time) {
      await using delays = delayed ? new Delays() : undefined
      await using cluster = await startTlsCluster(setup, { mutual: true, delays, sharedFlags })
      const { ports, identity, pids } = cluster
      const [port = 0] = ports
      const access = { tls: true, identity }
      const fill = { ...fillOf({ kind: 'objects' }, objects), connections: 1, ...access }
      await setup.generator.measure(port, fill)
      await untilIdle(pids)
      // A sync would disturb the load, so writes are counted from before the warm-up.
      const writes = countWrites(cluster)
      const duration = { warmUpMs: warmUpMs(time), measureMs: seconds * 1000 }
      const { result, load, series, worstMs } = await setup.generator.during(
        port,
        { kind: 'everyday', ports, objects, updatesPerSecond, ...duration, ...access },
        () => usage(cluster, seconds),
      )
      return [
        ...latencyRows.map((row) => ({ figure: series[row.series]?.[row.quantile] ?? Number.NaN })),
        { figure: Math.max(...worstMs), perSecond: worstMs },
        { figure: worstMs.filter((ms) => ms > stallMs).length },
        ...result,
        directorySize(cluster),
        writes(load.operations ?? 0),
      ]
    },
  }
}

/** Measures the injected delays, without a server. */
const delayCheckStep: Step<Setup> = {
  rows: rowsOf('slow I/O', [
    { name: 'bare synced write', unit: 'µs' },
    { name: 'bare round trip', unit: 'µs' },
  ]),
  async measure() {
    await using delays = new Delays()
    return [await syncedWrite(await delays.volume('check')), await socketEcho(delays)]
  },
}

function rowsOf(scenario: string, rows: readonly BenchRow[]): BenchRow[] {
  return rows.map(({ name, unit }) => ({ name: `${scenario}, ${name}`, unit }))
}

/** A fixed rate is always steady, so the warm-up takes all the time that it may. */
function warmUpMs({ maxWarmUpSeconds = 0, warmUpSeconds }: RunTime): number {
  return Math.max(maxWarmUpSeconds, warmUpSeconds) * 1000
}

/** Returns the {@link usageRows}, as means over the members and the next `seconds`. */
async function usage({ pids }: TlsCluster, seconds: number): Promise<Outcome[]> {
  const fromMs = performance.now()
  const cpuBeforeMs = cpuTimeMs(...pids)
  let anonymous = 0
  let fileBacked = 0
  for (let sample = 0; sample < memorySamples; sample++) {
    await pause((seconds * 1000) / memorySamples)
    for (const memory of await Promise.all(pids.map(residentMemory))) {
      anonymous += memory.anonymousMib / memorySamples
      fileBacked += memory.fileBackedMib / memorySamples
    }
  }
  const cpu = (100 * (cpuTimeMs(...pids) - cpuBeforeMs)) / (performance.now() - fromMs)
  return [cpu, anonymous + fileBacked, anonymous].map((total) => ({ figure: total / pids.length }))
}

/** Returns the allocated MiB per member. */
function directorySize({ dataDirectories }: TlsCluster): Outcome {
  // If a member deletes a file meanwhile, du exits with 1 but still prints the total.
  const { stdout } = spawnSync('du', ['-skc', ...dataDirectories], { encoding: 'utf8' })
  const totalKib = Number.parseInt(stdout.trim().split('\n').at(-1) ?? '', 10)
  return { figure: totalKib / 1024 / dataDirectories.length }
}

/** Returns a function that gives the KiB written since now, per member and divided by `count`. */
function countWrites({ dataDirectories }: TlsCluster): (count: number) => Outcome {
  const beforeKib = deviceWritesKib(dataDirectories)
  return (count) =>
    Number.isNaN(beforeKib)
      ? { omitted: 'the temporary directory has no block device; set TMPDIR' }
      : { figure: (deviceWritesKib(dataDirectories) - beforeKib) / dataDirectories.length / count }
}
