import { clearAbandoned, decodeAncestry, markAbandoned } from '../../archive/format/index.js'
import { openTarget, type Target, type TargetFiles } from '../../archive/target/index.js'
import {
  backupFiles,
  type ContinuousBackup,
  findOwnEnd,
  hasMovedOn,
  type MovingCluster,
} from '../../archive/writer/index.js'
import { startJob } from '../../base/async/jobs.js'
import { backoffBoundMs } from '../../base/time/backoff.js'
import type { OpenedData } from '../../member/open/open-data.js'
import type { AppliedLog } from '../../store/index.js'
import { type BackupUrls, type EarlierUrl, nextUrls, readUrls, writeUrls } from './backup-urls.js'
import { placeOf } from './place.js'
import { revisionAtOf } from './revision-at.js'

const clearIntervalMs = 10_000
const checks = { firstMs: 1000, maxMs: 5 * 60_000 }

/** Marks the archives that this member's cluster has left, and clears the mark of the one that it writes. */
export class AbandonedMarks {
  readonly #data: OpenedData
  readonly #target: Target
  readonly #backup: ContinuousBackup
  readonly #log: AppliedLog
  /** Separate from the current target's, so that a hung old directory blocks one thread and not the backup. */
  readonly #files: TargetFiles
  /** The warnings that this process has logged. */
  readonly #warned = new Set<string>()
  #urls: BackupUrls | undefined
  #hasLooked = false
  #clearAtMs = 0
  #check = { isWriter: false, count: 0, atMs: 0 }

  constructor(data: OpenedData, target: Target, backup: ContinuousBackup, log: AppliedLog) {
    this.#data = data
    this.#target = target
    this.#backup = backup
    this.#log = log
    this.#files = backupFiles(data.environment.disk.fileSystem, [], 1)
  }

  /** Marks in a job of its own, because an earlier target may hang. Runs until the signal aborts. Call only once. */
  start(signal: AbortSignal): void {
    const { clock } = this.#data.environment
    startJob('marking abandoned backups', {
      clock,
      signal,
      run: () => this.#markIfDue(signal),
      onError: (error) => this.#warn('cannot record the backup URL', { error }),
    })
  }

