import { clusterStatus } from '../../api/grpc/index.js'
import type { BackupReport } from '../../api/http/index.js'
import { compressInThreadPool, decodeAncestry, maxRunSegments } from '../../archive/format/index.js'
import type { Target } from '../../archive/target/index.js'
import { ContinuousBackup, findOwnBases } from '../../archive/writer/index.js'
import type { CancelSignal } from '../../base/async/cancel-signal.js'
import { startJob } from '../../base/async/jobs.js'
import { program } from '../../base/caller.js'
import { measureSpace } from '../../base/disk/file-system.js'
import { hasCode, messageOf } from '../../base/errors/errors.js'
import { type Problem, problem } from '../../domain/problems/kinds.js'
import type { BackupConfiguration } from '../../member/configuration/index.js'
import type { OpenedData } from '../../member/open/open-data.js'
import type { Topics } from '../../topics/controller/index.js'
import type { MemberStatus } from '../../wire/index.js'
import { AbandonedMarks } from './abandoned-marks.js'
import type { ArchiveMemory } from './archive-memory.js'
import { KeyCheck } from './monitor/key-check.js'
import { BackupMonitor, type Recoveries } from './monitor/monitor.js'
import { placeIdOf, placeOf } from './place.js'
import { ScheduledBackups } from './scheduled-backups.js'
import { isSharedTarget } from './shared-target.js'
import { checkStoredRecords } from './stored-records.js'

/** A gap cannot be repaired, so it is reported only for long enough to be noticed. */
const gapReportMs = 3_600_000
const missingPollMs = 5000
const sharingRetryMs = 2000

/** A member's scheduled and continuous backups. Its peers count on it from its creation. */
export class Backups {
  /** Undefined without continuous backup. */
  monitor: BackupMonitor | undefined
  readonly #data: OpenedData
  readonly #configuration: BackupConfiguration
  readonly #target: Target
  readonly #memory: ArchiveMemory
  readonly #recoveries: Recoveries
  #continuous: ContinuousBackup | undefined
  #marks: AbandonedMarks | undefined
  readonly #key: KeyCheck
  readonly #closing = new AbortController()
  #topics: Topics | undefined
  #scheduled: ScheduledBackups | undefined
  #gapFoundMs = Number.NEGATIVE_INFINITY
  #comparedMs: number | undefined
  #checking: Promise<void> | undefined
  #lastError: string | undefined
  /** When the target last failed to show whether it is shared. Undefined once it has. */
  #unreadMs: number | undefined
  #isShared = false

