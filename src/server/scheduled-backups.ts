import { join } from 'node:path'
import { writeSnapshotFile } from '../backup/index.js'
import type { Clock, Timer } from '../base/clock.js'
import { MetastoreError } from '../base/errors.js'
import type { FileSystem } from '../base/file-system.js'
import type { Logger } from '../base/logger.js'
import type { WorkCounts } from '../http/index.js'
import type { ReplicatedStore } from '../store/index.js'
import type { GetClusterStatusResponse, MemberStatus } from '../wire/index.js'
import type { BackupConfiguration } from './configuration/index.js'

export type BackupCounts = Pick<WorkCounts, 'lastBackupMs' | 'isBackupFailing'>

export interface ScheduledBackupsOptions {
  readonly configuration: BackupConfiguration
  readonly store: Pick<ReplicatedStore, 'snapshot' | 'getRaftStatus' | 'range'>
  readonly clusterStatus: (signal: AbortSignal) => Promise<GetClusterStatusResponse>
  readonly files: FileSystem
  readonly clock: Clock
  /** The time of day, in milliseconds since 1970. */
  readonly dateMs: () => number
  /** Is told when the last good backup was made, and whether the next one fails. */
  readonly work: BackupCounts
  readonly logger: Logger
}

/** How often a member looks whether a backup is due. After a failed one this is the time to the next attempt. */
const checkIntervalMs = 60_000

/** Names are times, so that their order is that of the backups: metastore-2026-01-31T23-59-59.999Z.db */
const namePattern = /^metastore-(\d{4}-\d\d-\d\dT\d\d)-(\d\d)-(\d\d\.\d{3}Z)\.db(\..+\.part)?$/

interface Backup {
  readonly name: string
  readonly dateMs: number
  readonly isPart: boolean
}

/**
 * Whether it is this member's turn. Followers come first, by id, because all writes wait for the leader. A member is
 * passed over while it is down or its backups fail; in the second case it goes on trying, for the others may fail too.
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
 * Writes a backup whenever the newest one in the directory is old enough. Of a cluster's members one does. A restart
 * therefore changes nothing, and another member goes on where the last one was, if they share the directory.
 */
export class ScheduledBackups {
  readonly #options: ScheduledBackupsOptions
  readonly #closing = new AbortController()
  #timer: Timer | undefined
  #checking: Promise<void>

  constructor(options: ScheduledBackupsOptions) {
    this.#options = {
      ...options,
      logger: options.logger.with({ caller: 'server/scheduled-backups.ts' }),
    }
    this.#checking = this.#check()
  }

  /** Gives up a backup under way. Idempotent. */
  async close(): Promise<void> {
    this.#closing.abort(new MetastoreError('server-stopped'))
    this.#timer?.cancel()
    await this.#checking
  }

  /** Looks whether a backup is due, makes it, and sees to the next look. Never rejects. */
  async #check(): Promise<void> {
    const { configuration, clock, logger, work } = this.#options
    try {
      await this.#saveIfDue()
      work.isBackupFailing = false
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
    work.lastBackupMs = (await this.#list()).findLast(({ isPart }) => !isPart)?.dateMs
    const startMs = dateMs()
    const isDue = work.lastBackupMs === undefined || startMs - work.lastBackupMs >= everyMs
    if (!isDue) return
    const { signal } = this.#closing
    const { members } = await clusterStatus(signal)
    if (!writesBackup(store.getRaftStatus().nodeId, members)) return
    // After a linearizable read, a follower has all that was acknowledged before the time in the file's name.
    await store.range({ key: Buffer.of(0) }, { signal })
    const name = `metastore-${new Date(startMs).toISOString().replaceAll(':', '-')}.db`
    const path = join(directory, name)
    const responses = store.snapshot({ signal })
    const { revision, sizeBytes } = await writeSnapshotFile({ files, path, responses })
    const lastAgeSeconds = work.lastBackupMs && Math.round((startMs - work.lastBackupMs) / 1000)
    work.lastBackupMs = startMs
    logger.info('saved backup', { path, revision, sizeBytes, lastAgeSeconds })
    await this.#removeOld()
  }

  /** Removes all but the newest ones, and what crashes have left unfinished. */
  async #removeOld(): Promise<void> {
    const { configuration, files } = this.#options
    const backups = await this.#list()
    const old = backups.filter(({ isPart }) => !isPart).slice(0, -configuration.keep)
    for (const { name } of [...old, ...backups.filter(({ isPart }) => isPart)]) {
      await files.remove(join(configuration.directory, name))
    }
  }

  /** The oldest first. Other files are left alone, and so are backups that a wrong clock has dated far ahead. */
  async #list(): Promise<Backup[]> {
    const { files, configuration } = this.#options
    const names = await files.list(configuration.directory)
    const latestMs = this.#options.dateMs() + configuration.everyMs
    return names.flatMap((name) => {
      const [, hour, minute, second, part] = namePattern.exec(name) ?? []
      if (hour === undefined) return []
      const dateMs = Date.parse(`${hour}:${minute}:${second}`)
      return dateMs <= latestMs ? { name, dateMs, isPart: part !== undefined } : []
    })
  }
}
