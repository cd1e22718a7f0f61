import { spawnSync } from 'node:child_process'
import { setTimeout as pause } from 'node:timers/promises'
import { cpuTimeMs, untilIdle } from '../cpu-time.js'
import { Delays, delaysObstacle } from '../delays/delays.js'
import { type Group, type Setup, standalone } from '../group.js'
import type { EverydayJob } from '../load/job.js'
import { fillOf } from '../load/jobs.js'
import type { BenchRow, Outcome, RunTime, Step } from '../measurement.js'
import { socketEcho, syncedWrite } from './bare-limit-rows.js'
import { besideBusyLoops, type LoopGroups, schedulingGroupsObstacle } from './busy-loops.js'
import { deviceWritesKib } from './device-writes.js'
import { residentMemory } from './process-usage.js'
import { startTlsCluster, type TlsCluster } from './tls-cluster.js'

export interface EverydaySizes {
  /** The measurement time under load. An idle cluster and the row before aging get a quarter of it, and the busy loops half. */
  readonly seconds: number
  /** The number of 4 KB values at 200 updates per second. There are a quarter as many at 60, and a tenth at 20. */
  readonly objects: number
  /** The number of updates that age a cluster before it is measured under load. */
  readonly agingWrites: number
}

interface Scenario extends EverydaySizes {
  readonly name: string
  readonly updatesPerSecond: number
  /** Adds a row that is measured before the cluster ages. */
  readonly measuresYoung?: boolean
  readonly delayed?: boolean
  readonly sharedFlags?: readonly string[]
}

/** Low enough that most writes still come one at a time, as they do under everyday load. */
const agingUpdatesPerSecond = 250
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
const busyLoops = 6
/** The send delay shows how much of the latency is the load generator's own wait for a CPU. */
const busyRows = latencyRows.filter(({ series }) => series === 'update' || series === 'send')
const groupingNames: Readonly<Record<LoopGroups, string>> = {
  inherited: 'one group for everything',
  shared: 'a group per member and one for the loops',
  separate: 'a group per member and per loop',
}

/** Three members with mutual TLS, at fixed request rates. */
export function everydayGroups(sizes: EverydaySizes): readonly Group[] {
  const { seconds, objects } = sizes
  const light = { ...sizes, name: 'light', objects: objects / 10, updatesPerSecond: 20 }
  const moderate = moderateLoad(sizes)
  const busy = { ...sizes, name: 'busy', updatesPerSecond: 200 }
  const delayed = [
    { ...moderate, name: 'moderate with slow I/O', delayed: true },
    { ...busy, name: 'slow I/O', delayed: true },
  ]
  return [
    standalone([
      idleStep(seconds / 4),
      loadStep(light),
      loadStep({ ...moderate, measuresYoung: true }),
      loadStep(busy),
    ]),
    { ...standalone([...delayed.map(loadStep), delayCheckStep]), obstacle: delaysObstacle },
  ]
}

/** The moderate load beside busy loops. The load generator stays in the benchmark's scheduling group. */
export function busyMachineGroups(sizes: EverydaySizes): readonly Group[] {
  const moderate = moderateLoad(sizes)
  return [
    standalone([busyStep(moderate, ['inherited'])]),
    {
      ...standalone([busyStep(moderate, ['shared', 'separate'])]),
      obstacle: schedulingGroupsObstacle,
    },
  ]
}

function moderateLoad(sizes: EverydaySizes): Scenario {
  return { ...sizes, name: 'moderate', objects: sizes.objects / 4, updatesPerSecond: 60 }
}

function busyStep(scenario: Scenario, groupings: readonly LoopGroups[]): Step<Setup> {
  const { seconds, objects, updatesPerSecond, agingWrites } = scenario
  const rows = busyRows.map(({ name }) => ({
    name: `${name} beside ${busyLoops} busy loops`,
    unit: 'ms',
  }))
  const group = !groupings.includes('inherited')
  return {
    rows: groupings.flatMap((groups) => rowsOf(groupingNames[groups], rows)),
    async measure(setup, time) {
      await using cluster = await startTlsCluster(setup, { mutual: true, group })
      const send = await prepareTraffic(setup, cluster, objects)
      await age(cluster, send, agingWrites)
      const pace = {
        updatesPerSecond,
        warmUpMs: warmUpMs(time) / 4,
        measureMs: (seconds * 1000) / 2,
      }
      const outcomes: Outcome[] = []
      for (const groups of groupings) {
        const { series } = await besideBusyLoops({ count: busyLoops, groups }, () => send(pace))
        for (const row of busyRows)
          outcomes.push({ figure: series[row.series]?.[row.quantile] ?? Number.NaN })
        await untilIdle(cluster.pids)
      }
      return outcomes
    },
  }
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
  const { agingWrites, measuresYoung } = scenario
  return {
    rows: rowsOf(name, [
      ...(measuresYoung ? [{ name: 'update p50 before aging', unit: 'ms' }] : []),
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
      const send = await prepareTraffic(setup, cluster, objects)
      const pace = { updatesPerSecond, warmUpMs: warmUpMs(time), measureMs: seconds * 1000 }
      const young = measuresYoung && (await send({ ...pace, measureMs: pace.measureMs / 4 }))
      await age(cluster, send, agingWrites)
      // A sync would disturb the load, so writes are counted from before the warm-up.
      const writes = countWrites(cluster)
      const { result, load, series, worstMs } = await send(pace, () => usage(cluster, seconds))
      return [
        ...(young ? [{ figure: young.series.update?.p50Ms ?? Number.NaN }] : []),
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

type Pace = Pick<EverydayJob, 'updatesPerSecond' | 'warmUpMs' | 'measureMs'>

async function age(
  { pids }: TlsCluster,
  send: (pace: Pace) => Promise<unknown>,
  writes: number,
): Promise<void> {
  if (writes === 0) return
  const agingMs = (1000 * writes) / agingUpdatesPerSecond
  await send({ updatesPerSecond: agingUpdatesPerSecond, warmUpMs: agingMs, measureMs: 0 })
  await untilIdle(pids)
}

/** Creates the objects, and returns a function that sends one phase of everyday traffic. */
async function prepareTraffic({ generator }: Setup, cluster: TlsCluster, objects: number) {
  const { ports, identity, pids } = cluster
  const [port = 0] = ports
  const access = { tls: true, identity }
  const fill = { ...fillOf({ kind: 'objects' }, objects), connections: 1, ...access }
  await generator.measure(port, fill)
  // Each object and each update makes one revision.
  let revision = objects
  await untilIdle(pids)
  return async (pace: Pace, observe = async (): Promise<Outcome[]> => []) => {
    const job = { kind: 'everyday', ports, objects, revision, ...pace, ...access } as const
    const phase = await generator.during(port, job, observe)
    revision += phase.load.operations ?? 0
    return phase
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
