import { readdirSync, readFileSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { readCatalogue, snapshotDateMs } from '../../../src/archive/format/index.js'
import type { Target } from '../../../src/archive/target/index.js'
import { type Random, SystemRandom } from '../../../src/base/random.js'
import { restoredPosition } from '../../../src/consensus/driver/index.js'
import { restoreFromArchive } from '../../../src/member/backup/restore-archive.js'
import { ReplaceableLevelEngine } from '../../../src/store/engine/index.js'
import { recordsPathOf } from '../../../src/topics/backup/index.js'
import { temporaryFolder } from '../../support/temporary-folder.js'
import { patch } from '../check/patch.js'
import { dataDirectory } from '../simulated-cluster.js'
import { copyOf, readerOf } from '../world/bucket.js'
import { type MachineDisk, startDateMs } from '../world/environment.js'
import { clusterFlags, configurationOf } from '../world/machine.js'
import type { Site } from './site.js'

/** The default of `--bump-revision`. */
const raisedBy = 1_000_000_000

const clockMsOf = (snapshot: string) => snapshotDateMs(snapshot) - startDateMs

/**
 * Waits until a timeline that began after `sinceMs` reaches `revision` and has records.
 * Returns its ID.
 */
export function archivedTimeline(site: Site, sinceMs: number, revision: number): Promise<string> {
  const { objects } = site.cluster.bucket
  return site.retry(`revision ${revision} is archived`, async () => {
    const { timelines } = await readCatalogue(readerOf(new Map(objects)))
    const timeline = timelines.findLast(({ periods }) => periods.length > 0)
    const period = timeline?.periods.at(-1)
    const snapshot = period?.bases.at(-1).snapshot
    if (!snapshot || clockMsOf(snapshot) < sinceMs) throw new Error('there is no snapshot')
    if (!objects.has(recordsPathOf(snapshot))) throw new Error(`${snapshot} has no records`)
    if (period.last.revision < revision) throw new Error(`it ends at ${period.last.revision}`)
    return timeline.id
  })
}

/**
 * Does what `snapshot restore --from` does for each member, in no simulated time. Returns the last
 * revision that was replayed, and when the records were saved.
 */
export async function restoreVolumes(site: Site, names: readonly string[], timeline: string) {
  const target = copyOf(site.cluster.bucket.objects)
  // A restore uses the real disk and randomness.
  const undo = patch<Random['below']>(SystemRandom.prototype, 'below', () => site.below)
  try {
    const restored = []
    for (const name of names) {
      const flags = [...clusterFlags(name, names), ...site.flags]
      restored.push(await restoreDisk(site.cluster.machine(name).disk, flags, target, timeline))
    }
    const [{ replayed, records }] = restored
    const recordsMs = records === undefined ? 0 : clockMsOf(replayed.base.snapshot)
    return { revision: replayed.revision, recordsMs }
  } finally {
    undo()
  }
}

async function restoreDisk(disk: MachineDisk, flags: string[], target: Target, timeline: string) {
  await using folder = await temporaryFolder('drill')
  const restored = await restoreFromArchive({
    configuration: { ...configurationOf(flags), dataDirectory: folder.path },
    raisedBy,
    target,
    timeline,
    point: { kind: 'latest' },
    relativeText: undefined,
    signal: undefined,
    onProgress: () => {},
  })
  await restored.planned.finish?.()
  const names = readdirSync(folder.path, { recursive: true, encoding: 'utf8' }).sort()
  const files = new Map<string, Buffer | 'directory'>([['/data', 'directory']])
  for (const name of ['', ...names.filter((each) => !each.startsWith('level/'))]) {
    const path = join(folder.path, name)
    const contents = statSync(path).isDirectory() ? 'directory' : readFileSync(path)
    files.set(join(dataDirectory, name), contents)
  }
  disk.restore('/data', files)
  if (names.includes('level')) await copyRows(join(folder.path, 'level'), disk)
  return restored
}

async function copyRows(folder: string, disk: MachineDisk): Promise<void> {
  const engine = await ReplaceableLevelEngine.open({ folder })
  const view = engine.view()
  const scan = view.scan({ gte: '', lt: undefined })
  for (let rows = await scan.next(1000); rows.length > 0; rows = await scan.next(1000)) {
    for (const { key, value } of rows) disk.engine.rows.set(key, Buffer.from(value))
  }
  disk.engine.position = restoredPosition.index
  view.close()
  await engine.close()
}
