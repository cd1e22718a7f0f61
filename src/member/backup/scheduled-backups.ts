import { join } from 'node:path'
import type { WorkCounts } from '../../api/http/index.js'
import type { FileSystem } from '../../base/disk/file-system.js'
import {
  completeCopy,
  incompleteCopyName,
  makeCopyFolder,
  moveEntries,
  setAsideFolderName,
} from '../../base/disk/set-aside.js'
import { MetastoreError } from '../../base/errors/errors.js'
import type { Logger } from '../../base/logging/logger.js'
import type { Clock, Timer } from '../../base/time/clock.js'
import type { ReplicatedStore } from '../../store/index.js'
import { recordsPathOf, type SavedBackup, saveBackup } from '../../topics/backup/index.js'
import type { Topics } from '../../topics/controller/index.js'
import type {
  ExportRecordsRequest,
  GetClusterStatusResponse,
  MemberStatus,
} from '../../wire/index.js'
import type { BackupConfiguration } from '../configuration/index.js'
import { mayContinue, readLineage } from './backup-lineage.js'

export type BackupCounts = Pick<WorkCounts, 'lastBackupMs' | 'isBackupFailing'>

export interface ScheduledBackupsOptions {
  readonly configuration: BackupConfiguration
  readonly store: Pick<ReplicatedStore, 'snapshot' | 'getRaftStatus' | 'range'>
  readonly topics: Pick<Topics, 'exportRecords'>
  readonly clusterStatus: (signal: AbortSignal) => Promise<GetClusterStatusResponse>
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

/**
 * Names contain a timestamp, so they sort chronologically: metastore-2026-01-31T23-59-59.999Z.db
 */
const namePattern =
  /^metastore-(\d{4}-\d\d-\d\dT\d\d)-(\d\d)-(\d\d\.\d{3}Z)\.db(\.records|\..+\.part)?$/

interface Backup {
  readonly name: string
  readonly dateMs: number
  /** A `part` is a temporary file. */
  readonly kind: 'snapshot' | 'records' | 'part'
}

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
  readonly #options: ScheduledBackupsOptions
  readonly #closing = new AbortController()
  #timer: Timer | undefined
  #checking: Promise<void>
  /** The last backup that this member wrote should have had records, but has none. */
  #lacksRecords = false

