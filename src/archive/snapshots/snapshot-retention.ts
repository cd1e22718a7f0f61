import { MetastoreError } from '../../base/errors/errors.js'
import type { Logger } from '../../base/logging/logger.js'
import { backoffBoundMs } from '../../base/time/backoff.js'
import type { Clock } from '../../base/time/clock.js'
import { findExpired, listBaseSnapshots, recordsName } from '../format/index.js'
import { isAccessFailure, openObject } from '../target/index.js'
import { type Fingerprint, mayContinue, readFingerprint } from './fingerprint.js'
import { type Backup, listBackups, type SharedTarget } from './ownership.js'

export interface SnapshotRetentionOptions extends SharedTarget {
  readonly configuration: {
    readonly everyMs: number
    readonly keep: number
    readonly includesRecords: boolean
  }
  readonly clock: Pick<Clock, 'nowMs'>
  readonly logger: Logger
}

/** How long the upload of a manifest may still take effect after it has failed. */
const lateManifestMs = 60_000
/** The failed attempts that cannot be deleted, from which on the pause between attempts doubles. */
const maxPromptAttempts = 3
const firstPauseMs = 60_000
/** To a member whose wall clock is far ahead, an upload that has just begun looks abandoned. */
const staleUploadMs = 3_600_000

/**
 * Applies `--backup-keep` to the snapshots that this cluster owns, and deletes what its failed
 * attempts left. Bases are left to the retention of their archive, even if this member writes none.
 */
export class SnapshotRetention {
  readonly #options: SnapshotRetentionOptions
  /** Snapshots that were meant to be bases, with the time at which their manifest failed. */
  readonly #failedBases = new Map<string, number>()
  /** When each unfinished upload of another member was first listed. */
  #uploads = new Map<string, number>()
  #reportedUnowned = 0
  #hasReportedForeign = false

  constructor(options: SnapshotRetentionOptions) {
    this.#options = options
  }

  /** Oldest first. Ignores backups that a wrong clock has dated far in the future. */
  async list(): Promise<Backup[]> {
    const { clock, dateMs, configuration } = this.#options
    const nowMs = clock.nowMs()
    const seenMs = (snapshot: string) => this.#uploads.get(snapshot) ?? nowMs
    const backups = await listBackups(
      this.#options,
      (name) => nowMs - seenMs(name) >= staleUploadMs,
    )
    const unfinished = backups.filter(({ state }) => state === 'uploading' || state === 'failed')
    this.#uploads = new Map(unfinished.map(({ snapshot }) => [snapshot, seenMs(snapshot)]))
    return backups.filter((backup) => backup.dateMs <= dateMs() + configuration.everyMs)
  }

