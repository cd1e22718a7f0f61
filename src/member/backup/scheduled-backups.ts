import type { WorkCounts } from '../../api/http/index.js'
import {
  type BaseManifest,
  encodeBase,
  listBaseSnapshots,
  type Origin,
  type Position,
} from '../../archive/format/index.js'
import { DirectoryTarget, isS3Url, type Target } from '../../archive/target/index.js'
import { NotWriterError } from '../../archive/writer/index.js'
import { abortable } from '../../base/cancel-signal.js'
import type { FileSystem } from '../../base/disk/file-system.js'
import { hasCode, invariant, MetastoreError } from '../../base/errors/errors.js'
import type { Logger } from '../../base/logging/logger.js'
import { systemRandom } from '../../base/random.js'
import type { Clock, Timer } from '../../base/time/clock.js'
import { EtcdSnapshot } from '../../store/backup/index.js'
import type { ReplicatedStore } from '../../store/index.js'
import type { BaseState, SnapshotOptions } from '../../store/maintenance/snapshots.js'
import { recordsPathOf, type SavedBackup } from '../../topics/backup/index.js'
import type { Topics } from '../../topics/controller/index.js'
import type {
  ExportRecordsRequest,
  GetClusterStatusResponse,
  MemberStatus,
} from '../../wire/index.js'
import type { BackupConfiguration } from '../configuration/index.js'
import { BackupBucket, type BackupOwner } from './backup-bucket.js'
import { BackupDirectory } from './backup-directory.js'
import { type Lineage, mayContinue, readLineage } from './backup-lineage.js'
import { type Backup, type BackupLocation, parseBackupName } from './backup-location.js'
import { withStallLimit } from './stall-limit.js'

export type BackupCounts = Pick<WorkCounts, 'lastBackupMs' | 'isBackupFailing'>

/** The writer of a continuous backup. Each snapshot becomes a base, on which its segments build. */
export interface BaseArchive {
  /** In hexadecimal. */
  readonly clusterId: string
  /** Undefined unless this member writes the archive. Only that member takes snapshots. */
  origin(): Origin | undefined
  /** Awaited between the verification of a snapshot and the upload of its manifest. */
  beforeManifest(position: Position): Promise<void>
  onBase(base: BaseManifest): void
  onFailure?(error: unknown): void
}

export interface ScheduledBackupsOptions {
  readonly configuration: BackupConfiguration
  readonly store: Pick<ReplicatedStore, 'snapshot' | 'getRaftStatus' | 'range'>
  readonly topics: Pick<Topics, 'exportRecords'>
  readonly clusterStatus: (signal: AbortSignal) => Promise<GetClusterStatusResponse>
  /** The configured location, which the caller closes. Required for a bucket. */
  readonly target?: Target
  /** Required for a bucket. */
  readonly owner?: BackupOwner
  readonly archive?: BaseArchive | undefined
  readonly files: FileSystem
  readonly clock: Clock
  /** Wall-clock time in milliseconds since the Unix epoch. */
  readonly dateMs: () => number
  /** Updated with the time of the last successful backup and whether backups are failing. */
  readonly work: BackupCounts
  readonly logger: Logger
}

/** How often to check whether a backup is due. Also the retry delay after a failure. */
const checkIntervalMs = 60_000

/** How long a shutdown waits for a canceled backup, which may be stuck on a network file system. */
const closeTimeoutMs = 5000

/** When another process's temporary file in a shared directory counts as left by a crash. */
const abandonedAfterMs = 60 * 60_000

/**
 * Whether this member should write the backup. Followers are preferred, in ID order, because all
 * writes wait for the leader. A member is skipped while it is down or its backups fail. A failing
 * member still retries, since the others may fail too.
 */
export function writesBackup(ownId: bigint, members: readonly MemberStatus[]): boolean {
  const able = members.filter(({ memberId, status, backups }) => {
    if (status === undefined || status.leader === 0n || status.isLearner) return false
    return memberId === ownId || backups?.failing === false
  })
  const writer = able.find(({ memberId, status }) => status?.leader !== memberId) ?? able[0]
  return writer?.memberId === ownId
}

/**
 * Writes a backup whenever the newest one in the directory is old enough, on one member per
 * cluster. The schedule therefore survives restarts, and another member can take over if the
 * directory is shared.
 */