  constructor(options: ScheduledBackupsOptions) {
    this.#options = {
      ...options,
      logger: options.logger.with({ caller: 'member/backup/scheduled-backups.ts' }),
    }
    this.#checking = this.#check()
  }

  /** Cancels a backup in progress. Idempotent. */
  async close(): Promise<void> {
    this.#closing.abort(new MetastoreError('server-stopped'))
    this.#timer?.cancel()
    await this.#checking
  }

  /** Writes a backup if one is due and schedules the next check. Never rejects. */
  async #check(): Promise<void> {
    const { configuration, clock, logger, work } = this.#options
    try {
      await this.#saveIfDue()
      work.isBackupFailing = this.#lacksRecords
    } catch (error) {
      if (this.#closing.signal.aborted) return
      work.isBackupFailing = true
      const lastBackup = work.lastBackupMs && new Date(work.lastBackupMs).toISOString()
      logger.error('backup failed', { error, lastBackup: lastBackup ?? 'none' })
    }
    if (this.#closing.signal.aborted) return
    this.#timer = clock.schedule(Math.min(checkIntervalMs, configuration.everyMs), () => {
      this.#checking = this.#check()
    })
  }

  async #saveIfDue(): Promise<void> {
    const { configuration, store, files, dateMs, work, logger, clusterStatus } = this.#options
    const { directory, everyMs } = configuration
    await files.makeDirectory(directory)
    const backups = await this.#list()
    const last = backups.findLast(({ kind }) => kind === 'snapshot')
    work.lastBackupMs = last?.dateMs
    // Another member may have written a complete backup since.
    if (last !== undefined && hasRecords(last, backups)) this.#lacksRecords = false
    const startMs = dateMs()
    const isDue = work.lastBackupMs === undefined || startMs - work.lastBackupMs >= everyMs
    if (!isDue) return
    const { signal } = this.#closing
    const { members } = await clusterStatus(signal)
    if (!writesBackup(store.getRaftStatus().nodeId, members)) return
    // The linearizable read ensures that a follower has every write acknowledged before the file's
    // timestamp.
    await store.range({ key: Buffer.of(0) }, { signal })
    const name = `metastore-${new Date(startMs).toISOString().replaceAll(':', '-')}.db`
    const path = join(directory, name)
    const { revision, sizeBytes, topics, records, deletedTopics } = await this.#save(path)
    const lastAgeSeconds = work.lastBackupMs && Math.round((startMs - work.lastBackupMs) / 1000)
    work.lastBackupMs = startMs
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
    await this.#setUnrelatedAside(path)
    await this.#removeOld()
  }

  /** Retention must not replace the backups of a lost cluster with those of its empty successor. */
  async #setUnrelatedAside(newestPath: string): Promise<void> {
    const { configuration, files, logger } = this.#options
    const { directory } = configuration
    const newest = await readLineage(files, newestPath)
    if (newest === undefined) throw new MetastoreError('disk-failed', `cannot read ${newestPath}`)
    const backups = await this.#list()
    const unrelated: string[] = []
    for (const backup of backups) {
      const path = join(directory, backup.name)
      if (backup.kind !== 'snapshot' || path >= newestPath) continue
      const earlier = await readLineage(files, path)
      if (earlier === undefined || mayContinue(earlier, newest)) continue
      // The records move first, because retention deletes a records file without its snapshot.
      if (hasRecords(backup, backups)) unrelated.push(recordsPathOf(backup.name))
      unrelated.push(backup.name)
    }
    if (unrelated.length === 0) return
    const copies = join(directory, setAsideFolderName)
    const copy = join(copies, incompleteCopyName)
    await makeCopyFolder(files, directory, copy)
    await moveEntries(files, unrelated, directory, copy)
    logger.warn(
      'moved backups aside, because they hold data that this cluster never had or has lost',
      {
        ...(await completeCopy(files, copies)),
      },
    )
  }

  /** An unavailable partition does not prevent the backup of keys. */
  async #save(path: string): Promise<SavedBackup> {
    const { configuration, store, topics, files, logger } = this.#options
    const { signal } = this.#closing
    const exportRecords = (request: ExportRecordsRequest) =>
      topics.exportRecords(request, { signal })
    const saved = await saveBackup({
      files,
      path,
      responses: store.snapshot({ signal }),
      exportRecords: configuration.includesRecords ? exportRecords : undefined,
      onRecordsFailure: (error) => {
        signal.throwIfAborted()
        logger.error('backup of topic records failed; they are left out', { path, error })
      },
    })
    this.#lacksRecords = configuration.includesRecords && saved.records === undefined
    return saved
  }

  /**
   * Removes old backups and files left by crashes. While records cannot be saved, the newest backup
   * that has them is kept too.
   */
  async #removeOld(): Promise<void> {
    const { configuration, files } = this.#options
    const backups = await this.#list()
    const snapshots = backups.filter(({ kind }) => kind === 'snapshot')
    const kept = snapshots.slice(-configuration.keep)
    const complete = this.#lacksRecords && snapshots.findLast((each) => hasRecords(each, backups))
    if (complete) kept.push(complete)
    const keptNames = new Set(kept.flatMap(({ name }) => [name, recordsPathOf(name)]))
    // A snapshot sorts before its records file, so a crash cannot leave it without one.
    for (const { name } of backups) {
      if (!keptNames.has(name)) await files.remove(join(configuration.directory, name))
    }
  }

  /**
   * Lists backups, oldest first. Ignores other files and backups dated far in the future by a wrong
   * clock.
   */
  async #list(): Promise<Backup[]> {
    const { files, configuration } = this.#options
    const names = await files.list(configuration.directory)
    const latestMs = this.#options.dateMs() + configuration.everyMs
    return names.flatMap((name) => {
      const [, hour, minute, second, suffix] = namePattern.exec(name) ?? []
      if (hour === undefined) return []
      const dateMs = Date.parse(`${hour}:${minute}:${second}`)
      const kind = suffix === undefined ? 'snapshot' : suffix === '.records' ? 'records' : 'part'
      return dateMs <= latestMs ? { name, dateMs, kind } : []
    })
  }
}

function hasRecords(snapshot: Backup, backups: readonly Backup[]): boolean {
  return backups.some(({ name }) => name === recordsPathOf(snapshot.name))
}
