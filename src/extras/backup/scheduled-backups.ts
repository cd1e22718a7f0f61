import {
  type BaseManifest,
  encodeBase,
  listBaseSnapshots,
  type Origin,
} from '../../archive/format/index.js'
import {
  type Backup,
  type BackupOwner,
  beginKeyChange,
  checkKeys,
  finishKeyChange,
  listBackups,
  markSaved,
  reserveName,
  type SharedTarget,
  SnapshotRetention,
  withStallLimit,
} from '../../archive/snapshots/index.js'
import { openObject, type Target } from '../../archive/target/index.js'
import { type BaseArchive, NotWriterError, writesBackup } from '../../archive/writer/index.js'
import { abortable } from '../../base/async/cancel-signal.js'
import { jobTable } from '../../base/async/job-table.js'
import { startJob } from '../../base/async/jobs.js'
import { Mutex } from '../../base/async/mutex.js'
import { program } from '../../base/caller.js'
import { hasCode, invariant, MetastoreError } from '../../base/errors/errors.js'
import type { Logger } from '../../base/logging/logger.js'
import type { AgreedTime, Clock } from '../../base/time/clock.js'
import { advise } from '../../domain/remedies/advise.js'
import type { BackupConfiguration } from '../../member/configuration/index.js'
import { EtcdSnapshot } from '../../store/backup/index.js'
import type { ReplicatedStore } from '../../store/index.js'
import type { BaseState, SnapshotOptions } from '../../store/maintenance/snapshots.js'
import { recordsPathOf, type SavedBackup } from '../../topics/backup/index.js'
import type { Topics } from '../../topics/controller/index.js'
import type { ExportRecordsRequest, GetClusterStatusResponse } from '../../wire/index.js'
import { type SavingRecords, uploadBackup } from './upload-backup.js'

export interface ScheduledBackupsOptions extends AgreedTime {
  readonly configuration: BackupConfiguration
  readonly store: Pick<ReplicatedStore, 'snapshot' | 'getRaftStatus' | 'range'>
  readonly topics: Pick<Topics, 'exportRecords'>
  readonly clusterStatus: (signal: AbortSignal) => Promise<GetClusterStatusResponse>
  /** The caller closes it. */
  readonly target: Target
  readonly owner: BackupOwner
  readonly archive?: BaseArchive | undefined
  readonly clock: Clock
  /** Called when the backups that were in the target have disappeared. */
  readonly onGap?: () => void
  readonly onFailure?: (error: unknown) => void
  readonly logger: Logger
}

/** How often to check whether a backup is due. Also the retry delay after a failure. */
const checkIntervalMs = jobTable['writing a backup if one is due'].everyMs

/** How long a shutdown waits for a canceled backup, which may be stuck on a network file system. */
const closeTimeoutMs = 5000

/** How long a snapshot waits for its topic records before it becomes restorable without them. */
export const recordsWaitMs = 15_000

/**
 * Writes a backup whenever the cluster's newest one in the target is old enough, on one member per
 * cluster. The schedule therefore survives restarts, and another member can take over if the target
 * is shared.
 */
export class ScheduledBackups {
  /** Unix time in milliseconds of the latest valid backup, if one is known. */
  lastBackupMs: number | undefined
  /** Whether a backup is due and the last attempt failed. */
  isBackupFailing = false
  readonly #options: ScheduledBackupsOptions & SharedTarget
  readonly #closing = new AbortController()
  readonly #retention: SnapshotRetention
  /** Serializes checks and backups. */
  readonly #queue = new Mutex()
  /** How many of the last backups that this member wrote should have had records, but have none. */
  #lackingRecords = 0
  /** The last snapshot that this member wrote. */
  #lastName = ''
  /** Records that are still being saved, although their snapshot is complete. `done` never rejects. */
  #lateRecords: { readonly done: Promise<void>; readonly canceling: AbortController } | undefined
  #isReencrypting = false

