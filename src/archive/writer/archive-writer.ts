import { abortable, CancelSource } from '../../base/async/cancel-signal.js'
import { invariant, MetastoreError } from '../../base/errors/errors.js'
import { toHexId } from '../../base/ids.js'
import type { Logger } from '../../base/logging/logger.js'
import type { Random } from '../../base/random.js'
import { backoffBoundMs } from '../../base/time/backoff.js'
import { type Clock, pause } from '../../base/time/clock.js'
import type { AppliedLog, ReplicatedStore } from '../../store/index.js'
import { ArchiveStatus } from '../../wire/index.js'
import { runFolder } from '../format/files/names.js'
import {
  type Ancestry,
  type ArchiveFile,
  type BaseId,
  type BaseManifest,
  type Compress,
  newWriterId,
  type Origin,
  type Position,
  type RunManifest,
  runIdOf,
  segmentTargetBytes,
} from '../format/index.js'
import type { Target } from '../target/index.js'
import { GapLog } from './gap-log.js'
import { HashRecorder } from './hash-recorder.js'
import { baseCheckMs, IntegrityCheck, lossMessages, runCheckMs } from './integrity-check.js'
import { Lag } from './lag.js'
import { LogReader } from './log-reader.js'
import type { RecordCheck } from './record-check.js'
import { hasForkedFrom, isOfOtherFork, recordLineage, updateAncestry } from './record-lineage.js'
import { RunWriter } from './run-writer.js'
import {
  type Bootstrap,
  chooseStartingPoint,
  findOwnTimelines,
  type StartingPoint,
} from './starting-point.js'
import { TargetCalls } from './target-calls.js'
import { isOutrun, type Tenure, transition, type WriterState } from './writer-state.js'

/**
 * - `writer`: keeps the archive up to date, and starts a period when necessary.
 * - `rescuer`: no writer is in sight and none can be chosen, so it adds the entries that it has.
 * - `standby`: leaves the target alone.
 */
export type Role = 'writer' | 'rescuer' | 'standby'

/** Not a failure of the backup: the next writer takes the base instead. */
export class NotWriterError extends MetastoreError {
  constructor() {
    super('backup-failed', 'this member no longer writes the continuous backup')
  }
}

export interface ArchiveWriterOptions {
  readonly target: Target
  readonly log: AppliedLog
  readonly store: Pick<ReplicatedStore, 'readIndex' | 'hashes' | 'status'>
  readonly clusterId: bigint
  readonly directories: () => Promise<Bootstrap['directories']>
  /** The revision at which the cluster was restored, or 0. */
  readonly restoredRevision?: () => number
  /** Whether the cluster comes from the recovery with this ID. */
  readonly isRecoveredBy?: (id: string) => boolean
  readonly ancestry?: () => Ancestry | undefined
  readonly memberName: string
  /** Tells this member's runs from those of a copy of it. */
  readonly place?: string
  /** Whether this process began with `--force-new-cluster`, and so leaves its timeline. */
  readonly isForked: boolean
  readonly intervalMs: number
  /** Takes a base for {@link ArchiveWriter.origin}, and reports it to `baseTaken`. */
  readonly takeBase: () => Promise<unknown>
  /** Called before the target is listed. The result is awaited with this cluster's bases, before anything is written. */
  readonly beginListing?: () => (bases: readonly BaseId[]) => Promise<void>
  /** Called before this member writes to a history that exists. */
  readonly onTakeover: (predecessor: Origin) => void
  readonly onFailure: (error: unknown) => void
  /** Called if a file that this member has stored is gone. */
  readonly onFileGone: () => void
  /** Called before each segment is written. */
  readonly onSegmentDue?: () => void
  /** Undefined unless this member archives topic records. */
  readonly recordCheck: () => RecordCheck | undefined
  /** Called when part of the history can no longer be restored. */
  readonly onGap?: () => void
  readonly compress: Compress
  /** The number of segments after which a run is full. */
  readonly runSegments: number
  readonly clock: Clock
  readonly dateMs: () => number
  readonly random: Random
  readonly logger: Logger
}

