import {
  type Alarm,
  type Command,
  type RangeRequest,
  type RevisionInfo,
  SetQuota,
  type TxnRequest,
  type TxnResponse,
} from '../../wire/index.js'
import type { Engine, EngineReplacement } from '../engine/index.js'
import { AuthTable } from './auth/auth-table.js'
import { thisRelease } from './commands/command-rules.js'
import type { ApplyOutcome, Compaction } from './commands/outcome.js'
import { type CapturedContents, captureContents } from './contents.js'
import { EntryApplier } from './entry-applier.js'
import { hashAt, hashOfAll, hashOfCompaction, type StateHash } from './hash.js'
import { KeyIndex } from './key-index/key-index.js'
import { PrefixReservation } from './prefix-reservation.js'
import type { ByteShare, ResponseRoom } from './reads/byte-budget.js'
import { CommittedReader } from './reads/committed-reader.js'
import {
  type HistoryChunk,
  type HistoryReadOptions,
  type HistoryScan,
  type KeyHistory,
  type RevisionEvents,
  readHistory,
  reloadPrevious,
  scanHistory,
} from './reads/history.js'
import { storedSize } from './reads/key-reader.js'
import { OpenReads } from './reads/open-reads.js'
import { PinnedHistory } from './reads/pinned-history.js'
import {
  checkedRevision,
  executeRange,
  RangePieces,
  type RangePosition,
  type RangeResult,
  rangeOfKey,
} from './reads/range.js'
import type { Release } from './release.js'
import { InfoTable } from './revision-info/info-table.js'
import type { RevisionTimes } from './revision-info/revision-times.js'
import type { RevisionGaps } from './rows/revision-gaps.js'
import { RowCache } from './rows/row-cache.js'
import {
  alarmPrefix,
  encodeMeta,
  leasePrefix,
  metaRow,
  quotaRow,
  rolePrefix,
  rowFormats,
  userPrefix,
} from './rows/rows.js'
import type { TableSizes } from './rows/table-census.js'
import type { Rule } from './rules/rule.js'
import { ruleTableSizes } from './rules/rule-rows.js'
import { RuleTable } from './rules/rule-table.js'
import { type IndexFolder, SavedIndex } from './saved-index.js'
import {
  type CapturedRows,
  captureRows,
  type ReceivedRows,
  type ReceivedState,
  receiveState,
} from './snapshot.js'
import { type Usage, usageAt } from './space.js'
import type { Pause, ReadTurns, Steps } from './steps.js'
import {
  type AppliedMeta,
  readStoredState,
  recoverChanges,
  type StoredState,
} from './stored-state.js'
import { estimateRowBytes, sweepStep } from './sweep-step.js'
import type { SweepTarget } from './sweeper.js'
import { AlarmTable } from './tables/alarm-table.js'
import { LeaseTable } from './tables/lease-table.js'
import type { SizeOf } from './writes/kept-values.js'
import { Stage } from './writes/stage.js'
import { executeTxn } from './writes/txn.js'

export interface KeyValueStateOptions {
  /**
   * Called with the oldest release that can read the data, at startup and whenever it may have
   * increased.
   */
  readonly onRequiredVersion?: ((version: string) => void) | undefined
  /** Yields to the event loop during large writes and ranges. */
  readonly pause?: Pause | undefined
  /** Keys processed between pauses. Defaults to 1,024, about a millisecond of work. */
  readonly keysPerTurn?: number | undefined
  /** Row cache size, or 0 to disable the cache. Defaults to 64 MiB. */
  readonly rowCacheBytes?: number | undefined
  /** Bounds the responses of writes. Without it, only their fixed limit applies. */
  readonly responseRoom?: ResponseRoom | undefined
  /** Bounds the previous values in the events of one revision. Unlimited by default. */
  readonly maxPreviousBytes?: number | undefined
  /** Location of the saved key index. Without it, every startup rebuilds it from all rows. */
  readonly indexFolder?: IndexFolder | undefined
  /** The index of all stored changes, from `loadContents`. */
  readonly index?: KeyIndex | undefined
  /** Overrides this release, for mixed-version tests. */
  readonly release?: Release | undefined
}

const defaultKeysPerTurn = 1024
const defaultRowCacheBytes = 64 * 1024 * 1024