  constructor(
    data: OpenedData,
    configuration: BackupConfiguration,
    target: Target,
    memory: ArchiveMemory,
    recoveries: Recoveries,
  ) {
    this.#data = data
    this.#configuration = configuration
    this.#target = target
    this.#memory = memory
    // The gap is the loss that the operator has just accepted.
    memory.onDismissed = () => {
      this.#gapFoundMs = Number.NEGATIVE_INFINITY
    }
    this.#recoveries = recoveries
    this.#key = new KeyCheck(data, target)
    const continuous = this.#openContinuous()
    this.#continuous = continuous
    data.statuses.registerBackups(() => this.#report())
    const log = data.store.appliedLog
    const { signal } = this.#closing
    this.monitor =
      continuous &&
      log &&
      new BackupMonitor({
        data,
        target,
        backup: continuous,
        log,
        memory,
        recoveries,
        signal,
        onError: this.#onError,
      })
    this.#marks = continuous && log && new AbandonedMarks(data, target, continuous, log)
    data.problems.register(() => this.#problems())
  }

  start(topics: Topics): void {
    this.#topics = topics
    if (this.#configuration.continuous === undefined || this.#memory.hasSeenArchive)
      this.#begin(topics)
    // Closing does not wait for this, because a call to a hung file system cannot be canceled.
    const { signal } = this.#closing
    startJob('monitoring the backup', {
      clock: this.#data.environment.clock,
      signal,
      run: () => this.#watch(topics, signal),
      onError: this.#onError,
    })
  }

  /** Nothing is written until the target has shown whether it is shared. */
  async #beginIfKnown(topics: Topics, signal: AbortSignal): Promise<void> {
    const { clock, logger } = this.#data.environment
    if (clock.nowMs() < (this.#unreadMs ?? Number.NEGATIVE_INFINITY) + sharingRetryMs) return
    const isShared = await isSharedTarget(this.#data, this.#target, signal).catch(
      (error: unknown) => {
        if (signal.aborted || hasCode(error, 'no-leader')) return undefined
        if (this.#unreadMs === undefined) logger.error('backup failed', { error })
        this.#unreadMs = clock.nowMs()
        this.#key.onFailure(error)
        return undefined
      },
    )
    if (isShared === undefined || signal.aborted) return
    this.#unreadMs = undefined
    this.#isShared = isShared
    if (isShared) {
      logger.warn("saving only scheduled snapshots, because the backup holds another cluster's", {
        location: this.#target.locate(),
        hint: 'for a continuous backup, give this cluster its own --backup-directory',
      })
      this.#continuous = undefined
      this.monitor = undefined
      this.#marks = undefined
    }
    this.#begin(topics)
  }

  #begin(topics: Topics): void {
    const { store, peers } = this.#data
    const { clock, logger } = this.#data.environment
    this.#scheduled = new ScheduledBackups({
      configuration: this.#configuration,
      store,
      topics,
      logger,
      target: this.#target,
      owner: peers.directory,
      archive: this.#continuous,
      clock,
      ...this.#data.time,
      clusterStatus: this.#clusterStatus,
      onGap: this.#onGap,
      onFailure: (error) => this.#key.onFailure(error),
    })
    if (this.#continuous !== undefined) {
      this.#continuous.start()
      topics.archive = this.#continuous.records
    }
    this.#marks?.start(this.#closing.signal)
  }

  /** Each part sends requests only when it is due. A slow check must not delay the writer's look at its timeline. */
  async #watch(topics: Topics, signal: AbortSignal): Promise<void> {
    this.#checking ??= this.#check(signal)
      .catch(this.#onError)
      .finally(() => {
        this.#checking = undefined
      })
    if (this.#scheduled === undefined) return this.#beginIfKnown(topics, signal)
    if (this.monitor === undefined) return
    await this.#compareIfDue(signal)
    await this.monitor.refresh()
  }

  async #check(signal: AbortSignal): Promise<void> {
    await this.#key.checkIfDue(signal)
    if (this.monitor === undefined) return
    await this.#marks?.clearIfDue(signal)
    await this.#recoveries.readOffersIfDue(signal)
  }

  /** The store has failed, or has not applied its first entries. It reports that itself. */
  readonly #onError = (error: unknown): void => {
    if (this.#closing.signal.aborted || messageOf(error) === this.#lastError) return
    this.#lastError = messageOf(error)
    this.#data.environment.logger.warn('cannot monitor the backup', { error })
  }

  /** Lists the archive once per process, and then only while it is missing. A writer also does when it starts. */
  async #compareIfDue(signal: AbortSignal): Promise<void> {
    const { identity, peers, store, environment } = this.#data
    const nowMs = environment.clock.nowMs()
    const isDue = this.#memory.isMissing
      ? nowMs >= (this.#comparedMs ?? Number.NEGATIVE_INFINITY) + missingPollMs
      : this.#comparedMs === undefined && this.#continuous?.status().archivedIndex
    if (!isDue) return
    const bootstrap = { clusterId: identity.clusterId, directories: peers.directory.backupOwners() }
    this.#comparedMs = nowMs
    const compare = this.#memory.beginListing(store.appliedLog?.last.index ?? 0, signal)
    // Other checks report a target that cannot be listed.
    const bases = await findOwnBases(this.#target, bootstrap, signal).catch(() => undefined)
    if (bases !== undefined) await compare(bases)
  }

  /** Idempotent. */
  async close(): Promise<void> {
    this.#closing.abort()
    await this.#continuous?.close()
    await this.#scheduled?.close()
  }

  #report(): BackupReport {
    // Once this member is closing, peers take over instead of waiting for it.
    const continuous = this.#closing.signal.aborted ? undefined : this.#continuous
    const isUnread = this.#unreadMs !== undefined
    const hasTopics = this.#topics?.feed?.mayHavePartitions()
    return {
      lastBackupMs: this.#scheduled?.lastBackupMs,
      isFailing: this.#scheduled?.isBackupFailing ?? isUnread,
      isEncrypted:
        this.#key.problems().length > 0 ? undefined : this.#target.encryption !== undefined,
      omitsRecords: this.#configuration.includesRecords ? false : hasTopics || undefined,
      archive: continuous && {
        ...continuous.status(this.monitor?.correct),
        ...(isUnread && { failing: true }),
        checkedMs: this.#memory.checkedMs || undefined,
      },
    }
  }

  readonly #clusterStatus = (signal: CancelSignal) => {
    const { store, statuses, environment } = this.#data
    return clusterStatus({ store, statuses, clock: environment.clock }, { signal, caller: program })
  }

  /** Only the writer looks for recoveries, so the others learn from it when it last did. */
  async #memberStatuses(signal: CancelSignal): Promise<readonly MemberStatus[]> {
    const { members } = await this.#clusterStatus(signal)
    const checkedMs = members.find(({ archive }) => archive?.writing)?.archive?.checkedMs
    if (checkedMs && this.#continuous?.origin() === undefined) this.#memory.checkedMs = checkedMs
    return members
  }

  readonly #onGap = (): void => {
    this.#gapFoundMs = this.#data.environment.clock.nowMs()
  }

