import { readdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { listBaseSnapshots } from '../../../src/archive/format/index.js'
import { generateBackupKey, openTarget } from '../../../src/archive/target/index.js'
import { archivedThrough } from '../../support/archive-progress.js'
import { temporaryFolder } from '../../support/temporary-folder.js'
import { untilIdle } from '../cpu-time.js'
import { type Group, type Setup, standalone } from '../group.js'
import { fillOf } from '../load/jobs.js'
import {
  type BenchRow,
  type Measurement,
  medianOf,
  type RunTime,
  type Step,
} from '../measurement.js'
import { backupFlags, hasFlag, measureRestore } from './backup-rows.js'
import { type EverydaySizes, loadStep } from './everyday-rows.js'
import { memoryGrowthMib } from './process-usage.js'

const objectBytes = 4096
const snapshotTimeoutMs = 600_000

/** Whether each run is encrypted. This order cancels a steady drift of the machine. */
const mirroredOrder = [false, true, true, false]

/** Gets an empty folder, and no `keyFile` if it is unencrypted. Returns one number per row. */
type Run = (setup: Setup, keyFile: string | undefined, time: RunTime) => Promise<number[]>

/** A million keys stand for stores of 100 MB and 1 GB, and a log of 100,000 revisions. */
export function encryptionGroup(keys: number, everyday: EverydaySizes): Group {
  const steps = [
    everydayStep(everyday),
    logStep(Math.ceil(keys / 10)),
    snapshotStep(keys * 100, mirroredOrder),
    // This store is there for its memory, which does not drift.
    snapshotStep(keys * 1000, [false, true]),
  ]
  return {
    ...standalone(steps),
    obstacle: (subject) => (hasFlag(subject, '--backup-key-file') ? undefined : 'no encryption'),
  }
}

function comparedRows(rows: readonly BenchRow[]): BenchRow[] {
  return rows.flatMap(({ name, unit }) => [
    { name: `${name}, unencrypted`, unit },
    { name: `${name}, encrypted`, unit },
    { name: `${name}, ratio`, unit: '×' },
  ])
}

/** Returns the results for {@link comparedRows}. */
async function compare(
  setup: Setup,
  time: RunTime,
  run: Run,
  order = mirroredOrder,
): Promise<Measurement[]> {
  const keyFile = join(setup.folder, 'backup.key')
  await writeFile(keyFile, await generateBackupKey())
  const plain: number[][] = []
  const encrypted: number[][] = []
  for (const isEncrypted of order) {
    await using folder = await temporaryFolder('bench')
    const [runs, key] = isEncrypted ? [encrypted, keyFile] : [plain, undefined]
    runs.push(await run({ ...setup, folder: folder.path }, key, time))
  }
  return plain[0].flatMap((_, row) => {
    const median = (runs: number[][]) => medianOf(runs.map((each) => ({ figure: each[row] })))
    const [without, withKey] = [median(plain), median(encrypted)]
    return [without, withKey, { figure: withKey.figure / without.figure }]
  })
}

function compared(rows: readonly BenchRow[], run: Run): Step<Setup> {
  return { rows: comparedRows(rows), measure: (setup, time) => compare(setup, time, run) }
}

const keyFlags = (keyFile?: string) => (keyFile ? ['--backup-key-file', keyFile] : [])

/** The moderate load. A higher rate saturates two cores, and its p99 then measures the queue. */
function everydayStep(sizes: EverydaySizes): Step<Setup> {
  const scenario = {
    ...sizes,
    name: 'archived load',
    objects: sizes.objects / 4,
    updatesPerSecond: 60,
  }
  const { rows } = loadStep(scenario)
  const isWanted = (_: unknown, row: number) => rows[row].name.endsWith('p99')
  return compared(rows.filter(isWanted), async (setup, keyFile, time) => {
    const sharedFlags = [...backupFlags(setup.folder), ...keyFlags(keyFile)]
    const outcomes = await loadStep({ ...scenario, sharedFlags }).measure(setup, time)
    // A writer that fails would cost nothing.
    const files = await readdir(join(setup.folder, 'archive'), { recursive: true })
    if (!files.some((name) => name.endsWith('.seg'))) throw new Error('nothing was archived')
    return (outcomes.filter(isWanted) as Measurement[]).map(({ figure }) => figure)
  })
}

/** Short segments give about as many files as a writer leaves unmerged. */
function logStep(revisions: number): Step<Setup> {
  return compared(restoreRows('archived log'), async (setup, keyFile) => {
    const { subject, folder, generator } = setup
    const flags = [...backupFlags(folder), ...keyFlags(keyFile), '--backup-segment-interval=50ms']
    const server = await subject.start(folder, { flags })
    const fill = async () => {
      await archivedThrough(server.endpoint)
      await generator.measure(server.port, fillOf({ kind: 'ascending puts', first: 0 }, revisions))
      return archivedThrough(server.endpoint)
    }
    return restore(setup, keyFile, await fill().finally(() => server.stop()))
  })
}

function snapshotStep(bytes: number, order: boolean[]): Step<Setup> {
  const name = `archived store of ${bytes / 1e6} MB`
  const rows = [{ name: `${name}, backup memory growth`, unit: 'MiB' }, ...restoreRows(name)]
  const objects = fillOf({ kind: 'objects' }, Math.ceil(bytes / objectBytes))
  return {
    rows: comparedRows(rows),
    async measure(setup, time) {
      const server = await setup.subject.start(setup.folder)
      try {
        await setup.generator.measure(server.port, { ...objects, connections: 1 })
        await untilIdle([server.pid], snapshotTimeoutMs)
      } finally {
        await server.stop()
      }
      return await compare(setup, time, backUpAndRestore(setup.folder), order)
    },
  }
}

/** Every run backs up the same store to a new archive. */
function backUpAndRestore(storeFolder: string): Run {
  return async (setup, keyFile) => {
    const { subject, folder } = setup
    const target = await openTarget(join(folder, 'archive'), { keyFile })
    const flags = [...backupFlags(folder), ...keyFlags(keyFile)]
    const server = await subject.start(storeFolder, { flags })
    const backUp = async () => {
      const signal = AbortSignal.timeout(snapshotTimeoutMs)
      const growthMib = await memoryGrowthMib(server.pid, async () => {
        while ((await listBaseSnapshots(target, signal)).size === 0) await pause(100)
      })
      return { growthMib, revision: await archivedThrough(server.endpoint) }
    }
    const { growthMib, revision } = await backUp().finally(() => server.stop())
    return [growthMib, ...(await restore(setup, keyFile, revision))]
  }
}

function restoreRows(name: string): BenchRow[] {
  return [
    { name: `${name}, restore CPU time`, unit: 'ms' },
    { name: `${name}, restore peak memory`, unit: 'MiB' },
  ]
}

async function restore(
  { subject, folder }: Setup,
  keyFile: string | undefined,
  revision: number,
): Promise<number[]> {
  const [rate, memory] = await measureRestore(subject, folder, revision, keyFlags(keyFile))
  return [(rate.cpuMs ?? Number.NaN) * revision, memory.figure]
}