/**
 * The replicated state machine. `apply` stages an entry's changes and `commit` publishes them
 * atomically. Readers see only committed state.
 */
export class KeyValueState implements KeyHistory, SweepTarget {
  readonly leases = new LeaseTable()
  readonly alarms = new AlarmTable()
  readonly rules = new RuleTable()
  readonly auth = new AuthTable(() => this.#index.attached)
  readonly #engine: Engine
  readonly #rowCacheBytes: number
  readonly #reads = new OpenReads()
  readonly #stage: Stage
  readonly #pause: Pause | undefined
  readonly #keysPerTurn: number
  readonly #responseRoom: ResponseRoom | undefined
  readonly #maxPreviousBytes: number | undefined
  readonly #release: Release
  readonly #indexFolder: IndexFolder | undefined
  readonly #onRequiredVersion: KeyValueStateOptions['onRequiredVersion']
  // The constructor sets these through `install`.
  #index!: KeyIndex
  #cache!: RowCache
  #infos!: InfoTable
  #savedIndex!: SavedIndex
  #reservation!: PrefixReservation
  #applier!: EntryApplier
  #committed!: AppliedMeta & { readonly gaps: RevisionGaps }
  /** Leases, alarms and rules at the last commit, for backups. Their tables include uncommitted changes. */
  #committedTables!: {
    readonly leaseCount: number
    readonly leaseUserBytes: number
    readonly alarms: readonly Alarm[]
    readonly rules: readonly Rule[]
  }

  private constructor(engine: Engine, stored: StoredState, options: KeyValueStateOptions) {
    this.#engine = engine
    this.#rowCacheBytes = options.rowCacheBytes ?? defaultRowCacheBytes
    this.#stage = new Stage(engine)
    this.#pause = options.pause
    this.#keysPerTurn = options.keysPerTurn ?? defaultKeysPerTurn
    this.#responseRoom = options.responseRoom
    this.#maxPreviousBytes = options.maxPreviousBytes
    this.#onRequiredVersion = options.onRequiredVersion
    this.#release = options.release ?? thisRelease
    this.#indexFolder = options.indexFolder
    this.install({ ...stored, index: options.index ?? new KeyIndex() })
  }

  /**
   * Loads the stored state and builds the key index.
   * @throws MetastoreError `program-too-old`, `data-directory-unusable`, `data-corrupt`
   */
  static async open(engine: Engine, options: KeyValueStateOptions = {}): Promise<KeyValueState> {
    const stored = await readStoredState(engine, options.release ?? thisRelease)
    const state = new KeyValueState(engine, stored, options)
    const savedRevision = options.index ? stored.applied.revision : await state.#savedIndex.load()
    await recoverChanges(engine, state.#index, savedRevision, stored.applied)
    state.#reservation.refresh()
    return state
  }

  /**
   * Stores a snapshot in `replacement`. This state is unchanged until {@link install}.
   * @throws see {@link open}; also any error from `replacement` or `rows`
   */
  receive(replacement: EngineReplacement, rows: ReceivedRows): Promise<ReceivedState> {
    return receiveState(replacement, rows, this.#release)
  }

  /**
   * Call in the same tick as the received rows replace the engine's. In-flight reads keep their
   * original index and rows.
   */
  install({
    index,
    applied,
    requiredVersion,
    leases,
    alarms,
    auth,
    rules,
    info,
    gaps,
  }: ReceivedState): void {
    this.#infos = new InfoTable(this.#engine, info)
    this.#index = index
    this.#cache = new RowCache(this.#rowCacheBytes, index.records)
    this.#savedIndex = new SavedIndex({
      engine: this.#engine,
      index,
      reads: this.#reads,
      folder: this.#indexFolder,
      committed: () => this.#committed,
    })
    this.#reservation = new PrefixReservation(this.#stage, index)
    const writeParts = {
      index,
      cache: this.#cache,
      stage: this.#stage,
      leases: this.leases,
      pause: this.#pause,
      keysPerTurn: this.#keysPerTurn,
      responseRoom: this.#responseRoom,
      maxPreviousBytes: this.#maxPreviousBytes,
      handOverChanges: () => this.#stage.handOverChanges(this.#committed.appliedIndex),
    }
    const parts = {
      writeParts,
      alarms: this.alarms,
      auth: this.auth,
      rules: this.rules,
      infos: this.#infos,
      reservation: this.#reservation,
      release: this.#release,
      onRequiredVersion: this.#onRequiredVersion,
    }
    this.#applier = new EntryApplier(parts, applied, requiredVersion, gaps)
    this.#onRequiredVersion?.(requiredVersion)
    this.#committed = { ...applied, gaps }
    this.rules.replace(rules)
    this.alarms.replace(alarms)
    this.leases.replace(leases)
    this.auth.replace(auth)
    this.#commitTables()
  }

