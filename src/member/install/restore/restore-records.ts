import { type Catalogue, snapshotDateMs } from '../../../archive/format/index.js'
import type { Replayed } from '../../../archive/replay/index.js'
import { listOwnedAlike } from '../../../archive/snapshots/index.js'
import { openObject, type Target } from '../../../archive/target/index.js'
import { hasCode, type MetastoreError } from '../../../base/errors/errors.js'
import { EtcdSnapshot } from '../../../store/backup/index.js'
import { checkRecords, recordsPathOf, SavedTopics } from '../../../topics/backup/index.js'
import { nameFile } from './restore.js'
import type { PlannedPoint } from './restore-point.js'
import type { FoundRecords } from './restore-topics.js'

export interface RecordsRequest {
  readonly target: Target
  readonly catalogue: Catalogue
  readonly replayed: Replayed
  /** The topics in the replay's base. */
  readonly baseTopics: SavedTopics
  readonly signal: AbortSignal | undefined
}

export interface ArchivedRecords {
  readonly found?: FoundRecords
  /** When they were saved. */
  readonly savedMs?: number | undefined
  readonly warnings: readonly string[]
}

/**
 * Finds and verifies the newest usable records that were saved up to a replay's point. They fit any later
 * point: a topic's ID is never reused, and offsets never change.
 * @throws MetastoreError the fault of the newest, if there are records but none is usable
 */
export async function fetchRecords(request: RecordsRequest): Promise<ArchivedRecords> {
  const { target, catalogue, replayed, signal } = request
  const names = new Set(await target.list('', { signal }))
  const hasRecords = (snapshot: string) => names.has(recordsPathOf(snapshot))
  const failures: MetastoreError[] = []
  for await (const snapshot of candidates(request)) {
    try {
      const found = hasRecords(snapshot) ? await fetchSaved(request, snapshot) : undefined
      if (found === undefined) continue
      const warnings = failures.map(({ message }) => `used older topic records: ${message}`)
      const bases = replayed.plan.timeline.periods.flatMap((period) => period.bases)
      const savedRevision = bases.find((base) => base.snapshot === snapshot)?.position.revision ?? 0
      const isOlder = savedRevision < replayed.revision
      return { found: { ...found, isOlder }, savedMs: snapshotDateMs(snapshot), warnings }
    } catch (error) {
      if (!hasCode(error, 'data-corrupt', 'backup-denied', 'backup-failed')) throw error
      failures.push(error)
    }
  }
  if (failures[0] !== undefined) throw failures[0]
  const other = catalogue.snapshots.findLast(
    ({ name }) => name < replayed.base.snapshot && hasRecords(name),
  )
  if (other === undefined) return { warnings: [] }
  const warning = `${target.locate(other.name)} has topic records, but is not known to be of this cluster; if it is, you can restore it instead`
  return { warnings: [warning] }
}

/** The size of the newest records that a plan can restore. Needs no replay. */
export async function savedRecordsBytes(
  target: Target,
  { catalogue, plan }: PlannedPoint,
  signal: AbortSignal | undefined,
): Promise<number> {
  const names = new Set(await target.list('', { signal }))
  const bases = plan.timeline.periods.flatMap((period) => period.bases)
  const newest =
    bases.findLast(({ position }) => position.index <= plan.through.index)?.snapshot ?? ''
  const snapshots = [
    ...bases.map(({ snapshot }) => snapshot),
    ...catalogue.snapshots.map(({ name }) => name),
  ]
  const saved = snapshots
    .sort()
    .findLast((name) => name <= newest && names.has(recordsPathOf(name)))
  return saved === undefined ? 0 : ((await target.size(recordsPathOf(saved), { signal })) ?? 0)
}

/** The snapshots of the replayed history up to its point, newest first. */
async function* candidates(request: RecordsRequest): AsyncGenerator<string> {
  const { target, catalogue, replayed, signal } = request
  const { plan, base, index } = replayed
  const bases = plan.timeline.periods.flatMap((period) => period.bases)
  for (const { snapshot, position } of bases.toReversed()) {
    if (position.index <= index) yield snapshot
  }
  // Retention keeps the last records beside a plain snapshot. The parent's have the same owner after
  // `--force-new-cluster`, but may be of changes that were lost.
  const parent = catalogue.timelines.find(({ id }) => id === plan.timeline.lineage?.parent)
  const earlier = catalogue.snapshots.filter(
    ({ name, dateMs }) => name < base.snapshot && dateMs > (parent?.end.timeMs ?? -1),
  )
  if (earlier.length === 0) return
  const owned = await listOwnedAlike(target, base.snapshot, signal)
  yield* earlier.flatMap(({ name }) => (owned.has(name) ? name : [])).reverse()
}

/** Returns undefined if retention has deleted the files meanwhile. */
async function fetchSaved(
  { target, replayed: { base }, baseTopics, signal }: RecordsRequest,
  name: string,
): Promise<FoundRecords | undefined> {
  const location = target.locate(name)
  // The records file names its partitions and its checksum by the snapshot.
  const readSnapshot = async () => {
    if (name === base.snapshot) {
      const checksum = async () => Buffer.from(base.sha256, 'hex')
      return { snapshot: { checksum }, topics: baseTopics }
    }
    const snapshot = await EtcdSnapshot.open(await openObject(target, name, { signal }))
    await snapshot.checkChecksum()
    return { snapshot, topics: await SavedTopics.read(snapshot) }
  }
  try {
    const saved = await readSnapshot().catch(nameFile(location))
    const files = { open: () => openObject(target, recordsPathOf(name), { signal }) }
    const source = { ...saved, files, path: recordsPathOf(location) }
    return { source, summary: await checkRecords(source) }
  } catch (error) {
    if (hasCode(error, 'backup-not-found')) return undefined
    throw error
  }
}