/** How soon a full segment is noticed. */
const pollMs = 250
const timeoutMs = 5000
const timeoutMsPerMiB = 2000
const firstRetryMs = 250
const maxRetryMs = 5000
/** A snapshot is expensive, so its retries back off further. */
const maxBaseRetryMs = 60_000
/** A copy of a data directory can continue the timeline only if it starts before the next segment. */
const minCopyStartMs = 1000
const failureLogMs = 60_000

/** Copies applied entries to the archive, in the role that it is given. */
export class ArchiveWriter {
  readonly #options: ArchiveWriterOptions
  readonly #id: string
  readonly #closing = new CancelSource()
  readonly #calls: TargetCalls
  readonly #hashes: HashRecorder
  readonly #reader: LogReader
  readonly #check: IntegrityCheck
  readonly #gaps: GapLog
  readonly #lag = new Lag()
  #ended: Promise<void> | undefined
  #sleep = new CancelSource()
  #role: Role = 'standby'
  #state: WriterState = { name: 'detached' }
  #lastManifest: RunManifest | undefined
  #forkedTimeline: string | undefined
  /** A timeline that has topic records which the cluster lacks. */
  #leftTimeline: string | undefined
  #begunTimeline: string | undefined
  #mustFork: boolean
  #archived = { index: 0, revision: 0 }
  /** Entries up to here are written at once, even if they change nothing. */
  #urgentIndex = 0
  /** A rescuer has done what it can for the changes up to here. */
  #rescuedIndex = 0
  /** The entries after this one could not be read. */
  #unreadableIndex = -1
  #nextSegmentMs = 0
  /** The log's `appendedBytes` at the last segment. */
  #segmentedBytes = 0
  #isDraining = false
  #takingBase: Promise<void> | undefined
  #nextBaseMs = 0
  #baseFailuresInRow = 0
  #failuresInRow = 0
  #failures = 0
  /** The members that were known to have other data when this writer last took a base. */
  #differing: readonly bigint[] = []
  #nextFailureLogMs = Number.NEGATIVE_INFINITY