  constructor(options: ScheduledBackupsOptions) {
    const logger = options.logger.with({ caller: 'extras/backup/scheduled-backups.ts' })
    this.#options = { ...options, logger, signal: this.#closing.signal }
    this.#retention = new SnapshotRetention(this.#options)
    startJob('writing a backup if one is due', {
      clock: options.clock,
      signal: this.#closing.signal,
      pauseMs: () => Math.min(checkIntervalMs, options.configuration.everyMs),
      run: () => this.#queue.run(() => this.#check()),
    })
  }

  /**
   * Writes a backup and its base manifest, whether or not one is due. Waits for a backup in
   * progress first, but cancels its late records.
   * @throws MetastoreError `backup-failed` if this member does not write the archive, or any error
   * from the store or the target
   */
  takeBase(signal?: AbortSignal): Promise<BaseManifest> {
    const stopped = AbortSignal.any([this.#closing.signal, ...(signal ? [signal] : [])])
    const taking = this.#queue.run(async () => {
      stopped.throwIfAborted()
      const origin = this.#options.archive?.origin()
      if (origin === undefined) throw new NotWriterError()
      await this.#cancelLateRecords()
      const base = await this.#backUp(origin, stopped)
      invariant(base !== undefined, 'a backup with an origin is a base')
      return base
    })
    return abortable(taking, stopped)
  }