  /** Never rejects. */
  async clearIfDue(signal: AbortSignal): Promise<void> {
    const { clock, logger } = this.#data.environment
    const origin = this.#backup.origin()
    if (origin === undefined) this.#clearAtMs = 0
    if (origin === undefined || clock.nowMs() < this.#clearAtMs) return
    this.#clearAtMs = clock.nowMs() + clearIntervalMs
    const location = this.#target.locate()
    try {
      if (await clearAbandoned(this.#target, origin.timeline, signal))
        logger.info('the backup is no longer marked as abandoned', { location })
    } catch (error) {
      if (!signal.aborted)
        this.#warn('cannot check that the backup is not marked as abandoned', { error })
    }
  }

  async #markIfDue(signal: AbortSignal): Promise<void> {
    const { configuration, environment } = this.#data
    const { clock } = environment
    const { dataDirectory } = configuration
    if (dataDirectory === undefined) return
    if (!this.#hasLooked) await this.#recordFirst(dataDirectory)
    const { archivedIndex } = this.#backup.status()
    // Until then, the member may still be replaying an earlier history.
    const hasCaughtUp = archivedIndex > 0 && this.#log.last.index >= archivedIndex
    if (!hasCaughtUp && this.#urls === undefined) return
    const isWriter = this.#backup.origin() !== undefined && archivedIndex > 0
    if (isWriter !== this.#check.isWriter) this.#check = { isWriter, count: 0, atMs: 0 }
    if (clock.nowMs() < this.#check.atMs) return
    this.#check.atMs = clock.nowMs() + backoffBoundMs(checks, this.#check.count++)
    const urls = await this.#record(dataDirectory)
    const checked = await Promise.all(urls.earlier.map((each) => this.#tryToMark(each, signal)))
    if (signal.aborted || checked.every((each, at) => each === urls.earlier[at])) return
    await this.#store(dataDirectory, { ...urls, earlier: checked.flatMap((each) => each ?? []) })
  }

  async #record(dataDirectory: string): Promise<BackupUrls> {
    const { disk, logger } = this.#data.environment
    const last = this.#urls ?? (await readUrls(disk.fileSystem, dataDirectory))
    const urls = this.#urlsAfter(last)
    if (urls !== last) await this.#store(dataDirectory, urls)
    if (last !== undefined && last.url !== urls.url && urls.earlier.length === 0) {
      logger.info(
        'not marking the earlier backup as abandoned, because this member may be a copy',
        {
          location: last.url,
        },
      )
    }
    this.#urls = urls
    return urls
  }

  #urlsAfter(last: BackupUrls | undefined): BackupUrls {
    const { configuration, environment, store } = this.#data
    const holder = {
      ...placeOf(configuration),
      forkId: decodeAncestry(store.status.recorded.ancestry)?.at(-1)?.id ?? '',
    }
    return nextUrls(last, { holder, url: this.#target.locate() }, environment.clock.dateMs())
  }

  /** A first record replaces nothing, so it need not wait, and precedes the archive's first snapshot. */
  async #recordFirst(dataDirectory: string): Promise<void> {
    const files = this.#data.environment.disk.fileSystem
    this.#hasLooked = true
    if ((await readUrls(files, dataDirectory)) !== undefined) return
    await writeUrls(files, dataDirectory, this.#urlsAfter(undefined))
  }

  async #store(dataDirectory: string, urls: BackupUrls): Promise<void> {
    await writeUrls(this.#data.environment.disk.fileSystem, dataDirectory, urls)
    this.#urls = urls
  }

  /** Returns what to remember of the URL. Never rejects. */
  async #tryToMark(earlier: EarlierUrl, signal: AbortSignal): Promise<EarlierUrl | undefined> {
    const { clock, random, openBackupTarget = openTarget } = this.#data.environment
    let old: Target | undefined
    try {
      old = await openBackupTarget(earlier.url, { files: this.#files, random, clock })
      return await this.#mark(earlier, old.raw ?? old, signal)
    } catch (error) {
      if (earlier.markedIndex === undefined && !signal.aborted) {
        this.#warn('cannot mark the earlier backup as abandoned; retrying', {
          location: earlier.url,
          error,
        })
      }
      return earlier
    } finally {
      old?.close()
    }
  }

  async #mark(
    earlier: EarlierUrl,
    old: Target,
    signal: AbortSignal,
  ): Promise<EarlierUrl | undefined> {
    const { store, identity, peers, environment } = this.#data
    const target = this.#target
    const cluster: MovingCluster = {
      bootstrap: { clusterId: identity.clusterId, directories: peers.directory.backupOwners() },
      catchUp: () => store.readIndex({ signal }).then(() => this.#log.last),
      revisionAt: revisionAtOf(store, signal),
    }
    const own = await findOwnEnd(old, cluster, signal)
    if (own === 'foreign') return undefined
    // Mark each end position only once. If the mark has disappeared, a cluster that still writes there has cleared it.
    if (own === undefined || own.end.index === earlier.markedIndex) return earlier
    if (!(await hasMovedOn(old, own, target, cluster, signal))) return earlier
    const url = target.locate()
    const mark = { url, isEncrypted: target.encryption !== undefined, index: this.#log.last.index }
    await markAbandoned(old, own.timeline, mark, signal)
    environment.logger.info('marked the earlier backup as abandoned', {
      location: earlier.url,
      url,
    })
    return { url: earlier.url, markedIndex: own.end.index }
  }

  #warn(message: string, fields: { readonly location?: string; readonly error: unknown }): void {
    const key = `${message} ${fields.location}`
    if (!this.#warned.has(key)) this.#data.environment.logger.warn(message, fields)
    this.#warned.add(key)
  }
}
