import {
  latestTimelines,
  readCatalogue,
  snapshotDateMs,
} from '../../../src/archive/format/index.js'
import type { Target } from '../../../src/archive/target/index.js'
import { defaultRaise } from '../../../src/member/backup/restore.js'
import { restoreFromArchive } from '../../../src/member/backup/restore-archive.js'
import type { MemberConfiguration } from '../../../src/member/configuration/index.js'
import { hasWrites } from '../../../src/member/seed/choose-timeline.js'
import { recordsPathOf } from '../../../src/topics/backup/index.js'
import { copyOf, readerOf } from '../world/bucket.js'
import { startDateMs } from '../world/environment.js'
import { clusterFlags, configurationOf } from '../world/machine.js'
import { restoreOnto } from './restored-disk.js'
import type { Site } from './site.js'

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
  // Only a cluster that was started empty by mistake leaves the operator a choice.
  const latest = latestTimelines(await readCatalogue(target))
  const chosen = latest.every(hasWrites) ? undefined : timeline
  const restored = []
  for (const name of names) {
    const flags = [...clusterFlags(name, names), ...site.flags]
    const restore = (dataDirectory: string) =>
      restoreMember({ ...configurationOf(flags), dataDirectory }, target, chosen)
    restored.push(await restoreOnto(site.cluster.machine(name).disk, site.below, restore))
  }
  const [{ replayed, recordsMs: savedMs }] = restored
  if (replayed.timeline !== timeline)
    throw new Error(`restored ${replayed.timeline}, not ${timeline}`)
  const recordsMs = savedMs === undefined ? 0 : savedMs - startDateMs
  return { revision: replayed.revision, recordsMs }
}

async function restoreMember(
  configuration: MemberConfiguration,
  target: Target,
  timeline?: string,
) {
  const restored = await restoreFromArchive({
    configuration,
    raisedBy: defaultRaise,
    target,
    timeline,
    point: { kind: 'latest' },
    relativeText: undefined,
    signal: undefined,
    onProgress: () => {},
  })
  await restored.planned.finish?.()
  return restored
}
