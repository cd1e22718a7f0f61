import { execFile, execFileSync } from 'node:child_process'
import { join } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { promisify } from 'node:util'
import { freePorts } from '../../../src/embed/testing/free-ports.js'
import { KvService } from '../../../src/wire/generated/services.js'
import { CompactionRequest } from '../../../src/wire/index.js'
import { archivedThrough, currentRevision } from '../../support/archive-progress.js'
import { RawClient } from '../../support/raw-client.js'
import { temporaryFolder } from '../../support/temporary-folder.js'
import type { BenchSubject } from '../bench-subjects.js'
import { timedCommand } from '../cpu-time.js'
import { type Group, type Setup, standalone } from '../group.js'
import { closedLoopOf, fillOf } from '../load/jobs.js'
import { type Measurement, medianOf, type RunTime, type Step } from '../measurement.js'
import { historyRestoreStep } from './history-restore-rows.js'
import { peakMemoryMib } from './process-usage.js'

const run = promisify(execFile)
const liveKeys = 10_000
const revisionsPerCompaction = 20_000
const smallArchiveRevisionsPerSecond = 25_000
const largeArchiveFactor = 4
const pollIntervalMs = 50

export function backupGroup(time: RunTime): Group {
  return {
    ...standalone([...backupSteps(time), historyRestoreStep(time, backupFlags)]),
    obstacle: (subject) =>
      hasFlag(subject, '--backup-continuous') ? undefined : 'no continuous backup',
  }
}

/** Returns false for etcd, and for a release from before the flag. */
export function hasFlag({ program }: BenchSubject, flag: string): boolean {
  return program !== undefined && execFileSync(process.execPath, [program, '--help']).includes(flag)
}

/** The archives grow with the measurement time. */
function backupSteps({ measureSeconds }: RunTime): readonly Step<Setup>[] {
  const small = Math.round(smallArchiveRevisionsPerSecond * measureSeconds)
  const sizes = [small, largeArchiveFactor * small]
  return [
    {
      rows: [
        { name: 'put without a backup', unit: 'requests/s' },
        { name: 'put with --backup-continuous', unit: 'requests/s' },
        { name: 'put throughput that remains', unit: '%' },
      ],
      measure: comparePuts,
    },
    {
      rows: sizes.flatMap((size) => {
        const name = `restore of ${size.toLocaleString('en-US')} archived revisions`
        return [
          { name, unit: 'revisions/s' },
          { name: `${name}, peak memory`, unit: 'MiB' },
        ]
      }),
      measure: (setup) => measureRestores(setup, sizes),
    },
  ]
}

export function backupFlags(folder: string): string[] {
  return ['--backup-directory', join(folder, 'archive'), '--backup-continuous']
}

/** Measures in the order without, with, with, without, which cancels a steady drift of the machine. */
async function comparePuts(setup: Setup, time: RunTime): Promise<Measurement[]> {
  const without: Measurement[] = []
  const archived: Measurement[] = []
  for (const rates of [without, archived, archived, without]) {
    rates.push(await putRate(setup, time, rates === archived))
  }
  const remaining = (100 * medianOf(archived).figure) / medianOf(without).figure
  return [medianOf(without), medianOf(archived), { figure: remaining }]
}

async function putRate(
  { subject, generator }: Setup,
  time: RunTime,
  isArchived: boolean,
): Promise<Measurement> {
  await using folder = await temporaryFolder('bench')
  const flags = isArchived ? backupFlags(folder.path) : []
  const server = await subject.start(folder.path, { flags })
  try {
    if (isArchived) await archivedThrough(server.endpoint)
    const shape = { connections: 10, streams: 100 }
    const job = closedLoopOf({ kind: 'ascending puts', first: 0 }, shape, time)
    const rate = await generator.rate({ port: server.port, pids: [server.pid] }, job, time)
    // A writer that fails would cost nothing.
    if (isArchived) await archivedThrough(server.endpoint)
    return rate
  } finally {
    await server.stop()
  }
}

/** Restores one archive as it reaches each size. Its only snapshot is that of the empty store. */
async function measureRestores(
  { subject, folder, generator }: Setup,
  sizes: readonly number[],
): Promise<Measurement[]> {
  if (subject.program === undefined) return []
  const fillTo = async (size: number) => {
    const server = await subject.start(folder, { flags: backupFlags(folder) })
    try {
      const missing = size - (await archivedThrough(server.endpoint))
      const puts = fillOf({ kind: 'scattered puts', keys: liveKeys }, missing)
      await compactDuring(server.endpoint, generator.measure(server.port, puts))
      return await archivedThrough(server.endpoint)
    } finally {
      await server.stop()
    }
  }
  const measurements: Measurement[] = []
  for (const size of sizes)
    measurements.push(...(await measureRestore(subject, folder, await fillTo(size))))
  return measurements
}

/** Keeps the store's size constant while the archive grows. */
async function compactDuring(endpoint: string, load: Promise<unknown>): Promise<void> {
  const client = new RawClient(endpoint)
  const done = load.then(() => true)
  try {
    let compacted = await currentRevision(client)
    while (!(await Promise.race([done, pause(pollIntervalMs, false)]))) {
      const revision = await currentRevision(client)
      if (revision - compacted < revisionsPerCompaction) continue
      await client.call(KvService.compact, CompactionRequest.create({ revision }))
      compacted = revision
    }
  } finally {
    client.close()
  }
}

/** The archive's server must be stopped, or `recover` finds it and changes nothing. */
export async function measureRestore(
  { program = '', launch }: Setup['subject'],
  folder: string,
  revision: number,
  flags: readonly string[] = [],
): Promise<Measurement[]> {
  const [port] = await freePorts(1)
  const from = [
    ...flags,
    `--initial-advertise-peer-urls=http://127.0.0.1:${port}`,
    '--from',
    join(folder, 'archive'),
    '--data-dir',
    join(folder, `at-${revision}`),
  ]
  const restoring = run(process.execPath, [
    ...(launch?.nodeFlags ?? []),
    program,
    'recover',
    ...from,
    '--yes',
    '--json',
  ])
  const memory = peakMemoryMib(restoring.child)
  const { figure: tookMs, cpuMs = Number.NaN } = await timedCommand(() => restoring)
  const { sources } = JSON.parse((await restoring).stdout)
  const restoredRevision = sources.find(({ kind }) => kind === 'backup').revision
  if (restoredRevision !== revision) throw new Error(`restored ${restoredRevision} of ${revision}`)
  return [{ figure: (revision * 1000) / tookMs, cpuMs: cpuMs / revision }, { figure: await memory }]
}