export class ScheduledBackups {
  readonly #options: ScheduledBackupsOptions & { readonly target: Target }
  readonly #closing = new AbortController()
  readonly #location: BackupLocation
  #timer: Timer | undefined
  /** Settles after all checks and backups that were started. Never rejects. */
  #queue: Promise<unknown> = Promise.resolve()
  /** The last backup that this member wrote should have had records, but has none. */
  #lacksRecords = false
  /** The snapshots that this process has begun, and that are not bases. */
  #ownNames: string[] = []

  constructor(options: ScheduledBackupsOptions) {
    const logger = options.logger.with({ caller: 'member/backup/scheduled-backups.ts' })
    const { configuration, files, owner, dateMs } = options
    const { directory } = configuration
    const target = options.target ?? new DirectoryTarget(directory, files, systemRandom)
    this.#options = { ...options, target, logger }
    if (isS3Url(directory)) {
      invariant(owner !== undefined && options.target !== undefined, 'a bucket has an owner')
      const { signal } = this.#closing
      this.#location = new BackupBucket({ target, owner, dateMs, logger, signal })
    } else this.#location = new BackupDirectory(directory, files, logger)
    void this.#enqueue(() => this.#check())
  }

  /**
   * Writes a backup and its base manifest, whether or not one is due. Waits for a backup in
   * progress first.
   * @throws MetastoreError `backup-failed` if this member does not write the archive, or any error
   * from the store or the target
   */
  takeBase(signal?: AbortSignal): Promise<BaseManifest> {
    const stopped = AbortSignal.any([this.#closing.signal, ...(signal ? [signal] : [])])
    const taking = this.#enqueue(async () => {
      stopped.throwIfAborted()
      const origin = this.#options.archive?.origin()
      if (origin === undefined) throw new NotWriterError()
      const { name, base } = await this.#backUp(origin, stopped)
      invariant(base !== undefined, 'a backup with an origin is a base')
      await this.#applyRetention(name).catch((error: unknown) => {
        if (!stopped.aborted) this.#options.logger.warn('failed to remove old backups', { error })
      })
      return base
    })
    return abortable(taking, stopped)
  }

  /** Cancels a backup in progress. Idempotent. */
  async close(): Promise<void> {
    this.#closing.abort(new MetastoreError('server-stopped'))
    this.#timer?.cancel()
    await new Promise<void>((resolve) => {
      const timeout = this.#options.clock.schedule(closeTimeoutMs, resolve)
      void this.#queue.then(() => {
        timeout.cancel()
        resolve()
      })
    })
  }

  #enqueue<T>(work: () => Promise<T>): Promise<T> {
    const result = this.#queue.then(work)
    this.#queue = result.catch(() => {})
    return result
  }

  /** Writes a backup if one is due and schedules the next check. Never rejects. */
  async #check(): Promise<void> {
    const { configuration, clock, logger, work } = this.#options
    try {
      await this.#saveIfDue().catch((error: unknown) => {
        if (!(error instanceof NotWriterError)) throw error
      })
      work.isBackupFailing = this.#lacksRecords
    } catch (error) {
      if (this.#closing.signal.aborted) return
      work.isBackupFailing = true
      this.#options.archive?.onFailure?.(error)
      const lastBackup = work.lastBackupMs && new Date(work.lastBackupMs).toISOString()
      logger.error('backup failed', { error, lastBackup: lastBackup ?? 'none' })
    }
    if (this.#closing.signal.aborted) return
    this.#timer = clock.schedule(Math.min(checkIntervalMs, configuration.everyMs), () => {
      void this.#enqueue(() => this.#check())
    })
  }

  async #saveIfDue(): Promise<void> {
    const { configuration, archive, store, dateMs, work, clusterStatus } = this.#options
    const { signal } = this.#closing
    const backups = await this.#list()
    const last = await this.#lastOf(backups)
    work.lastBackupMs = last?.dateMs
    // Another member may have written a complete backup since.
    if (last !== undefined && hasRecords(last, backups)) this.#lacksRecords = false
    if (last !== undefined && dateMs() - last.dateMs < configuration.everyMs) return
    const origin = archive?.origin()
    if (origin === undefined) {
      if (archive !== undefined) return
      const { members } = await clusterStatus(signal)
      if (!writesBackup(store.getRaftStatus().nodeId, members)) return
    }
    const { name } = await this.#backUp(origin, signal)
    await this.#applyRetention(name)
  }

  /** The backup that the schedule counts from. An archive needs bases of its own timeline. */
  async #lastOf(backups: readonly Backup[]): Promise<Backup | undefined> {
    const { archive, target } = this.#options
    const timeline = archive?.origin()?.timeline
    const bases =
      timeline === undefined
        ? undefined
        : await listBaseSnapshots(target, this.#closing.signal, timeline)
    return backups.findLast(({ kind, name }) => kind === 'snapshot' && (bases?.has(name) ?? true))
  }

  /** With an origin, the backup becomes a base. */
  async #backUp(
    origin: Origin | undefined,
    signal: AbortSignal,
  ): Promise<{ name: string; base?: BaseManifest }> {
    const { store, dateMs, work } = this.#options
    const startMs = dateMs()
    // The linearizable read ensures that a follower has every write acknowledged before the file's
    // timestamp.
    await store.range({ key: Buffer.of(0) }, { signal })
    const name = await this.#location.reserve(startMs)
    if (origin !== undefined) this.#ownNames.push(name)
    let state: BaseState | undefined
    const onBaseState = (captured: BaseState) => {
      state = captured
    }
    const saved = await this.#save(name, signal, origin && onBaseState)
    const base =
      origin &&
      state &&
      (await this.#writeManifest(origin, name, state, signal).catch(async (error: unknown) => {
        // Otherwise each retry would add a snapshot.
        await this.#applyRetention(name).catch(() => {})
        throw error
      }))
    this.#logSaved(
      name,
      saved,
      work.lastBackupMs && Math.round((startMs - work.lastBackupMs) / 1000),
    )
    work.lastBackupMs = startMs
    return base === undefined ? { name } : { name, base }
  }

  #logSaved(name: string, saved: SavedBackup, lastAgeSeconds: number | undefined): void {
    const { configuration, logger } = this.#options
    const { revision, sizeBytes, topics, records, deletedTopics } = saved
    const path = this.#location.locate(name)
    logger.info('saved backup', {
      path,
      revision,
      sizeBytes,
      lastAgeSeconds,
      records: records?.records,
    })
    if (topics > 0 && !configuration.includesRecords) {
      logger.warn('topic records are left out of the backup; set --backup-include-records', {
        path,
        topics,
      })
    }
    for (const topic of deletedTopics) {
      logger.warn('topic was deleted during the backup, so records are missing from it', {
        path,
        topic,
      })
    }
  }

  /** An unavailable partition does not prevent the backup of keys. */
  async #save(
    name: string,
    signal: AbortSignal,
    onBaseState: ((state: BaseState) => void) | undefined,
  ): Promise<SavedBackup> {
    const { configuration, store, topics, clock, logger } = this.#options
    const path = this.#location.locate(name)
    const exportRecords = (request: ExportRecordsRequest) =>
      topics.exportRecords(request, { signal })
    const records = {
      exportRecords: configuration.includesRecords ? exportRecords : undefined,
      onRecordsFailure: (error: unknown) => {
        signal.throwIfAborted()
        logger.error('backup of topic records failed; they are left out', { path, error })
      },
    }
    const options: SnapshotOptions = { signal, onBaseState }
    const saved = await withStallLimit(store.snapshot(options), clock, (responses, stalled) =>
      this.#location.save(name, { responses, ...records }, AbortSignal.any([signal, stalled])),
    )
    this.#lacksRecords = configuration.includesRecords && saved.records === undefined
    return saved
  }

  async #writeManifest(
    origin: Origin,
    snapshot: string,
    state: BaseState,
    signal: AbortSignal,
  ): Promise<BaseManifest> {
    const { archive, target } = this.#options
    invariant(archive !== undefined, 'only an archive has an origin')
    const { index, term, revision, timeMs, compactedRevision: compactRevision } = state
    const file = await this.#location.read(snapshot, async (file) => {
      const checksum = await (await EtcdSnapshot.open(file)).checksum()
      invariant(checksum !== undefined, 'a saved snapshot has a checksum')
      return { sizeBytes: await file.size(), sha256: checksum.toString('hex') }
    })
    const base: BaseManifest = {
      timeline: origin.timeline,
      writer: origin.writer,
      clusterId: archive.clusterId,
      snapshot,
      position: { index, term, revision, timeMs },
      ...file,
      hashes: (['keys', 'all'] as const).map((kind) => ({
        kind,
        index,
        revision,
        compactRevision,
        hash: state.hashes[kind],
      })),
    }
    await abortable(archive.beforeManifest(base.position), signal)
    const { key, bytes } = encodeBase(base, state.applyState)
    await target.put(key, bytes, { signal })
    archive.onBase(base)
    return base
  }

  /** Bases are left to the retention of their archive, even if this member does not write one. */
  async #applyRetention(newest: string): Promise<void> {
    const all = await this.#list()
    const bases = await listBaseSnapshots(this.#options.target, this.#closing.signal)
    const protectedNames = new Set([...bases].flatMap((name) => [name, recordsPathOf(name)]))
    const plain = all.filter(({ name }) => !protectedNames.has(name))
    this.#ownNames = this.#ownNames.filter((own) => plain.some(({ name }) => name.startsWith(own)))
    const backups = plain.filter((backup) => this.#mayRemove(backup))
    const unrelated = await this.#findUnrelated(backups, newest)
    if (unrelated.length > 0) await this.#location.setAside(unrelated)
    await this.#removeOld(backups.filter(({ name }) => !unrelated.includes(name)))
  }

  /**
   * A bucket lists only this cluster's files. In a directory, a snapshot without a base manifest may
   * be anyone's, so an archive leaves it alone unless this process wrote it.
   */
  #mayRemove({ name, dateMs, kind }: Backup): boolean {
    const { archive, configuration, dateMs: nowMs } = this.#options
    if (archive === undefined || isS3Url(configuration.directory)) return true
    if (this.#ownNames.some((own) => name.startsWith(own))) return true
    return kind === 'part' && nowMs() - dateMs >= abandonedAfterMs
  }

  /** Retention must not replace the backups of a lost cluster with those of its empty successor. */
  async #findUnrelated(backups: readonly Backup[], newestName: string): Promise<string[]> {
    const newest = await this.#readLineage(newestName)
    if (newest === undefined) {
      throw new MetastoreError('disk-failed', `cannot read ${this.#location.locate(newestName)}`)
    }
    const unrelated: string[] = []
    for (const backup of backups) {
      if (backup.kind !== 'snapshot' || backup.name >= newestName) continue
      const earlier = await this.#readLineage(backup.name)
      if (earlier === undefined || mayContinue(earlier, newest)) continue
      // The records move first, because retention deletes a records file without its snapshot.
      if (hasRecords(backup, backups)) unrelated.push(recordsPathOf(backup.name))
      unrelated.push(backup.name)
    }
    return unrelated
  }

  /** Returns undefined if the file is not a readable snapshot. A failed request proves nothing. */
  #readLineage(name: string): Promise<Lineage | undefined> {
    return this.#location.read(name, readLineage).catch((error: unknown) => {
      this.#closing.signal.throwIfAborted()
      if (hasCode(error, 'backup-denied', 'backup-unreachable', 'backup-failed')) throw error
      return undefined
    })
  }

  /**
   * Removes old backups and files left by crashes. While records cannot be saved, the newest backup
   * that has them is kept too.
   */
  async #removeOld(backups: readonly Backup[]): Promise<void> {
    const snapshots = backups.filter(({ kind }) => kind === 'snapshot')
    const kept = snapshots.slice(-this.#options.configuration.keep)
    const complete = this.#lacksRecords && snapshots.findLast((each) => hasRecords(each, backups))
    if (complete) kept.push(complete)
    const keptNames = new Set(kept.flatMap(({ name }) => [name, recordsPathOf(name)]))
    // A snapshot sorts before its records file, so a crash cannot leave it without one.
    for (const { name } of backups) {
      this.#closing.signal.throwIfAborted()
      if (!keptNames.has(name)) await this.#location.remove(name)
    }
  }

  /**
   * Lists backups, oldest first. Ignores other files and backups dated far in the future by a wrong
   * clock.
   */
  async #list(): Promise<Backup[]> {
    const names = await this.#location.list()
    const latestMs = this.#options.dateMs() + this.#options.configuration.everyMs
    return names
      .flatMap((name) => parseBackupName(name) ?? [])
      .filter(({ dateMs }) => dateMs <= latestMs)
  }
}

function hasRecords(snapshot: Backup, backups: readonly Backup[]): boolean {
  return backups.some(({ name }) => name === recordsPathOf(snapshot.name))
}
