import { decodeAncestry } from '../../../archive/format/index.js'
import type { Target } from '../../../archive/target/index.js'
import { type ContinuousBackup, CurrentKeeper } from '../../../archive/writer/index.js'
import { backoffBoundMs } from '../../../base/time/backoff.js'
import type { Problem } from '../../../domain/problems/kinds.js'
import { withOwnAccept } from '../../../member/accept-hint.js'
import type { FoundArchive } from '../../../member/decide/facts.js'
import type { OpenedData } from '../../../member/open/open-data.js'
import { withOwnCommand } from '../../../member/recover-command.js'
import { startsEmpty } from '../../../member/startup.js'
import type { AppliedLog } from '../../../store/index.js'
import type { ArchiveStatus } from '../../../wire/index.js'
import type { ArchiveMemory } from '../archive-memory.js'
import { type ArchiveState, readArchiveState } from '../archive-state.js'
import { readArchive } from '../read-archive.js'
import { findRival } from './find-rival.js'
import { keyRetryMs } from './key-check.js'
import {
  errorOf,
  rehearsalProblem,
  restoreProblems,
  rivalProblem,
  type Subject,
  spaceProblem,
  timelineProblems,
} from './problems.js'
import { rehearse } from './rehearse.js'
import { type BackupView, describeVoters, type Rival, type Standing } from './view.js'

/** How often the writer reads the record of the current timeline. */
const lookMs = 5000
/** Reading the whole archive takes many requests. These are the pauses between reads while nothing changes. */
const pauses = { healthyMs: 30 * 60_000, rivalMs: 10 * 60_000, leaderlessMs: 30_000 }
const retries = { firstMs: 2000, maxMs: 5 * 60_000 }
/** An ordinary election must cost no requests to the target. */
const electionGraceMs = 5000

/** What the monitor needs of recovery. */
export interface Recoveries {
  /** @throws MetastoreError `member-removed` if the backup has a recovery that replaced this member, or an error of the backup */
  checkBackup(signal: AbortSignal): Promise<void>
  /** Looks for such a recovery in the background. */
  askAgain(): void
  /** Whether this cluster began with a recovery that the backup is not known to have. */
  isUnpublished(): boolean
  /** Whether the backup has a recovery that did not replace this cluster. Its claim may block a restore. */
  isIgnored(): boolean
  /** Stores this cluster's recoveries in the backup, unless it has done so. */
  publish(signal: AbortSignal): Promise<void>
  /** Reads the offers of the members that a recovery awaits, if that is due. Never rejects. */
  readOffersIfDue(signal: AbortSignal): Promise<void>
}

export interface MonitorOptions {
  readonly data: OpenedData
  readonly target: Target
  readonly backup: ContinuousBackup
  readonly log: AppliedLog
  readonly memory: ArchiveMemory
  readonly recoveries: Recoveries
  readonly signal: AbortSignal
  readonly onError: (error: unknown) => void
}

/** Keeps a member's view of its continuous backup, so that a status request sends nothing to the target. */
export class BackupMonitor {
  readonly #options: MonitorOptions
  readonly #wasEmpty: boolean
  readonly #isFresh: boolean
  #view: BackupView
  /** A gap replaces it, because the target may have become another archive. */
  #keeping: { readonly keeper: CurrentKeeper; readonly tenure: string } | undefined
  #lookDueMs = 0
  #leaderlessDueMs = 0
  /** The last rehearsal, confirmed or not. */
  #rehearsed: { situation: string; atMs: number; failure: Problem | undefined } | undefined
  /** How many rehearsals in a row have found a problem. */
  #failures = 0
  #rehearsing: Promise<void> | undefined
  /** Whether the record has changed, or the writer is new, and the archive has not been read since. */
  #isUnsettled = true
  #isKeeperFailing = false

  constructor(options: MonitorOptions) {
    const { store, peers, start } = options.data
    const { revision } = store.status.recorded
    this.#options = options
    this.#wasEmpty = startsEmpty(start.kind) || revision <= 1
    this.#isFresh =
      store.status.wasForced ||
      options.data.confirmSeed !== undefined ||
      revision <= Math.max(1, peers.directory.standing.restoredRevision)
    this.#view = { members: options.log.membership.members, peak: { bytes: 0, index: 0 } }
  }

  /** Whether the writer's timeline may still have to become the current one. */
  get isUnsettled(): boolean {
    const { timeline, gaps } = this.#standing()
    return this.#isUnsettled || this.#keeping?.tenure !== tenureOf(timeline, gaps)
  }