  get revision(): number {
    return this.#committed.revision
  }

  get compactedRevision(): number {
    return this.#committed.compactedRevision
  }

  get gaps(): RevisionGaps {
    return this.#committed.gaps
  }

  /** Keys that are not deleted. */
  get keyCount(): number {
    return this.#index.liveCount
  }

  /** Running count of compacted deletions that have left the key index. A snapshot resets it. */
  get freedDeletions(): number {
    return this.#index.tombstones.first - 1
  }

  /** The storage quota and what counts against it (bytes); without a quota both are 0. */
  get quota(): Pick<SetQuota, 'bytes' | 'alarmStays'> & { readonly usedBytes: number } {
    const { quota, compactedRevision } = this.#committed
    const usedBytes = quota.bytes > 0 ? this.usageAt(compactedRevision).quotaBytes : 0
    return { bytes: quota.bytes, alarmStays: quota.alarmStays, usedBytes }
  }

  get footprint(): Usage['footprint'] {
    return this.usageAt(this.compactedRevision).footprint
  }

  usageAt(revision: number, engine: Engine['kind'] = this.#engine.kind): Usage {
    return usageAt(this.#index, this.leases, revision, engine)
  }

  get appliedIndex(): number {
    return this.#committed.appliedIndex
  }

  get appliedTerm(): number {
    return this.#committed.appliedTerm
  }

  /** Controls writes under `__metastore/`. Do not cache it: installing a snapshot replaces it. */
  get reservation(): PrefixReservation {
    return this.#reservation
  }

  /** The oldest metastore version that supports all applied entries. */
  get requiredVersion(): string {
    return this.#applier.requiredVersion
  }

  /** See {@link EntryApplier.apply}. */
  apply(
    index: number,
    term: number,
    command: Command | undefined,
    isAwaited = true,
  ): ApplyOutcome | undefined | Promise<ApplyOutcome> {
    return this.#applier.apply(index, term, command, isAwaited)
  }

  /** See {@link Stage.drained}. */
  drained(): Promise<void> {
    return this.#stage.drained()
  }

  /** Publishes all staged changes atomically. */
  commit(): void {
    const { staged, gaps } = this.#applier
    if (staged.appliedIndex === this.#committed.appliedIndex) return
    this.#infos.commit(this.#stage)
    this.#stage.set(metaRow, encodeMeta(staged, this.#rowFormat))
    const { quota } = staged
    if (quota !== this.#committed.quota) {
      if (quota.bytes > 0) this.#stage.set(quotaRow, SetQuota.encode(quota))
      else this.#stage.delete(quotaRow)
    }
    this.#stage.commit(staged.appliedIndex)
    this.#committed = { ...staged, gaps }
    this.#reservation.committed()
    this.#commitTables()
  }

  #commitTables(): void {
    this.#committedTables = {
      leaseCount: this.leases.size,
      leaseUserBytes: this.leases.userBytes,
      alarms: this.alarms.all,
      rules: this.rules.all,
    }
  }