  /**
   * Deletes what earlier attempts left, which may be taking the room for the next one.
   * @throws MetastoreError `backup-failed` if it cannot, and the next attempt should wait
   */
  async beforeAttempt(): Promise<void> {
    const { dateMs, configuration, signal } = this.#options
    const backups = await this.list()
    await this.#sweep(backups).catch((cause: unknown) => {
      signal.throwIfAborted()
      const failed = backups
        .slice(backups.findLastIndex(({ state }) => state === 'saved') + 1)
        .filter(({ state }) => state === 'failed')
      const last = failed.at(-1)
      if (last === undefined || failed.length < maxPromptAttempts) return
      const backoff = { firstMs: firstPauseMs, maxMs: configuration.everyMs }
      const nextMs = last.dateMs + backoffBoundMs(backoff, failed.length - maxPromptAttempts)
      if (dateMs() >= nextMs) return
      const message = `the files of ${failed.length} failed backups cannot be deleted; the next attempt waits until they are, or until ${new Date(nextMs).toISOString()}`
      throw new MetastoreError('backup-failed', message, { cause })
    })
  }

  /** Never rejects: the attempt's own error matters more, and the next one tries again. */
  async afterFailure(): Promise<void> {
    await this.list()
      .then((backups) => this.#sweep(backups))
      .catch(() => {})
  }

  /** A verified snapshot got no manifest. It stays until a newer snapshot replaces it. */
  async afterFailedManifest(snapshot: string): Promise<void> {
    this.#failedBases.set(snapshot, this.#options.dateMs())
    await this.afterBackup(snapshot)
  }

  /** Never rejects: the backup is good even if older ones cannot be deleted. */
  async afterBackup(newest: string, hasTopics = true): Promise<void> {
    const { logger, signal } = this.#options
    await this.#apply(newest, hasTopics).catch((error: unknown) => {
      if (!signal.aborted) logger.warn('failed to remove old backups', { error })
    })
  }

  async #apply(newest: string, hasTopics: boolean): Promise<void> {
    const { target, signal } = this.#options
    const backups = await this.list()
    const bases = await listBaseSnapshots(target, signal)
    const plain = backups.filter(({ snapshot }) => !bases.has(snapshot))
    this.#reportOthers(plain)
    const saved = plain.filter(({ state }) => state === 'saved')
    const own = await this.#disownUnrelated(saved, newest)
    const isComplete =
      !hasTopics || backups.some(({ files }) => files.includes(recordsName(newest)))
    for (const { snapshot, files, markers } of await this.#findExpired(own, newest, isComplete)) {
      // The markers go last, because they are the proof that the files are ours.
      await this.#delete(new Set([snapshot, ...files, ...markers]))
    }
    await this.#sweep(backups)
  }

  /** Failed bases are counted separately, so that retries cannot displace the rest. */
  async #findExpired(
    own: readonly Backup[],
    newest: string,
    isComplete: boolean,
  ): Promise<Backup[]> {
    const {
      configuration: { keep, includesRecords },
      dateMs,
    } = this.#options
    const failedBases = this.#failedBases
    const files = new Set(own.flatMap((backup) => backup.files))
    for (const name of failedBases.keys()) if (!files.has(name)) failedBases.delete(name)
    const unreplaced = [...failedBases].filter(
      ([name, failedMs]) => name >= newest || dateMs() - failedMs < lateManifestMs,
    )
    const keepsLastRecords = includesRecords && !isComplete
    const surplus = async (isFailed: boolean, count: number) => {
      const group = own.filter(({ snapshot }) => failedBases.has(snapshot) === isFailed)
      return (await findExpired(group, { rule: { count }, files, keepsLastRecords })).expired
    }
    return [
      ...(await surplus(false, keep)),
      ...(await surplus(true, Math.min(keep, unreplaced.length))),
    ]
  }

  /** Deletes temporary files, failed attempts, and markers that are no longer needed. */
  async #sweep(backups: readonly Backup[]): Promise<void> {
    const { target, signal } = this.#options
    for (const { snapshot, state, files, reservations, markers } of backups) {
      if (state === 'uploading') continue
      if (state === 'saved') await this.#delete(files.filter((name) => name.endsWith('.part')))
      else if (state === 'failed' && files.length > 0) {
        if (!(await listBaseSnapshots(target, signal)).has(snapshot)) await this.#delete(files)
      } else if (state === 'deleted') {
        // The listing of a network file system can be stale.
        if ((await target.size(snapshot, { signal })) !== undefined) continue
        await this.#delete([...files, ...markers])
      }
      await this.#delete(reservations)
    }
  }

  /**
   * A cluster that went back to an older copy of its data must not replace the backups of what it
   * lost. Those stay in place without an owner. Returns the others.
   */
  async #disownUnrelated(saved: readonly Backup[], newestName: string): Promise<readonly Backup[]> {
    const { target, logger } = this.#options
    const older = saved.filter(({ snapshot }) => snapshot < newestName)
    if (older.length === 0) return saved
    const newest = await this.#readFingerprint(newestName)
    if (newest === undefined) {
      throw new MetastoreError('backup-failed', `cannot read ${target.locate(newestName)}`)
    }
    const unrelated: Backup[] = []
    for (const backup of older) {
      const earlier = await this.#readFingerprint(backup.snapshot)
      if (earlier === undefined || mayContinue(earlier, newest)) continue
      // A reservation without its marker would look like a failed attempt.
      await this.#delete([...backup.reservations, ...backup.markers])
      unrelated.push(backup)
      logger.warn(
        'a backup is exempt from retention, because it holds data that this cluster never had or has lost',
        { path: target.locate(backup.snapshot) },
      )
    }
    this.#reportedUnowned += unrelated.length
    return saved.filter((backup) => !unrelated.includes(backup))
  }

  /** Returns undefined if the file is not a readable snapshot. A failed request proves nothing. */
  #readFingerprint(name: string): Promise<Fingerprint | undefined> {
    const { target, signal } = this.#options
    return openObject(target, name, { signal })
      .then(readFingerprint)
      .catch((error: unknown) => {
        signal.throwIfAborted()
        if (isAccessFailure(error)) throw error
        return undefined
      })
  }

  /** Says what retention will never delete: once, and again if more of it has no owner. */
  #reportOthers(plain: readonly Backup[]): void {
    const { target, logger } = this.#options
    const describe = (backups: readonly Backup[]) => ({
      location: target.locate(),
      count: backups.length,
      oldest: backups[0]?.files[0],
      newest: backups.at(-1)?.files[0],
    })
    const unowned = plain.filter(({ state }) => state === 'unowned')
    if (unowned.length > this.#reportedUnowned) {
      logger.warn(
        'found backups without a recorded owner, such as those of an earlier release; retention keeps them, so delete them once they are no longer needed',
        describe(unowned),
      )
    }
    this.#reportedUnowned = unowned.length
    const foreign = plain.filter(({ state, files }) => state === 'foreign' && files.length > 0)
    if (foreign.length === 0 || this.#hasReportedForeign) return
    this.#hasReportedForeign = true
    logger.info('found backups of another cluster; retention keeps them', describe(foreign))
  }

  async #delete(keys: Iterable<string>): Promise<void> {
    const { target, signal } = this.#options
    for (const key of keys) await target.delete(key, { signal })
  }
}