  restoreProblems(): Problem[] {
    return restoreProblems(this.#view, this.#subject())
  }

  timelineProblems(): Problem[] {
    return timelineProblems(this.#view, this.#subject())
  }

  /** Adds what only a member without a leader reads. A writer's status stays as it is, because its peers follow it. */
  readonly correct = (status: ArchiveStatus): ArchiveStatus => {
    const { aheadRevision } = this.#view
    if (status.writing || aheadRevision === undefined) return status
    return { ...status, archivedRevision: aheadRevision, lagMs: 0 }
  }

  /** Reads what is due. Whatever needs the whole archive shares one read of it. */
  async refresh(): Promise<void> {
    const { data, target, recoveries, signal } = this.#options
    const standing = this.#standing()
    const isLeaderless = this.#noteMember(standing) && !this.#rehearsing
    // A writer that cannot begin never reads the current timeline.
    if (standing.timeline === undefined && standing.isFailing) recoveries.askAgain()
    const canRehearse =
      standing.hasMembers &&
      !standing.isFailing &&
      (standing.timeline !== undefined || data.configuration.restoreIfEmpty)
    const situation = `${standing.timeline} ${standing.gaps} ${recoveries.isIgnored()} ${describeVoters(standing.members)}`
    const isStale = canRehearse && !this.#rehearsing && this.#isStale(situation)
    const kept = await this.#keepCurrent(standing, isStale || isLeaderless)
    if (kept === undefined && !isStale && !isLeaderless) return
    const conclude = async () => {
      const found = await readArchive(data, target, signal, kept)
      if (isLeaderless) this.#noteAhead(found)
      if (canRehearse) await this.#rehearse(found, standing, situation)
    }
    // A recovery gives the writer only seconds to respond, so the next look must not wait for this.
    const rehearsing: Promise<void> = Promise.resolve(this.#rehearsing)
      .then(conclude)
      .catch(this.#options.onError)
      .finally(() => {
        if (this.#rehearsing === rehearsing) this.#rehearsing = undefined
      })
    this.#rehearsing = rehearsing
  }

  get #nowMs(): number {
    return this.#options.data.environment.clock.nowMs()
  }

  #update(changes: Partial<BackupView>): void {
    this.#view = { ...this.#view, ...changes }
  }

  #standing(): Standing {
    const { backup, log } = this.#options
    const { archivedIndex, archivedRevision, gaps, failing } = backup.status()
    const timeline = backup.origin()?.timeline
    return {
      awaitsBase: timeline !== undefined && archivedIndex === 0,
      timeline: archivedIndex > 0 ? timeline : undefined,
      hasBegun: timeline !== undefined && timeline === backup.begunTimeline,
      archivedRevision,
      gaps,
      isFailing: failing,
      members: log.membership.members,
      hasMembers: archivedIndex >= Math.max(1, log.membership.index),
    }
  }

  #subject(): Subject {
    const { data, target, recoveries } = this.#options
    return {
      flags: data.configuration,
      location: target.locate(),
      standing: this.#standing(),
      revision: data.store.status.recorded.revision,
      isFresh: this.#isFresh || this.#mayNotBeCurrent(),
      isUnpublished: recoveries.isUnpublished(),
      volumeBytes: data.space.disks[0]?.totalBytes,
    }
  }

  /** Whether the cluster has not seen its timeline current since its last fork or restore. That outlasts a restart. */
  #mayNotBeCurrent(): boolean {
    const { data, memory } = this.#options
    const fork = decodeAncestry(data.store.status.recorded.ancestry)?.at(-1)
    if (fork !== undefined) return memory.checkedMs < fork.dateMs
    return memory.checkedMs === 0 && data.peers.directory.standing.restoredRevision > 0
  }

