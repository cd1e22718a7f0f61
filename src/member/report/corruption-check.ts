import type { CancelSignal } from '../../base/async/cancel-signal.js'
import type { JobName } from '../../base/async/job-table.js'
import { Job } from '../../base/async/jobs.js'
import { asProgram } from '../../base/caller.js'
import { hasCode, MetastoreError } from '../../base/errors/errors.js'
import { toHexId } from '../../base/ids.js'
import type { Logger } from '../../base/logging/logger.js'
import { isMajority } from '../../base/majority.js'
import { type Clock, withDeadline } from '../../base/time/clock.js'
import { advise } from '../../domain/remedies/advise.js'
import type { ReplicatedStore } from '../../store/index.js'
import { AlarmAction, AlarmType, type HashKVResponse } from '../../wire/index.js'
import type { CorruptionCheckConfiguration } from '../configuration/index.js'

export interface CorruptionCheckOptions {
  readonly configuration: CorruptionCheckConfiguration
  readonly store: ReplicatedStore
  readonly memberId: bigint
  /** The other members. */
  readonly peerIds: () => readonly bigint[]
  /** Requests another member's hash, optionally bypassing its hash cache. */
  readonly hashOf: (
    id: bigint,
    revision: number,
    bypassCache: boolean,
    signal: CancelSignal,
  ) => Promise<HashKVResponse>
  readonly clock: Clock
  readonly logger: Logger
}

/** A member that takes longer to return its hash is skipped. */
const responseTimeoutMs = 600_000

type Check = (signal: CancelSignal) => Promise<unknown>

/** A member's hash, or undefined if it did not respond. */
type Comparable = string | undefined

/**
 * The hash covers a different revision range, because one member has compacted or has restarted
 * since the compaction.
 */
const incomparable = 'incomparable'
/**
 * The member cannot read its rows. Such members never form a majority, since their data is not
 * known to match.
 */
const damaged = 'damaged'

interface Verdict {
  /** The members whose data differs from that of a majority. */
  readonly corrupt: readonly bigint[]
  /**
   * Whether all members returned comparable hashes, the hashes differ, and there is no majority.
   */
  readonly isUndecided: boolean
  /** Whether all members responded and none differs, so there is no need to repeat the check. */
  readonly isSettled: boolean
}

/**
 * Identifies corrupt members, assuming that the majority hash is correct. A learner counts only if
 * it has a comparable hash, so that one that is down does not raise the majority.
 */
export function judge(
  hashes: ReadonlyMap<bigint, Comparable>,
  learnerIds: readonly bigint[] = [],
): Verdict {
  const known = [...hashes].filter(([, hash]) => hash !== undefined && hash !== incomparable)
  const count = (wanted: Comparable) => known.filter(([, hash]) => hash === wanted).length
  const absent = learnerIds.filter((id) => hashes.has(id) && known.every(([each]) => each !== id))
  const counted = hashes.size - absent.length
  const right = known.find(([, hash]) => hash !== damaged && isMajority(count(hash), counted))
  const differ = new Set(known.map(([, hash]) => hash)).size > 1
  const isSettled = !differ && ![...hashes.values()].includes(undefined)
  if (right === undefined) {
    return { corrupt: [], isUndecided: differ && known.length === hashes.size, isSettled }
  }
  const corrupt = known.filter(([, hash]) => hash !== right[1]).map(([id]) => id)
  return { corrupt, isUndecided: false, isSettled }
}

/**
 * Compares data hashes across members. A restarted member checks after startup. The leader checks
 * after each compaction, using the hashes computed during it, and periodically checks all data. A
 * member that differs from the majority is stopped. Without a majority, an alarm blocks all writes,
 * as in etcd.
 */
export class CorruptionCheck {
  readonly #options: CorruptionCheckOptions
  readonly #jobs: Job[] = []
  /** Revision of the last compaction whose check is settled. */
  #checkedCompaction = -1

  constructor(options: CorruptionCheckOptions) {
    const logger = options.logger.with({ caller: 'member/report/corruption-check.ts' })
    this.#options = { ...options, logger }
    const { compactionMs, everythingMs } = options.configuration
    if (compactionMs > 0) {
      const check: Check = (signal) => this.#checkCompaction(signal)
      this.#start('comparing the hashes of a compaction', check, compactionMs)
    }
    if (everythingMs > 0) {
      const check: Check = (signal) => this.#compare(0, signal)
      this.#start('comparing the hashes of all data', check, everythingMs)
    }
  }