  constructor(options: ArchiveWriterOptions) {
    this.#options = options
    this.#id = newWriterId(options.random)
    this.#mustFork = options.isForked
    this.#gaps = new GapLog(options)
    this.#reader = new LogReader(options.log)
    this.#calls = new TargetCalls(options.clock, this.#closing)
    this.#hashes = new HashRecorder(options.store.hashes, options.clock)
    this.#check = new IntegrityCheck({
      ...options,
      reader: this.#reader,
      call: (requests, call) => this.#call(requests * timeoutMs, call),
      onTip: (tenure, tip) => this.#gaps.checkEarlierStart(tenure, tip),
    })
    options.log.onMembership = () => this.#hurry(options.log.membership.index)
  }

  get role(): Role {
    return this.#role
  }

  set role(role: Role) {
    if (role === this.#role) return
    this.#role = role
    if (isOutrun(this.#state)) this.#enter({ ...this.#state, name: 'outrun' })
    this.#ended ??= this.#run()
    this.#sleep.abort(undefined)
  }

  /** What a base must be labeled with. Undefined unless this member is writing. */
  get origin(): Origin | undefined {
    const { timeline } = this
    return this.#role === 'writer' && timeline ? { timeline, writer: this.#id } : undefined
  }

  /** The one that this member adds to, in any role. */
  get timeline(): string | undefined {
    const timeline = this.#tenure?.timeline
    return timeline === this.#leftTimeline ? undefined : timeline
  }

  /** The last timeline that this process began. */
  get begunTimeline(): string | undefined {
    return this.#begunTimeline
  }

  /** Whether this member has applied a change that is not known to be archived. */
  get isBehind(): boolean {
    return this.#lastChangeIndex > this.#archived.index
  }

  /** The lag is as accurate as the interval between calls. */
  status(): ArchiveStatus {
    const { log, clock } = this.#options
    const { index, revision } = this.#archived
    this.#lag.sample(log.lastChangeIndex, clock.nowMs())
    return ArchiveStatus.create({
      writing: this.#role === 'writer',
      failing: this.#failuresInRow + this.#baseFailuresInRow > 0,
      archivedIndex: index,
      archivedRevision: revision,
      lagMs: this.#lag.behindMs(index, clock.nowMs()),
      gaps: this.#gaps.count,
      failures: this.#failures,
      stranded: isOutrun(this.#state),
    })
  }

  /** Called on a standby with the status of the writer. */
  follow({ archivedIndex: index, archivedRevision: revision }: ArchiveStatus): void {
    invariant(this.#role === 'standby', 'only a standby follows another writer')
    if (index > this.#archived.index) this.#archived = { index, revision }
    if (isOutrun(this.#state) && index > this.#state.endIndex) this.#enter({ name: 'detached' })
    this.#options.log.release(index)
  }

  /** Lets an outrun writer start a new period, because no other member continues the last one. */
  allowGap(): void {
    const state = this.#state
    if (isOutrun(state) && state.name !== 'leaving-gap')
      this.#enter({ ...state, name: 'leaving-gap' })
  }

  /** Begins the next generation, unless another member has. Ignores any timeline but the present one. */
  leave(timeline: string): void {
    if (timeline !== this.timeline) return
    this.#leftTimeline = timeline
    this.#forkedTimeline = undefined
    this.#sleep.abort(undefined)
  }

  /** Called after this member has stored a file of the archive. */
  noteStored(key: string): void {
    this.#check.newestKey = key
  }

  /** Makes a standby eligible again. */
  forgetFailures(): void {
    this.#reader.forgetFailures()
    this.#failuresInRow = 0
    this.#baseFailuresInRow = 0
  }

  /**
   * Resolves once the segments reach a base's position, so that it never appears to follow a gap.
   * @throws NotWriterError if this member stops writing first
   */
  async reach({ index }: Position): Promise<void> {
    const tenure = this.#tenure
    // The new base would hide that the previous one has disappeared, so check for that first.
    if (tenure?.hasBase) {
      tenure.runCheckAtMs = 0
      tenure.baseCheckAtMs = 0
    }
    this.#hurry(index)
    while (tenure !== undefined && tenure === this.#tenure) {
      const isChecked = !tenure.hasBase || tenure.baseCheckAtMs > 0 || this.#isDraining
      if (isChecked && tenure.run.position.index >= index) return
      await pause(this.#options.clock, pollMs / 10, this.#closing)
      if (this.#closing.aborted) break
    }
    throw new NotWriterError()
  }

  baseTaken({ timeline, position }: BaseManifest): void {
    const tenure = this.#tenure
    if (tenure?.run.manifest.timeline !== timeline) return
    if (position.index < tenure.run.start.index) return
    tenure.hasBase = true
    this.#differing = this.#options.store.hashes.differingMembers
    this.#baseFailuresInRow = 0
    this.#advance(tenure)
  }

  /** Writes what is left and stops. Resolves at the first failure, or on {@link close}. */
  async drain(): Promise<void> {
    this.#isDraining = true
    if (this.#state.name === 'waiting') this.#enter({ ...this.#state, name: 'outrun' })
    this.#hurry(this.#options.log.last.index)
    await this.#ended
  }

  /** Idempotent. */
  async close(): Promise<void> {
    this.#closing.abort(new MetastoreError('server-stopped'))
    this.#sleep.abort(undefined)
    await this.#ended
  }

  /** Includes changes of members, which the lag leaves out. */
  get #lastChangeIndex(): number {
    const { lastChangeIndex, membership } = this.#options.log
    return Math.max(lastChangeIndex, membership.index)
  }

  get #tenure(): Tenure | undefined {
    return this.#state.name === 'attached' ? this.#state.tenure : undefined
  }

  #enter(state: WriterState): void {
    this.#state = transition(this.#state, state)
  }

  #hurry(index: number): void {
    this.#urgentIndex = Math.max(this.#urgentIndex, index)
    this.#sleep.abort(undefined)
  }

  async #run(): Promise<void> {
    while (!this.#closing.aborted) {
      this.#sleep = new CancelSource()
      const isLast = this.#isDraining
      const waitMs = await this.#step().catch((error: unknown) => this.#failed(error))
      if (waitMs === 0) continue
      // A period that has just begun is worth nothing without its base.
      if (isLast && (this.#takingBase === undefined || this.#tenure === undefined)) break
      await pause(this.#options.clock, waitMs, this.#sleep)
    }
  }

  /** Returns the time until the next step. */
  async #step(): Promise<number> {
    if (this.#role === 'standby') {
      if (this.#state.name === 'attached') this.#enter({ name: 'detached' })
      return baseCheckMs
    }
    if (this.#state.name === 'waiting') return pollMs
    if (this.#state.name !== 'attached') await this.#attach()
    const tenure = this.#tenure
    if (tenure === undefined) return pollMs
    if (this.#role === 'writer') this.#distrustDiffering(tenure)
    if (!tenure.hasBase && this.#role === 'writer') this.#requestBase()
    if (this.timeline === undefined || !(await this.#isIntact(tenure))) {
      this.#enter({ name: 'detached' })
      return 0
    }
    const waitMs = this.#untilSegment(tenure.run.position.index)
    if (waitMs === 0) await this.#writeSegment(tenure)
    const ancestry = this.#role === 'writer' ? this.#options.ancestry?.() : undefined
    if (ancestry?.length) {
      const { target } = this.#options
      await this.#call(timeoutMs, (signal) => updateAncestry(target, tenure, ancestry, signal))
    }
    // Finding that the log has moved on says nothing about the target.
    if (this.#tenure !== undefined) this.#succeeded()
    return waitMs
  }

  /** A member with other data may have written the newest base, or the entries after it. */
  #distrustDiffering(tenure: Tenure): void {
    const { differingMembers } = this.#options.store.hashes
    if (differingMembers.every((id) => this.#differing.includes(id))) return
    tenure.hasBase = false
    this.#archived = { index: 0, revision: 0 }
  }

  #untilSegment(archivedIndex: number): number {
    const { log, clock } = this.#options
    if (log.last.index <= archivedIndex) return pollMs
    if (this.#urgentIndex > archivedIndex) return 0
    // Stand-ins are small, but after a crash only their originals are left, until the WAL moves on.
    if (log.appendedBytes - this.#segmentedBytes >= segmentTargetBytes) return 0
    if (log.bytesAfter(archivedIndex) >= segmentTargetBytes) return 0
    if (log.lastChangeIndex <= archivedIndex) return pollMs
    return Math.max(0, Math.min(pollMs, this.#nextSegmentMs - clock.nowMs()))
  }

  async #writeSegment(tenure: Tenure): Promise<void> {
    const { log, clock, intervalMs } = this.#options
    const startMs = clock.nowMs()
    if (!this.#isDraining) this.#hashes.sample(this.#closing)
    this.#options.onSegmentDue?.()
    // Whatever does not fit into this segment follows without a pause.
    const { last: rest, appendedBytes } = log
    const read = await this.#reader.read(tenure.run.position.index, segmentTargetBytes)
    if (read === undefined) {
      // Another member may have archived these entries. If not, the next tenure reports the gap.
      this.#unreadableIndex = tenure.run.position.index
      this.#enter({ name: 'detached' })
      return
    }
    await abortable(log.membershipKnown, this.#closing)
    const afterIndex = tenure.run.position.index
    await tenure.run.append(read)
    if (startMs >= this.#nextSegmentMs + minCopyStartMs) tenure.pausedIndex ??= afterIndex
    this.#urgentIndex = Math.max(this.#urgentIndex, rest.index)
    this.#segmentedBytes = appendedBytes
    this.#nextSegmentMs = startMs + intervalMs
    this.#advance(tenure)
  }

  #advance({ run, hasBase }: Tenure): void {
    if (hasBase) this.#archived = run.position
    this.#options.log.release(run.position.index)
  }

  /** Begins a tenure, unless a rescuer has nothing to add or a writer is outrun. */
  async #attach(): Promise<void> {
    const { log, clock, memberName: member, place, compress, runSegments } = this.#options
    const isWriter = this.#role === 'writer'
    const lastChangeIndex = this.#lastChangeIndex
    if (!isWriter && (!this.isBehind || this.#rescuedIndex === lastChangeIndex)) return
    const start = await this.#findStart(isWriter)
    const tip = start.kind === 'continue' ? start.tip : undefined
    if (tip?.hasBase) this.#archived = tip.position
    if (isWriter && start.kind === 'new') this.#archived = { index: 0, revision: 0 }
    if (!isWriter && !(tip?.hasBase && this.isBehind)) {
      this.#rescuedIndex = lastChangeIndex
      return
    }
    if (start.kind === 'gap' && this.#state.name !== 'leaving-gap' && !this.#isDraining) {
      const name = this.#role === 'writer' ? 'waiting' : 'outrun'
      this.#enter({ name, endIndex: start.tip.position.index })
      this.#failuresInRow = 0
      return
    }
    const after = tip?.position ?? log.last
    const { timeline } = start
    // A full target may have no room for this writer's manifest.
    if (isWriter && start.kind !== 'new') {
      this.#options.onTakeover({ timeline, writer: start.tip.writer })
    }
    const clusterId = toHexId(this.#options.clusterId)
    const parent = tip?.writer === this.#id ? undefined : tip?.writer
    const last = this.#lastManifest
    // A run that got no segment is resumed, because its name is taken.
    const manifest =
      last?.timeline === timeline && last.after.index === after.index
        ? last
        : { timeline, writer: this.#id, clusterId, member, place, after, ...(parent && { parent }) }
    if (last !== undefined && last !== manifest && this.#failuresInRow > 0)
      await this.#abandon(last)
    this.#lastManifest = manifest
    const put = (file: ArchiveFile) => this.#put(file)
    const hashes = this.#hashes
    const run = await RunWriter.open(manifest, { put, compress, runSegments, hashes, log })
    this.#mustFork = false
    this.#leftTimeline = undefined
    if (start.kind === 'new') this.#begunTimeline = timeline
    this.#gaps.began(start, after)
    const tenure: Tenure = {
      timeline,
      run,
      hasBase: tip?.hasBase === true,
      isNew: start.kind === 'new',
      runCheckAtMs: clock.nowMs() + runCheckMs,
      baseCheckAtMs: clock.nowMs() + baseCheckMs,
    }
    this.#enter({ name: 'attached', tenure })
  }

  /** In a directory, each failure to start a run would leave an empty folder. Others are kept. */
  async #abandon(manifest: RunManifest): Promise<void> {
    const { target } = this.#options
    const folder = runFolder(runIdOf(manifest))
    await this.#call(timeoutMs, (signal) => target.delete(folder, { signal })).catch(() => {})
  }

  async #findStart(mustCatchUp: boolean): Promise<StartingPoint> {
    const { target, store, log, clusterId, directories } = this.#options
    // Catching up can take long, and another writer may extend the archive meanwhile. Doing most of
    // it first keeps the listing fresh.
    if (mustCatchUp) await store.readIndex({ signal: this.#closing })
    const bootstrap = { clusterId, directories: await directories() }
    const onListed = this.#options.beginListing?.()
    const timelines = await this.#call(2 * timeoutMs, (signal) =>
      findOwnTimelines(target, bootstrap, this.#id, signal, (timeline) =>
        isOfOtherFork(target, timeline, this.#options.ancestry?.() ?? [], signal),
      ),
    )
    await onListed?.(timelines.bases)
    if (mustCatchUp) await store.readIndex({ signal: this.#closing })
    const found = await chooseStartingPoint(timelines, log, this.#reader)
    const { claim } = timelines
    const isClaimed = claim !== undefined && this.#options.isRecoveredBy?.(claim.id) === true
    if (this.#mustFork) this.#forkedTimeline ??= timelines.next
    // Unlike a forced start, a claim outlasts the seed's process.
    const isReplaced = isClaimed && claim.replaces.includes(found.timeline)
    const ancestry = this.#options.ancestry?.() ?? []
    const hasForked =
      found.kind !== 'new' &&
      (await this.#call(timeoutMs, (signal) =>
        hasForkedFrom(target, found.timeline, ancestry, signal),
      ))
    const start: StartingPoint =
      this.#mustFork || isReplaced || hasForked || found.timeline === this.#leftTimeline
        ? { kind: 'new', timeline: this.#forkedTimeline ?? timelines.next }
        : found
    if (start.kind === 'new' && mustCatchUp) {
      const restored = { clusterId, revision: this.#options.restoredRevision?.() ?? 0 }
      const created = {
        ...timelines,
        next: start.timeline,
        restored,
        lastWriteMs: log.last.timeMs,
        isForced: store.status.isForcedStart || hasForked,
        isClaimed,
        ancestry,
      }
      // It may read the whole catalogue.
      await this.#call(10 * timeoutMs, (signal) => recordLineage(this.#options, created, signal))
    }
    const isStuck = start.kind === 'continue' && start.tip.position.index === this.#unreadableIndex
    return isStuck ? { ...start, kind: 'gap' } : start
  }

  async #isIntact(tenure: Tenure): Promise<boolean> {
    const { target, logger, onFileGone } = this.#options
    if (this.#role === 'writer' && !this.#isDraining) await this.#check.lookForOtherWriters(tenure)
    const verdict = await this.#check.run(tenure)
    if (verdict === 'intact' || verdict === 'diverged') return verdict === 'intact'
    this.#gaps.add()
    this.#archived = { index: 0, revision: 0 }
    if (verdict === 'damaged') tenure.hasBase = false
    else onFileGone()
    logger.error(lossMessages[verdict], { location: target.locate() })
    return verdict === 'damaged'
  }

  /** Segments continue meanwhile, or the log might move on before a large snapshot is stored. */
  #requestBase(): void {
    const { takeBase, clock } = this.#options
    if (this.#takingBase !== undefined || clock.nowMs() < this.#nextBaseMs) return
    const tenure = this.#tenure
    this.#takingBase = takeBase()
      .catch((error: unknown) => {
        if (tenure !== this.#tenure || error instanceof NotWriterError) return
        const backoff = { firstMs: 4 * firstRetryMs, maxMs: maxBaseRetryMs }
        this.#nextBaseMs = clock.nowMs() + backoffBoundMs(backoff, this.#baseFailuresInRow++)
        this.#report(error)
      })
      .then(() => {
        this.#takingBase = undefined
        if (this.#isDraining) this.#sleep.abort(undefined)
      })
  }

  async #put({ key, bytes }: ArchiveFile): Promise<void> {
    const allowedMs = timeoutMs + (timeoutMsPerMiB * bytes.length) / 2 ** 20
    await this.#call(allowedMs, (signal) => this.#options.target.put(key, bytes, { signal }))
    this.noteStored(key)
  }

  /** Timeouts grow with each failure, so that a slow target still makes progress. */
  #call<Result>(
    allowedMs: number,
    call: (signal: AbortSignal) => Promise<Result>,
  ): Promise<Result> {
    return this.#calls.run(allowedMs * 2 ** Math.min(3, this.#failuresInRow), call)
  }

  #succeeded(): void {
    if (this.#failuresInRow > 0) this.#options.logger.info('the continuous backup has recovered')
    this.#failuresInRow = 0
  }

  #failed(error: unknown): number {
    this.#report(error)
    return backoffBoundMs({ firstMs: firstRetryMs, maxMs: maxRetryMs }, this.#failuresInRow++)
  }

  #report(error: unknown): void {
    const { clock, logger } = this.#options
    this.#failures++
    this.#options.onFailure(error)
    if (this.#closing.aborted || clock.nowMs() < this.#nextFailureLogMs) return
    this.#nextFailureLogMs = clock.nowMs() + failureLogMs
    logger.error('continuous backup failed', { error, archivedRevision: this.#archived.revision })
  }
}