  /** Updates the parts of the view that need no request. Returns whether a read is due for lack of a leader. */
  #noteMember({ timeline, members, hasMembers, isFailing }: Standing): boolean {
    const { store, configuration } = this.#options.data
    const { leaderId, applied, commit } = store.getRaftStatus()
    const { peak, rehearsal } = this.#view
    const isSuperseded = peak.index <= (rehearsal?.loaded?.base.position.index ?? 0)
    if (store.status.storedBytes > peak.bytes || isSuperseded)
      this.#update({ peak: { bytes: store.status.storedBytes, index: applied } })
    if (hasMembers && !isFailing) this.#update({ members })
    if (timeline === undefined) this.#update({ rival: undefined })
    if (timeline === undefined && !configuration.restoreIfEmpty) {
      this.#update({ rehearsal: undefined })
      this.#rehearsed = undefined
      this.#failures = 0
    }
    if (leaderId === 0n) return applied >= commit && this.#nowMs >= this.#leaderlessDueMs
    this.#update({ aheadRevision: undefined })
    this.#leaderlessDueMs = this.#nowMs + electionGraceMs
    return false
  }

  /** Makes the writer's timeline the current one, or finds what is in its way. Returns the state if it has read that. */
  async #keepCurrent(standing: Standing, mustRead: boolean): Promise<ArchiveState | undefined> {
    const { data, target, memory, recoveries, signal } = this.#options
    const { clock, logger, disk } = data.environment
    const { timeline } = standing
    if (timeline === undefined) {
      this.#lookDueMs = 0
      this.#isUnsettled = true
    }
    if (timeline === undefined || (!mustRead && this.#nowMs < this.#lookDueMs)) return undefined
    const keeper = this.#keeperOf(timeline, standing.gaps)
    let state: ArchiveState | undefined
    try {
      const startMs = Math.floor(clock.dateMs())
      if (await keeper.look(signal)) this.#isUnsettled = true
      // A bare mount point shows no recovery either.
      if (keeper.isUnchallenged && !memory.isMissing) memory.checkedMs = startMs
      if (mustRead || this.#isUnsettled) {
        const before = await readArchiveState(target, disk, signal)
        const hasWritten = await keeper.settle(before.catalogue, signal)
        state = hasWritten ? await readArchiveState(target, disk, signal) : before
        const own = { timeline, wasEmpty: this.#wasEmpty }
        this.#noteRival(await findRival(data, { ...state, target }, own, signal))
        this.#isUnsettled = false
      }
      if (keeper.isUndisputed) await recoveries.publish(signal)
      this.#isKeeperFailing = false
    } catch (error) {
      if (!this.#isKeeperFailing && !signal.aborted)
        logger.warn('cannot check the current timeline', { error })
      this.#isKeeperFailing = true
    }
    this.#lookDueMs = this.#nowMs + lookMs
    return state
  }

  #keeperOf(timeline: string, gaps: number): CurrentKeeper {
    const { data, target, recoveries, signal } = this.#options
    const tenure = tenureOf(timeline, gaps)
    if (this.#keeping?.tenure !== tenure) {
      const confirm = () => recoveries.checkBackup(signal)
      const keeper = new CurrentKeeper(target, timeline, data.environment.clock, confirm)
      this.#keeping = { keeper, tenure }
    }
    return this.#keeping.keeper
  }

  #noteRival(rival: Rival | undefined): void {
    const { configuration, environment } = this.#options.data
    const reported = this.#view.rival?.timeline.id
    this.#update({ rival, hasCompared: true })
    if (rival === undefined || rival.timeline.id === reported) return
    const subject = this.#subject()
    const { detail, remedy } = rivalProblem(rival, subject)
    const message = rival.isUnused
      ? 'this cluster started empty, but its backup holds earlier data'
      : "a restore would not choose this cluster's timeline"
    environment.logger.error(message, {
      location: subject.location,
      timeline: rival.timeline.id,
      revision: rival.timeline.end.revision,
      problem: detail,
      hint: withOwnAccept(configuration, withOwnCommand(configuration, remedy)),
    })
  }

  #noteAhead(found: FoundArchive): void {
    if (!('error' in found.facts)) this.#update({ aheadRevision: this.#revisionAhead(found) })
    this.#leaderlessDueMs = this.#nowMs + pauses.leaderlessMs
  }

  /** Returns the backup's revision if that is ahead of this member's. */
  #revisionAhead({ facts }: FoundArchive): number | undefined {
    const { store, identity } = this.#options.data
    const { revision } = store.status.recorded
    if (facts.kind !== 'restorable' || facts.clusterId !== identity.clusterId) return undefined
    return facts.revision > revision ? facts.revision : undefined
  }

  async #rehearse(found: FoundArchive, standing: Standing, situation: string): Promise<void> {
    const { data, signal } = this.#options
    const rehearsal = await rehearse(found, standing, signal)
    const failure = rehearsalProblem({ ...this.#view, rehearsal }, data.configuration)
    this.#failures = failure ? this.#failures + 1 : 0
    const rehearsedTimeline = standing.timeline ?? this.#view.rehearsedTimeline
    // A single failure may be a lost request, or a race with the writer.
    if (this.#failures !== 1) this.#update({ rehearsal, rehearsedTimeline })
    const error = errorOf(rehearsal)
    if (this.#failures > 1 && error && !signal.aborted)
      data.environment.logger.warn('cannot restore the backup', { error })
    this.#rehearsed = { situation, atMs: this.#nowMs, failure }
  }

  #isStale(situation: string): boolean {
    const last = this.#rehearsed
    return last?.situation !== situation || this.#nowMs >= last.atMs + this.#pauseMs(last.failure)
  }

  #pauseMs(failure: Problem | undefined): number {
    if (failure) {
      const maxMs = failure.id === 'backup-key' ? keyRetryMs : retries.maxMs
      return backoffBoundMs({ ...retries, maxMs }, this.#failures - 1)
    }
    if (spaceProblem(this.#view, this.#subject())) return retries.maxMs
    return this.#view.rival ? pauses.rivalMs : pauses.healthyMs
  }
}

function tenureOf(timeline: string | undefined, gaps: number): string {
  return `${timeline} ${gaps}`
}
