import { snapshotName } from '../../archive/format/index.js'
import type { Target, TargetOptions } from '../../archive/target/index.js'
import type { FileHandle } from '../../base/disk/file-system.js'
import type { Logger } from '../../base/logging/logger.js'
import { recordsPathOf, type SavedBackup } from '../../topics/backup/index.js'
import { type BackupLocation, type BackupSource, parseBackupName } from './backup-location.js'
import { openObject } from './object-file.js'
import { uploadBackup } from './upload-backup.js'

/** Cluster IDs follow from the flags, so only the random directory IDs tell clusters apart. */
export interface BackupOwner {
  readonly directoryId: bigint
  /** Its directory owns the finished backups, which outlive the member that wrote them. */
  readonly bootstrap?: { readonly directoryId: bigint } | undefined
  isOfCluster(directoryId: bigint): boolean
}

export interface BackupBucketOptions {
  readonly target: Target
  readonly owner: BackupOwner
  readonly dateMs: () => number
  readonly logger: Logger
  readonly signal: AbortSignal
}

const markerFolder = 'owners'
const markerPattern = /^(.+\.db)\.([\da-f]{1,16})(\.part)?$/
/** When another member's unfinished upload counts as abandoned. */
const abandonedAfterMs = 24 * 3_600_000

interface Marker {
  readonly name: string
  readonly snapshot: string
  readonly directoryId: bigint
  readonly isVerified: boolean
}

/**
 * Scheduled backups in an object store, which has no rename and may be shared by several clusters.
 * Empty objects in `owners/` record who wrote each snapshot: `<snapshot>.<directory ID>.part`
 * reserves the name, and `<snapshot>.<bootstrap ID>` replaces it once the snapshot is verified.
 * Objects without a marker of this cluster are never counted or touched.
 */
export class BackupBucket implements BackupLocation {
  readonly #options: BackupBucketOptions
  readonly #target: Target
  readonly #call: TargetOptions

  constructor(options: BackupBucketOptions) {
    this.#options = options
    this.#target = options.target
    this.#call = { signal: options.signal }
  }

  locate(name: string): string {
    return this.#target.locate(name)
  }

  /** An abandoned upload, or a marker without its snapshot, is listed as a `.part` file. */
  async list(): Promise<string[]> {
    const { owner, dateMs } = this.#options
    // Markers first: a snapshot is older than the marker that says that it is verified.
    const markers = (await this.#markers()).filter((each) => owner.isOfCluster(each.directoryId))
    const objects = new Set(await this.#target.list('', this.#call))
    const names = markers.flatMap(({ name, snapshot, directoryId, isVerified }) => {
      if (isVerified && !objects.has(snapshot)) return [`${name}.part`]
      if (isVerified) return [snapshot, recordsPathOf(snapshot)].filter((each) => objects.has(each))
      const ageMs = dateMs() - (parseBackupName(snapshot)?.dateMs ?? Number.NaN)
      return directoryId === owner.directoryId || ageMs > abandonedAfterMs ? [name] : []
    })
    return [...new Set(names)].sort()
  }

  /** Of two writers that reserve one name, at least one sees the other's marker and moves on. */
  async reserve(dateMs: number): Promise<string> {
    const stepMs = 1 + Number(this.#options.owner.directoryId % 499n)
    for (let at = dateMs; ; at += stepMs) {
      const name = snapshotName(at)
      if ((await this.#target.size(name, this.#call)) !== undefined) continue
      const marker = `${markerOf(name, this.#options.owner)}.part`
      await this.#mark(marker)
      const markers = await this.#markers()
      if (markers.every((each) => each.snapshot !== name || each.name === marker)) return name
      await this.#unmark(marker)
    }
  }

  async save(name: string, source: BackupSource, signal: AbortSignal): Promise<SavedBackup> {
    const { owner } = this.#options
    try {
      const saved = await uploadBackup(this.#target, name, source, { signal })
      await this.#mark(markerOf(name, owner.bootstrap ?? owner))
      return saved
    } finally {
      // If this fails too, retention tries again after the next backup.
      await this.remove(`${markerOf(name, owner)}.part`).catch(() => {})
    }
  }

  async read<T>(name: string, read: (file: FileHandle) => Promise<T>): Promise<T> {
    return read(await openObject(this.#target, name, this.#call))
  }

  /** Gives up the ownership of the backups, which stay where they are. */
  async setAside(names: readonly string[]): Promise<void> {
    const { owner, logger } = this.#options
    // A reservation without its verified marker would look like an abandoned upload.
    const markers = (await this.#markers()).sort((a, b) => +a.isVerified - +b.isVerified)
    for (const { name, snapshot, directoryId } of markers) {
      if (names.includes(snapshot) && owner.isOfCluster(directoryId)) await this.#unmark(name)
    }
    logger.warn(
      'backups are exempt from retention, because they hold data that this cluster never had or has lost',
      { path: this.#target.locate(), names: names.join(', ') },
    )
  }

  /** A deleted snapshot's marker is listed as a `.part` file afterwards. */
  async remove(name: string): Promise<void> {
    const part = parseMarker(name)
    if (part === undefined) return this.#target.delete(name, this.#call)
    const { snapshot, directoryId } = part
    const all = (await this.#markers()).filter((each) => each.snapshot === snapshot)
    const own = all.filter((each) =>
      each.isVerified
        ? this.#options.owner.isOfCluster(each.directoryId)
        : each.directoryId === directoryId,
    )
    const exists = (await this.#target.size(snapshot, this.#call)) !== undefined
    if (exists && own.some(({ isVerified }) => isVerified)) return this.#unmark(name)
    if (all.length > 0 && own.length === all.length) {
      await this.#target.delete(snapshot, this.#call)
      await this.#target.delete(recordsPathOf(snapshot), this.#call)
    }
    for (const each of own) await this.#unmark(each.name)
  }

  async #markers(): Promise<Marker[]> {
    const names = await this.#target.list(markerFolder, this.#call)
    return names.flatMap((name) => parseMarker(name) ?? [])
  }

  #mark(name: string): Promise<void> {
    return this.#target.put(`${markerFolder}/${name}`, new Uint8Array(), this.#call)
  }

  #unmark(name: string): Promise<void> {
    return this.#target.delete(`${markerFolder}/${name}`, this.#call)
  }
}

function markerOf(snapshot: string, { directoryId }: Pick<BackupOwner, 'directoryId'>): string {
  return `${snapshot}.${directoryId.toString(16)}`
}

function parseMarker(name: string): Marker | undefined {
  const [, snapshot, id, part] = markerPattern.exec(name) ?? []
  if (snapshot === undefined) return undefined
  return { name, snapshot, directoryId: BigInt(`0x${id}`), isVerified: part === undefined }
}
