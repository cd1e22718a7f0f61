// Deletes a timeline that restores no longer read.

import {
  archiveFolder,
  type Catalogue,
  inParallel,
  isOwnSnapshot,
  latestTimelines,
  parseBaseName,
  pendingSuccessor,
  readCatalogue,
  recordsName,
  type Timeline,
  unforkedId,
} from '../../archive/format/index.js'
import type { Target } from '../../archive/target/index.js'
import { excerpt } from '../../base/encoding/quoting.js'
import { MetastoreError } from '../../base/errors/errors.js'
import { planRecords } from './restore/records-plan.js'
import { savedHistoriesOf } from './restore/restore-records.js'
import { openStoredSnapshot } from './stored-records.js'

export interface TimelineFiles {
  /** Each may have topic records beside it. */
  readonly snapshots: readonly string[]
  /** Its files and folders in {@link archiveFolder}. */
  readonly keys: readonly string[]
}

/**
 * Lists the files of a timeline and all its forks, including what an interrupted deletion has left.
 * @throws `backup-not-found`, `backup-failed` if a restore of the latest state may need them, or an error of the target
 */
export async function planDeletion(target: Target, id: string): Promise<TimelineFiles> {
  const catalogue = await readCatalogue(target)
  const names = await target.list(archiveFolder)
  const own = names.filter(
    (name) => name.startsWith(`${id}-`) && !/^\w+-(offer|recovered)$/.test(name),
  )
  if (own.length === 0) {
    const message = `${target.locate()} has no timeline ${excerpt(id)}; pass an ID from "metastore snapshot list BACKUP_URL", without any part after a dot`
    throw new MetastoreError('backup-not-found', message)
  }
  await requireUnneeded(target, catalogue, id)
  const shared = new Set(
    names.flatMap((name) => (own.includes(name) ? [] : (parseBaseName(name)?.snapshot ?? []))),
  )
  const bases = catalogue.timelines
    .filter((each) => unforkedId(each) === id)
    .flatMap(({ periods }) => periods.flatMap((period) => period.bases))
  const snapshots = new Set<string>()
  for (const base of bases) {
    if (!shared.has(base.snapshot) && (await isOwnSnapshot(target, base)))
      snapshots.add(base.snapshot)
  }
  return { snapshots: [...snapshots], keys: own.map((name) => `${archiveFolder}/${name}`) }
}

async function requireUnneeded(target: Target, catalogue: Catalogue, id: string): Promise<void> {
  const needed = (why: string) =>
    new MetastoreError('backup-failed', `timeline ${id} cannot be deleted: ${why}`)
  const isIt = (each: Timeline | undefined) => each !== undefined && unforkedId(each) === id
  const latest = latestTimelines(catalogue)
  const [current] = latest
  const base = current?.periods.at(-1)?.bases.at(-1)
  if (latest.length > 1 || current === undefined || base === undefined)
    throw needed(
      'the backup has no single current timeline that can be restored; see "metastore status"',
    )
  if (isIt(current)) throw needed('it is the current one')
  if (isIt(pendingSuccessor(catalogue, current)))
    throw needed('it is about to replace the current one')
  const isOfCluster = (each: Timeline) => isIt(each) && each.clusterId === current.clusterId
  if (!catalogue.timelines.some(isOfCluster)) return
  // The plan reaches the second history only for partitions that a recovery has left out of the first.
  const unreadable = needed(
    `the current one may still need its topic records, because its newest snapshot, ${base.snapshot}, was taken before all partitions had recovered; once "metastore status --check" passes, wait for the next scheduled snapshot (--backup-every, 24h by default), and try again. One from "snapshot save" does not count`,
  )
  const histories = [
    ...savedHistoriesOf(catalogue, current).slice(0, 1),
    { snapshots: [], unreadable },
  ]
  const opened = {
    name: base.snapshot,
    ...(await openStoredSnapshot(target, base.snapshot, undefined)),
  }
  await planRecords({
    target,
    histories,
    wanted: opened.topics.standings(),
    opened,
    signal: undefined,
  })
}

/** The snapshots go first, because only the manifests show whose they are. */
export async function deleteTimeline(
  target: Target,
  { snapshots, keys }: TimelineFiles,
): Promise<void> {
  const remove = (all: readonly string[]) => inParallel(all, undefined, (key) => target.delete(key))
  await remove(snapshots.map(recordsName))
  await remove(snapshots)
  for (const key of keys) {
    // Only the folders of runs end in a number.
    if (/-\d{16}$/.test(key)) await remove((await target.list(key)).map((name) => `${key}/${name}`))
    await target.delete(key)
  }
}