  #problems(): Problem[] {
    const key = this.#key.problems()
    // Without the key, a rehearsal can only repeat that.
    const restore = key.length > 0 ? key : (this.monitor?.restoreProblems() ?? [])
    return [
      ...restore,
      ...this.#memory.problems(),
      ...this.#gapProblems(),
      ...this.#sharingProblems(),
      ...(this.monitor?.timelineProblems() ?? []),
    ]
  }

  #sharingProblems(): Problem[] {
    if (!this.#isShared) return []
    const message = `member ${this.#data.configuration.name} saves only scheduled snapshots, because the backup holds another cluster's`
    return [problem('backup-not-continuous', message)]
  }

  #gapProblems(): Problem[] {
    const { configuration, environment } = this.#data
    if (environment.clock.nowMs() >= this.#gapFoundMs + gapReportMs) return []
    const message = `member ${configuration.name} found that backup files are gone, or left a gap`
    return [problem('backup-gap', message)]
  }

  #openContinuous(): ContinuousBackup | undefined {
    const { configuration, store, identity, peers } = this.#data
    const { clock, disk, random, logger, tuning } = this.#data.environment
    const { continuous, everyMs, includesRecords } = this.#configuration
    if (continuous === undefined || store.appliedLog === undefined) return undefined
    return new ContinuousBackup({
      configuration: continuous,
      everyMs,
      includesRecords,
      feed: () => this.#topics?.feed,
      checkRecords: (name, signal) => checkStoredRecords(this.#target, name, signal),
      target: this.#target,
      targetSpace: async () =>
        this.#target.inspect?.((path) => measureSpace(disk.fileSystem, path)),
      log: store.appliedLog,
      store,
      clusterId: identity.clusterId,
      directories: async () => peers.directory.backupOwners(),
      restoredRevision: () => peers.directory.standing.restoredRevision,
      isRecoveredBy: (id) => store.cluster.isRecoveredBy(id),
      ancestry: () => decodeAncestry(store.status.recorded.ancestry),
      memberName: configuration.name,
      place: placeIdOf(placeOf(configuration)),
      isForked: store.status.wasForced,
      takeBase: async (signal) => this.#scheduled?.takeBase(signal),
      memberStatuses: (signal) => this.#memberStatuses(signal),
      beginListing: () =>
        this.#memory.beginListing(store.appliedLog?.last.index ?? 0, this.#closing.signal),
      onBase: (base) => void this.#memory.noteBase(base),
      isUnsettled: () => this.monitor?.isUnsettled === true,
      onGap: this.#onGap,
      onFailure: (error) => this.#key.onFailure(error),
      compress: tuning?.archive?.compress ?? compressInThreadPool,
      runSegments: tuning?.archive?.runSegments ?? maxRunSegments,
      merge: tuning?.archive?.merge,
      clock,
      ...this.#data.time,
      random,
      logger,
    })
  }
}
