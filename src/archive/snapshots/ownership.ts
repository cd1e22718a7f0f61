import { snapshotDateMs, snapshotName } from '../format/index.js'
import type { Target, TargetOptions } from '../target/index.js'

/** Cluster IDs follow from the flags, so only the random directory IDs tell clusters apart. */
export interface BackupOwner {
  readonly directoryId: bigint
  /** Its directory owns the finished backups, which outlive the member that wrote them. */
  readonly bootstrap?: { readonly directoryId: bigint } | undefined
  isOfCluster(directoryId: bigint): boolean
}

/** A cluster's view of a target, which other clusters may share. */
export interface SharedTarget {
  readonly target: Target
  readonly owner: BackupOwner
  /** Wall-clock time in milliseconds since the Unix epoch. */
  readonly dateMs: () => number
  readonly signal: AbortSignal
}

/**
 * - `saved`: this cluster's, and verified.
 * - `deleted`: was saved, but the snapshot is gone.
 * - `uploading`: another member of this cluster may still be writing it.
 * - `failed`: an attempt of this cluster that will never finish.
 * - `foreign`: has a marker of another cluster.
 * - `unowned`: has no marker.
 */
export type BackupState = 'saved' | 'deleted' | 'uploading' | 'failed' | 'foreign' | 'unowned'

/** Everything in a target that is named after one snapshot. */
export interface Backup {
  readonly snapshot: string
  readonly dateMs: number
  readonly state: BackupState
  /** The snapshot, its records and their temporary files, as far as they exist. */
  readonly files: readonly string[]
  /** The keys of this cluster's reservations that are no longer needed. */
  readonly reservations: readonly string[]
  /** The keys of the markers that make it this cluster's. */
  readonly markers: readonly string[]
}

interface Marker {
  readonly key: string
  readonly snapshot: string
  readonly directoryId: bigint
  readonly isVerified: boolean
}

const markerFolder = 'owners'
/** The temporary file of a marker counts as a reservation. */
const markerPattern = /^(.+?\.db)\.([\da-f]{1,16})((?:\..+)?\.part)?$/
const filePattern = /^(.+?\.db)(?:\.records|\..+\.part)?$/
/** When another member's unfinished upload counts as failed. */
const abandonedAfterMs = 24 * 3_600_000

/**
 * Lists the backups in a target, oldest first. Empty objects in `owners/` record who wrote each:
 * `<snapshot>.<directory ID>.part` reserves the name, and `<snapshot>.<bootstrap ID>` follows once
 * the snapshot is verified. This member must not be writing a backup.
 * @param isStale whether another member's upload has stayed unfinished for long, whatever its date
 */
export async function listBackups(
  shared: SharedTarget,
  isStale: (snapshot: string) => boolean = () => false,
): Promise<Backup[]> {
  const found = new Map<string, { files: string[]; markers: Marker[] }>()
  const entryOf = (snapshot: string) => found.getOrInsert(snapshot, { files: [], markers: [] })
  // Markers first: a snapshot is older than the marker that says that it is verified.
  for (const marker of await listMarkers(shared)) entryOf(marker.snapshot).markers.push(marker)
  for (const name of await shared.target.list('', { signal: shared.signal })) {
    const snapshot = filePattern.exec(name)?.[1]
    if (snapshot !== undefined) entryOf(snapshot).files.push(name)
  }
  return [...found]
    .flatMap(
      ([snapshot, { files, markers }]) =>
        classify(shared, snapshot, files, markers, isStale(snapshot)) ?? [],
    )
    .sort((a, b) => a.dateMs - b.dateMs)
}

function classify(
  { owner, dateMs: nowMs }: SharedTarget,
  snapshot: string,
  files: readonly string[],
  all: readonly Marker[],
  isStale: boolean,
): Backup | undefined {
  const dateMs = snapshotDateMs(snapshot)
  if (dateMs === undefined) return undefined
  const own = all.filter(({ directoryId }) => owner.isOfCluster(directoryId))
  const markers = own.filter(({ isVerified }) => isVerified).map(({ key }) => key)
  const isOver = markers.length > 0 || (isStale && nowMs() - dateMs > abandonedAfterMs)
  const reservations = own
    .filter((each) => !each.isVerified && (isOver || each.directoryId === owner.directoryId))
    .map(({ key }) => key)
  let state: BackupState
  if (markers.length > 0) state = files.includes(snapshot) ? 'saved' : 'deleted'
  else if (all.length === 0) state = 'unowned'
  else if (own.length < all.length) state = 'foreign'
  else state = reservations.length === own.length ? 'failed' : 'uploading'
  return { snapshot, dateMs, state, files, reservations, markers }
}

/**
 * Returns an unused name for a snapshot taken at about `dateMs`. Of two writers that reserve one
 * name, at least one sees the other's marker and moves on. Retention deletes the reservations.
 */
export async function reserveName(shared: SharedTarget, dateMs: number): Promise<string> {
  const { target, owner, signal } = shared
  const stepMs = 1 + Number(owner.directoryId % 499n)
  for (let at = dateMs; ; at += stepMs) {
    const name = snapshotName(at)
    if ((await target.size(name, { signal })) !== undefined) continue
    const key = `${markerKey(name, owner.directoryId)}.part`
    await target.put(key, new Uint8Array(), { signal })
    const markers = await listMarkers(shared)
    if (markers.every((each) => each.snapshot !== name || each.key === key)) return name
  }
}

/** Records that a verified snapshot is this cluster's. */
export function markSaved({ target, owner, signal }: SharedTarget, name: string): Promise<void> {
  const { directoryId } = owner.bootstrap ?? owner
  return target.put(markerKey(name, directoryId), new Uint8Array(), { signal })
}

/** Returns the verified snapshots of the cluster that wrote `snapshot`. */
export async function listOwnedAlike(
  target: Target,
  snapshot: string,
  signal?: AbortSignal,
): Promise<Set<string>> {
  const markers = (await listMarkers({ target, signal })).filter(({ isVerified }) => isVerified)
  const owner = markers.find((each) => each.snapshot === snapshot)?.directoryId
  return new Set(markers.flatMap((each) => (each.directoryId === owner ? each.snapshot : [])))
}

/** Returns each owner's newest verified snapshot, and every snapshot without a marker. Newest first. */
export async function listLatestSnapshots(target: Target, signal: AbortSignal): Promise<string[]> {
  const markers = await listMarkers({ target, signal })
  const names = (await target.list('', { signal })).filter(
    (name) => snapshotDateMs(name) !== undefined,
  )
  const marked = new Set(markers.map(({ snapshot }) => snapshot))
  const owners = new Map(
    markers.filter(({ isVerified }) => isVerified).map((each) => [each.snapshot, each.directoryId]),
  )
  const latest = new Map<bigint | string, string>()
  for (const name of names.sort()) {
    const owner = marked.has(name) ? owners.get(name) : name
    if (owner !== undefined) latest.set(owner, name)
  }
  return [...latest.values()].sort().reverse()
}

function markerKey(snapshot: string, directoryId: bigint): string {
  return `${markerFolder}/${snapshot}.${directoryId.toString(16)}`
}

async function listMarkers({
  target,
  signal,
}: TargetOptions & { readonly target: Target }): Promise<Marker[]> {
  return (await target.list(markerFolder, { signal })).flatMap((name) => {
    const [, snapshot, id, part] = markerPattern.exec(name) ?? []
    if (snapshot === undefined) return []
    const key = `${markerFolder}/${name}`
    return { key, snapshot, directoryId: BigInt(`0x${id}`), isVerified: part === undefined }
  })
}
