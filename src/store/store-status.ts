import type { ForceOutcome } from '../consensus/driver/index.js'
import type { StoreContext } from './context.js'
import type { EarlyCompactor } from './maintenance/early-compaction.js'
import type { IndexSaver } from './maintenance/index-saver.js'
import type { MemoryGuard } from './maintenance/memory-guard.js'
import { recordedAncestry } from './membership/ancestry-record.js'
import { type RecordedHistory, recordedBootstrap } from './membership/bootstrap-record.js'
import { recordedMember } from './mvcc/index.js'
import type { ServingGate } from './serving/serving-gate.js'
import type { MemoryStatus } from './store.js'

export interface StoreStatusParts
  extends Pick<StoreContext, 'engine' | 'state' | 'node' | 'members'> {
  readonly gate: ServingGate
  readonly indexSaver: IndexSaver | undefined
  readonly memoryGuard: MemoryGuard
  readonly earlyCompactor: EarlyCompactor | undefined
  readonly forceOutcome: ForceOutcome | undefined
  readonly logEndBeforeForce: RecordedHistory['logEnd'] | undefined
  readonly isForcedStart: boolean
}

/**
 * Reports this member's local state. Nothing here waits or checks permissions, so on a member that
 * lags, the results are stale.
 */
export class StoreStatus {
  readonly #parts: StoreStatusParts

  constructor(parts: StoreStatusParts) {
    this.#parts = parts
  }

  /** Which history the locally applied state belongs to, and how far it goes. */
  get recorded(): RecordedHistory {
    const { engine, members, node, state } = this.#parts
    return {
      bootstrap: recordedBootstrap(engine),
      ancestry: recordedAncestry(engine),
      directories: members.directories(),
      revision: state.revision,
      lastWriteMs: state.keyValues.lastTimeMs,
      logEnd: { index: node.lastIndex, term: node.lastTerm },
      logEndBeforeForce: this.#parts.logEndBeforeForce,
    }
  }

  get compactedRevision(): number {
    return this.#parts.state.compactedRevision
  }

  get hasHistory(): boolean {
    const { revision, compactedRevision, gaps } = this.#parts.state.keyValues
    return gaps.lastWritten(revision) > Math.max(1, compactedRevision)
  }

  /** See {@link EarlyCompactor.historySeconds}. */
  get historySeconds(): number | undefined {
    return this.#parts.earlyCompactor?.historySeconds
  }

  /** Whether the store is empty, or holds only a backup that was restored with a raised revision. */
  isNew(restoredRevision: number): boolean {
    const { revision, compactedRevision, gaps } = this.#parts.state.keyValues
    // The restore's own updates can take one revision after the gap.
    const raised = gaps.skips(restoredRevision - 2) ? restoredRevision : compactedRevision
    return gaps.lastWritten(revision) <= Math.max(1, Math.min(raised, restoredRevision))
  }

  get keyCount(): number {
    return this.#parts.state.keyValues.keyCount
  }

  /** Running count of compacted deletions that have left the key index. A snapshot resets it. */
  get freedDeletions(): number {
    return this.#parts.state.keyValues.freedDeletions
  }

  /** Whether the keys under `__metastore/` are topic metadata, in the state that reads see now. */
  get isPrefixReserved(): boolean {
    return this.#parts.state.keyValues.reservation.isReserved
  }

  /** The engine's size on disk. Unlike `Store.storageStatus`, it reads no row. */
  get storedBytes(): number {
    return this.#parts.engine.sizes().totalBytes
  }

  memory(): MemoryStatus {
    return this.#parts.memoryGuard.status()
  }

  /** Counts of pending proposals, and of proposals since startup that did not commit in time. */
  proposals(): { readonly pending: number; readonly failed: number } {
    const { pending, failed } = this.#parts.node.proposalCounts
    return { pending, failed: failed + this.#parts.gate.failedCount }
  }

  /** The most time that closing the store would now spend on saving the key index. */
  get finalSaveMs(): number {
    return this.#parts.indexSaver?.finalSaveMs ?? 0
  }

  /** Whether this ID belongs to a removed member. */
  wasRemoved(memberId: bigint): boolean {
    return this.#parts.members.isRemoved(memberId)
  }

  /**
   * Whether a member has been active in the cluster before, according to the applied state and the
   * rest of the log.
   */
  hasParticipated(memberId: bigint): boolean {
    const { engine, node } = this.#parts
    const { version = '' } = recordedMember(engine, memberId) ?? {}
    return version !== '' || node.hasParticipated(memberId)
  }

  /** The metastore version that a member last published, if any. */
  versionOf(memberId: bigint): string | undefined {
    return recordedMember(this.#parts.engine, memberId)?.version || undefined
  }

  /** Undefined without `forceNewCluster`. */
  get forceOutcome(): ForceOutcome | undefined {
    return this.#parts.forceOutcome
  }

  /** Whether `forceNewCluster` removed other members at this start. */
  get wasForced(): boolean {
    return this.forceOutcome === 'removed'
  }

  /** Whether `forceNewCluster` applies, even if an interrupted start has removed the others already. */
  get isForcedStart(): boolean {
    return this.#parts.isForcedStart
  }
}