  get #rowFormat(): number {
    if (this.leases.userBytes > 0) return rowFormats.withLeaseUsers
    if (this.auth.hasOwnerFields) return rowFormats.withOwners
    if (this.rules.hasExpandingSchema) return rowFormats.withExpandingSchemas
    return this.rules.hasHadRules ? rowFormats.withRules : this.#infos.rowFormat
  }

  /**
   * Reads a range from the current committed state. Memory use is charged to `share`.
   * @throws MetastoreError `future-revision`, `compacted`; see also {@link ByteShare.take}
   */
  range(request: RangeRequest, share?: ByteShare): RangeResult | Promise<RangeResult> {
    const readable = this.#committed
    const reader = this.#reader(share)
    if (request.rangeEnd.length === 0) {
      return rangeOfKey(reader, checkedRevision(request.revision, readable), request)
    }
    return reader.finish(executeRange(reader, readable, request))
  }

  /** Like {@link range}, but streamed. The caller must close the result. */
  rangePieces(request: RangeRequest, share: ByteShare, from?: RangePosition): RangePieces {
    return new RangePieces(this.#reader(share), this.#committed, request, from)
  }

  /** Returns undefined if `revision` is compacted. Checks no permissions. */
  pinHistory(revision: number): PinnedHistory | undefined {
    if (revision < this.#committed.compactedRevision) return undefined
    return new PinnedHistory(this.#reader(), this.#committed)
  }

  /** Runs a read-only transaction. Memory use is charged to `share`. */
  readTxn(request: TxnRequest, share?: ByteShare): TxnResponse | Promise<TxnResponse> {
    const reader = this.#reader(share)
    const context = { reader, readable: this.#committed, write: undefined }
    return reader.finish(executeTxn(context, request))
  }

  /** Runs a diff or a rollback plan on the current committed state. Checks no permissions. */
  compare<Request, Result>(
    read: (reader: CommittedReader, readable: AppliedMeta, request: Request) => Steps<Result>,
    request: Request,
    share?: ByteShare,
  ): Result | Promise<Result> {
    const reader = this.#reader(share)
    return reader.finish(read(reader, this.#committed, request))
  }

  readonly sizeOf: SizeOf = (key, revision) =>
    storedSize(this.#index, key, revision > 0 ? revision : this.revision)

  /** The keys attached to a lease, in order. */
  attachedKeys(lease: bigint): Buffer[] {
    return this.#index.attached.of(lease)
  }

  attachedKeyCount(lease: bigint): number {
    return this.#index.attached.countOf(lease)
  }

  /** The revision of the key's last put or deletion up to `revision`, or 0 if unknown. */
  lastChange(key: Uint8Array, revision: number): number {
    return this.#index.lastChange(key, revision, this.compactedRevision)
  }

  /** See {@link InfoTable.get}: before the compacted revision, `key` is required. */
  revisionInfo(revision: number, key?: Uint8Array): RevisionInfo | undefined {
    return this.#infos.get(revision, key, this.#index, this.#committed)
  }

  /** See {@link InfoTable.importsSince}. */
  get importsSince(): number | undefined {
    return this.#infos.importsSince
  }

  get revisionTimes(): RevisionTimes {
    return this.#infos.revisionTimes(this.#committed)
  }

  /** See {@link InfoTable.lastTimeMs}. */
  get lastTimeMs(): number {
    return this.#infos.lastTimeMs
  }

  async read(
    fromRevision: number,
    toRevision: number,
    options: HistoryReadOptions,
  ): Promise<HistoryChunk> {
    const { compactedRevision } = this.#committed
    const bounded = { ...options, maxPreviousBytes: this.#maxPreviousBytes }
    return this.#withReader(compactedRevision, (reader) =>
      readHistory(reader, compactedRevision, fromRevision, toRevision, bounded),
    )
  }

  reloadPrevious(revisions: readonly RevisionEvents[]): Promise<RevisionEvents[]> {
    const { compactedRevision } = this.#committed
    return this.#withReader(compactedRevision, (reader) =>
      reloadPrevious(reader, compactedRevision, revisions, this.#maxPreviousBytes),
    )
  }

  /** See {@link scanHistory}. */
  scan(scan: HistoryScan, turns?: ReadTurns): Promise<void> {
    const { compactedRevision } = this.#committed
    const work = (reader: CommittedReader) => scanHistory(reader, compactedRevision, scan)
    return this.#withReader(compactedRevision, work, turns)
  }

  /**
   * Computes etcd's HashKV at a revision (0 for the current one), unaffected by later writes.
   * @throws MetastoreError `future-revision`, `compacted`, or any error from `pause`
   */
  hashKeyValues(revision: number, pause: Pause): Promise<StateHash> {
    const readable = this.#committed
    return this.#withReader(readable.compactedRevision, (reader) =>
      hashAt(reader, readable, revision, pause),
    )
  }

  /**
   * Computes etcd's compaction hash. Call in the same tick as the compaction is committed, before
   * its rows are swept.
   */
  hashCompaction(compaction: Compaction, pause: Pause): Promise<StateHash> {
    const { revision } = this.#committed
    return this.#withReader(compaction.previousRevision, (reader) =>
      hashOfCompaction(reader, revision, compaction, pause),
    )
  }

  /** Hashes all replicated state, including leases. */
  hashAll(pause: Pause): Promise<StateHash> {
    const readable = this.#committed
    return this.#withReader(readable.compactedRevision, (reader) =>
      hashOfAll(reader, readable, this.#tableSizes, pause),
    )
  }

  /** Captures the current state for a backup. The caller must close the result. */
  capture(pause: Pause): CapturedContents {
    const { isReserved } = this.#reservation
    const { tableSizes: infoSizes, uncertain, importsSince } = this.#infos
    const infos = { infoSizes, uncertain, importsSince }
    const tables = { ...this.#committedTables, auth: this.auth, isReserved, ...infos }
    return captureContents(this.#reader(), this.#committed, tables, pause)
  }

  /** Captures the current rows for a snapshot. The caller must close the result. */
  captureRows(): CapturedRows {
    const sizes = { ...this.#tableSizes, ...this.#infos.tableSizes }
    return captureRows(this.#reader(), this.#committed, sizes)
  }

  /** See {@link SweepTarget.canSweep}. */
  get canSweep(): boolean {
    const { compactedRevision } = this.#committed
    const { deletionsBefore } = this.#savedIndex
    return (
      this.#index.canSweep(compactedRevision, deletionsBefore) ||
      this.#index.canForget(this.#forgettable)
    )
  }

  /** See {@link SweepTarget.rowBytes}. */
  get rowBytes(): number {
    return estimateRowBytes(this.#index, this.#infos, this.leases.size)
  }

  /** See {@link SweepTarget.sweep}. */
  sweep(limit: number): number {
    const { deletionsBefore } = this.#savedIndex
    const { compactedRevision: compacted } = this.#committed
    const { changes, bytes } = sweepStep(
      this.#index,
      this.#infos,
      compacted,
      deletionsBefore,
      limit,
    )
    if (changes.size > 0) this.#engine.commit(changes, this.#committed.appliedIndex)
    this.#index.forget(this.#forgettable, limit)
    this.#cache.trim()
    return bytes
  }

  /** See {@link SavedIndex.unsavedChanges}. */
  get unsavedChanges(): number {
    return this.#savedIndex.unsavedChanges
  }

  /** See {@link SavedIndex.save}. */
  saveIndex(pause: Pause, shouldContinue: () => boolean): Promise<void> {
    const index = this.#index
    // A snapshot from the leader may replace the index during the save.
    return this.#savedIndex.save(pause, () => index === this.#index && shouldContinue())
  }

  /** Adds a listener for finished reads, after which {@link canSweep} may have become true. */
  onReadEnd(listener: () => void): void {
    this.#reads.onEnd(listener)
  }

  /** In-flight reads have their own view of the rows but share the index. */
  get #forgettable(): number {
    return Math.min(this.#committed.compactedRevision, this.#reads.oldestRevision)
  }

  get #tableSizes(): TableSizes {
    const { leaseCount, alarms, rules } = this.#committedTables
    const { users, roles } = this.auth.contents
    return {
      [leasePrefix]: leaseCount,
      [alarmPrefix]: alarms.length,
      [userPrefix]: users.length,
      [rolePrefix]: roles.length,
      ...ruleTableSizes(rules),
    }
  }

  #reader(share?: ByteShare): CommittedReader {
    return this.#readerOf(this.#committed.compactedRevision, share, share?.turns)
  }

  #readerOf(compactedRevision: number, share?: ByteShare, turns?: ReadTurns): CommittedReader {
    const parts = {
      engine: this.#engine,
      index: this.#index,
      cache: this.#cache,
      reads: this.#reads,
      pause: this.#pause,
      keysPerTurn: this.#keysPerTurn,
    }
    return new CommittedReader(parts, compactedRevision, share, turns)
  }

  async #withReader<Result>(
    compactedRevision: number,
    work: (reader: CommittedReader) => Promise<Result>,
    turns?: ReadTurns,
  ): Promise<Result> {
    const reader = this.#readerOf(compactedRevision, undefined, turns)
    try {
      return await work(reader)
    } finally {
      reader.close()
    }
  }
}