  /** Cancels a backup in progress. Idempotent. */
  async close(): Promise<void> {
    this.#closing.abort(new MetastoreError('server-stopped'))
    await new Promise<void>((resolve) => {
      const timeout = this.#options.clock.schedule(closeTimeoutMs, resolve)
      void this.#queue.idle.then(async () => {
        await this.#lateRecords?.done
        timeout.cancel()
        resolve()
      })
    })
  }

  /** Writes a backup if one is due. Never rejects. */
  async #check(): Promise<void> {
    const { logger, archive } = this.#options
    // An archive has the records in segments too. Only its retention needs a snapshot with them, and can wait for one.
    const isArchived =
      this.#lackingRecords > 0 && (archive?.status?.().lagMs ?? Infinity) < recordsWaitMs
    try {
      await this.#saveIfDue().catch((error: unknown) => {
        if (!(error instanceof NotWriterError)) throw error
      })
      this.isBackupFailing = this.#lackingRecords > (isArchived ? 1 : 0)
    } catch (error) {
      if (this.#closing.signal.aborted) return
      this.isBackupFailing = true
      this.#options.onFailure?.(error)
      this.#options.archive?.onFailure?.(error)
      const lastBackup = this.lastBackupMs && new Date(this.lastBackupMs).toISOString()
      logger.error('backup failed', { error, lastBackup: lastBackup ?? 'none' })
    }
  }

  async #saveIfDue(): Promise<void> {
    const { configuration, archive, store, dateMs, clusterStatus } = this.#options
    const { signal } = this.#closing
    if (this.#lateRecords !== undefined) return
    await this.#options.readClocks?.()
    const last = await this.#findLast()
    // An archive checks its own files, and each new timeline starts without a backup.
    if (last === undefined && this.lastBackupMs !== undefined && archive === undefined) {
      await this.#reportIfGone()
    }
    this.lastBackupMs = last?.dateMs
    // Another member may have written a complete backup since. Outside an archive, only its writer
    // knows whether it needs a records file.
    const isReplaced = archive === undefined && (last?.snapshot ?? '') > this.#lastName
    if (isReplaced || last?.files.includes(recordsPathOf(last.snapshot))) this.#lackingRecords = 0
    if (last !== undefined && dateMs() - last.dateMs < configuration.everyMs) return
    const origin = archive?.origin()
    if (origin === undefined) {
      if (archive !== undefined) return
      const { members } = await clusterStatus(signal)
      if (!writesBackup(store.getRaftStatus().nodeId, members)) return
    }
    await this.#backUp(origin, signal)
  }

  /** Unlike the schedule, this counts backups of any date, because the clock may have stepped back. */
  async #reportIfGone(): Promise<void> {
    if ((await listBackups(this.#options)).some(({ state }) => state === 'saved')) return
    const { logger, target, onGap } = this.#options
    logger.error('the backups have disappeared; were they deleted or unmounted?', {
      location: target.locate(),
    })
    onGap?.()
  }

  /** The backup that the schedule counts from. An archive needs bases of its own timeline. */
  async #findLast(): Promise<Backup | undefined> {
    const { archive, target, signal } = this.#options
    const backups = await this.#retention.list()
    const timeline = archive?.origin()?.timeline
    if (timeline === undefined) return backups.findLast(({ state }) => state === 'saved')
    const bases = await listBaseSnapshots(target, signal, timeline)
    return backups.findLast(
      ({ snapshot, files }) => bases.has(snapshot) && files.includes(snapshot),
    )
  }

  /** With an origin, the backup becomes a base. */
  async #backUp(
    origin: Origin | undefined,
    signal: AbortSignal,
  ): Promise<BaseManifest | undefined> {
    const { store, dateMs } = this.#options
    const retention = this.#retention
    const keyIds = await this.#keyIds()
    await this.#beginKeyChange(origin)
    await retention.beforeAttempt()
    await this.#options.readClocks?.()
    const startMs = dateMs()
    // The linearizable read ensures that a follower has every write acknowledged before the file's
    // timestamp.
    await store.range({ key: Buffer.of(0) }, { signal, caller: program })
    const name = await reserveName(this.#options, startMs)
    let state: BaseState | undefined
    const onBaseState = (captured: BaseState) => {
      state = captured
    }
    const save = async () => {
      const uploaded = await this.#save(name, signal, origin && onBaseState)
      // The upload reads the key file again, and the target also admits another cluster's key.
      if ((await this.#keyIds()) !== keyIds) await checkKeys(this.#options)
      await markSaved(this.#options, name)
      return uploaded
    }
    const saved = await save().catch(async (error: unknown) => {
      await this.#cancelLateRecords()
      await retention.afterFailure()
      throw error
    })
    const base =
      origin &&
      state &&
      (await this.#writeManifest(origin, name, state, signal).catch(async (error: unknown) => {
        await this.#cancelLateRecords()
        await retention.afterFailedManifest(name)
        throw error
      }))
    this.#logSaved(
      name,
      saved,
      this.lastBackupMs && Math.round((startMs - this.lastBackupMs) / 1000),
    )
    this.lastBackupMs = startMs
    this.#lastName = name
    if (saved.topics === 0 && origin === undefined) this.#lackingRecords = 0
    const tidy = async () => {
      await retention.afterBackup(name, saved.topics > 0)
      // It can take long, and the next base must not wait for it.
      void this.#reencrypt(origin)
    }
    // Retention would delete the temporary file of late records.
    const late = this.#lateRecords
    if (late === undefined) await tidy()
    else {
      void late.done.then(() => {
        if (late.canceling.signal.aborted || this.#closing.signal.aborted) return
        void this.#queue.run(async () => this.#lateRecords === undefined && tidy())
      })
    }
    return base
  }

  async #cancelLateRecords(): Promise<void> {
    const reason = new MetastoreError('backup-failed', 'the keys need a new snapshot first')
    this.#lateRecords?.canceling.abort(reason)
    await this.#lateRecords?.done
  }

  /** Resolves with undefined once the records are late, and then follows them to their end. */
  #waitForRecords(saving: SavingRecords, canceling: AbortController, path: string): SavingRecords {
    const { clock, logger } = this.#options
    const follow = async () => {
      const saved = await saving.catch((error: unknown) => {
        logger.warn('the backup was left without its topic records', { path, error })
      })
      if (saved) logger.info('saved topic records', { path, records: saved.records })
      this.#lackingRecords = saved ? 0 : this.#lackingRecords + 1
      this.#lateRecords = undefined
    }
    return new Promise((resolve, reject) => {
      const timer = clock.schedule(recordsWaitMs, () => {
        this.#lateRecords = { done: follow(), canceling }
        resolve(undefined)
      })
      saving
        .then((saved) => {
          this.#lackingRecords = saved ? 0 : this.#lackingRecords + 1
          resolve(saved)
        }, reject)
        .finally(() => timer.cancel())
    })
  }

  async #keyIds(): Promise<string | undefined> {
    return (await this.#options.target.encryption?.keyIds())?.join()
  }

  async #beginKeyChange(origin: Origin | undefined): Promise<void> {
    const timelines = await beginKeyChange(this.#options, origin?.timeline)
    if (timelines.length === 0) return
    this.#options.logger.warn(
      'the backup keeps its old key, because a new one would lock out another cluster',
      {
        timelines,
        hint: advise('separate-shared-backup'),
      },
    )
  }

  /** Never rejects. */
  async #reencrypt(origin: Origin | undefined): Promise<void> {
    const { configuration, logger, signal } = this.#options
    if (this.#isReencrypting) return
    this.#isReencrypting = true
    try {
      const files = await finishKeyChange(this.#options, origin ?? configuration)
      if (files !== undefined)
        logger.info('re-encrypted the rest of the backup with the first key', { files })
    } catch (error) {
      if (!signal.aborted) logger.warn('failed to re-encrypt the backup', { error })
    } finally {
      this.#isReencrypting = false
    }
  }

  #logSaved(name: string, saved: SavedBackup, lastAgeSeconds: number | undefined): void {
    const { target, logger } = this.#options
    const { revision, sizeBytes, records, deletedTopics } = saved
    const path = target.locate(name)
    logger.info('saved backup', {
      path,
      revision,
      sizeBytes,
      lastAgeSeconds,
      records: records?.records,
    })
    for (const topic of deletedTopics) {
      logger.warn('topic was deleted during the backup, so records are missing from it', {
        path,
        topic,
      })
    }
  }

  /** Neither an unavailable partition nor a large topic holds up the backup of keys. */
  async #save(
    name: string,
    request: AbortSignal,
    onBaseState: ((state: BaseState) => void) | undefined,
  ): Promise<SavedBackup> {
    const { configuration, store, topics, target, clock, logger } = this.#options
    const path = target.locate(name)
    // A request for a base is aborted once it is met, which late records must survive.
    request.throwIfAborted()
    const stopping = new AbortController()
    const stop = () => stopping.abort(request.reason)
    request.addEventListener('abort', stop)
    const signal = AbortSignal.any([this.#closing.signal, stopping.signal])
    const canceling = new AbortController()
    const recordsSignal = AbortSignal.any([signal, canceling.signal])
    const exportRecords = (request: ExportRecordsRequest) =>
      topics.exportRecords(
        request,
        { signal: recordsSignal, caller: program },
        this.#options.archive !== undefined,
      )
    const records = {
      exportRecords: configuration.includesRecords ? exportRecords : undefined,
      // In an archive, the file also marks where the record segments of later topics begin.
      writesEmptyRecords: onBaseState !== undefined,
      recordsSignal,
      waitForRecords: (saving: SavingRecords) => this.#waitForRecords(saving, canceling, path),
      onRecordsFailure: (error: unknown) => {
        signal.throwIfAborted()
        if (hasCode(error, 'backup-key')) throw error
        logger.error('backup of topic records failed; they are left out', { path, error })
      },
    }
    const options: SnapshotOptions = { signal, onBaseState }
    return withStallLimit(store.snapshot(options), clock, (responses, stalled) =>
      uploadBackup(
        target,
        name,
        { responses, ...records },
        { signal: AbortSignal.any([signal, stalled]) },
      ),
    ).finally(() => request.removeEventListener('abort', stop))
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
    const file = await openObject(target, snapshot, { signal })
    const checksum = await (await EtcdSnapshot.open(file)).checksum()
    invariant(checksum !== undefined, 'a saved snapshot has a checksum')
    const base: BaseManifest = {
      timeline: origin.timeline,
      writer: origin.writer,
      clusterId: archive.clusterId,
      snapshot,
      position: { index, term, revision, timeMs },
      sizeBytes: await file.size(),
      sha256: checksum.toString('hex'),
      hashes: (['keys', 'all'] as const).map((kind) => ({
        kind,
        index,
        revision,
        compactRevision,
        hash: state.hashes[kind],
      })),
    }
    await abortable(archive.beforeManifest(base.position, base.timeline), signal)
    const { key, bytes } = encodeBase(base, state.applyState)
    await target.put(key, bytes, { signal })
    archive.onBase(base)
    return base
  }
}