  /** Cancels running checks. Idempotent. */
  async close(): Promise<void> {
    await Promise.all(this.#jobs.map((job) => job.close()))
  }

  /**
   * Compares this member with its peers.
   * @throws MetastoreError `data-corrupt` if it differs from the majority
   */
  async checkThisMember(signal?: CancelSignal): Promise<void> {
    const { memberId } = this.#options
    const { corrupt } = await this.#judge(await this.#hashes(0, signal))
    if (corrupt.includes(memberId)) throw corruptError(memberId)
  }

  /**
   * Schedules a background comparison of this member's current data with its peers. Call only once.
   */
  checkAfterStart(): void {
    const { configuration, store } = this.#options
    if (configuration.everythingMs === 0) return
    // Later writes were not loaded from disk, and peers may not have applied them yet.
    const { revision } = store.header()
    const check: Check = (signal) =>
      this.#compare(revision > store.status.compactedRevision ? revision : 0, signal)
    this.#start('comparing hashes after a start', check)
  }

  #start(name: JobName, check: Check, intervalMs?: number): void {
    const { clock, store, peerIds, logger } = this.#options
    const job = new Job(name, {
      clock,
      pauseMs: () => intervalMs,
      isLeader: () => store.getRaftStatus().state === 'leader',
      run: (signal) => (peerIds().length > 0 ? check(signal) : undefined),
      onError: (error) => logger.warn('corruption check failed to complete', { error }),
    })
    this.#jobs.push(job)
  }

  async #checkCompaction(signal: CancelSignal): Promise<void> {
    const { compactedRevision } = this.#options.store.status
    if (compactedRevision <= this.#checkedCompaction) return
    const { isSettled } = await this.#compare(compactedRevision, signal)
    if (isSettled) this.#checkedCompaction = compactedRevision
  }

  async #compare(revision: number, signal: CancelSignal): Promise<Verdict> {
    const { store, memberId, logger } = this.#options
    const hashes = await this.#hashes(revision, signal).catch(async (error: unknown) => {
      // A local checksum failure needs no confirmation from a majority.
      if (hasCode(error, 'data-corrupt')) await store.stopCorruptMember(memberId)
      throw error
    })
    const verdict = await this.#judge(hashes)
    if (verdict.corrupt.length > 0 || verdict.isUndecided) {
      const members = [...hashes].map(([id, hash]) => `${toHexId(id)}: ${hash}`)
      logger.error('data hash mismatch between members', { members })
    }
    for (const id of verdict.corrupt) await store.stopCorruptMember(id)
    if (verdict.isUndecided) {
      await store.alarm({ action: AlarmAction.ACTIVATE, alarm: AlarmType.CORRUPT }, asProgram)
    }
    return verdict
  }

  async #judge(hashes: ReadonlyMap<bigint, Comparable>): Promise<Verdict> {
    const members = await this.#options.store.members()
    const learnerIds = members.filter(({ isLearner }) => isLearner).map(({ id }) => id)
    return judge(hashes, learnerIds)
  }

  /** Returns the hashes of all members at a revision, or at the current one for 0. */
  #hashes(revision: number, signal?: CancelSignal): Promise<ReadonlyMap<bigint, Comparable>> {
    const { clock } = this.#options
    const timeoutError = () => new MetastoreError('request-timed-out')
    return withDeadline({ clock, timeoutMs: responseTimeoutMs, signal, timeoutError }, (source) =>
      this.#askAll(revision, source),
    )
  }

  async #askAll(revision: number, signal: CancelSignal): Promise<ReadonlyMap<bigint, Comparable>> {
    const { store, memberId, peerIds, hashOf } = this.#options
    const own = await store.hashes.comparableHash(revision, { signal })
    const hashes = new Map<bigint, Comparable>([[memberId, String(own.hash)]])
    const asked = peerIds().map(async (id) => {
      hashes.set(id, undefined)
      try {
        const { hash, compactRevision } = await hashOf(id, own.hashRevision, revision === 0, signal)
        hashes.set(id, compactRevision === own.compactRevision ? String(hash) : incomparable)
      } catch (error) {
        if (hasCode(error, 'data-corrupt')) hashes.set(id, damaged)
      }
    })
    await Promise.all(asked)
    return hashes
  }
}

/** The fatal error for a member whose data differs from that of its peers. */
export function corruptError(memberId: bigint): MetastoreError {
  const message = `the data of member ${toHexId(memberId)} differs from that of the other members; ${advise('replace-damaged-member', { name: 'NAME' })}`
  return new MetastoreError('data-corrupt', message)
}
