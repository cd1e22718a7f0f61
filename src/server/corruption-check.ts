import { BackgroundTask } from '../base/background-task.js'
import { type CancelSignal, withLinkedSource } from '../base/cancel-signal.js'
import { type Clock, pause } from '../base/clock.js'
import { hasCode, MetastoreError } from '../base/errors.js'
import { toHexId } from '../base/ids.js'
import type { Logger } from '../base/logger.js'
import type { ReplicatedStore } from '../store/index.js'
import { AlarmAction, AlarmType, type HashKVResponse } from '../wire/index.js'
import type { CorruptionCheckConfiguration } from './configuration/index.js'

export interface CorruptionCheckOptions {
  readonly configuration: CorruptionCheckConfiguration
  readonly store: ReplicatedStore
  readonly memberId: bigint
  /** The other members. */
  readonly peerIds: () => readonly bigint[]
  /** Asks another member for its hash. `anew`: it must not answer with a stored one. */
  readonly hashOf: (
    id: bigint,
    revision: number,
    anew: boolean,
    signal: CancelSignal,
  ) => Promise<HashKVResponse>
  readonly clock: Clock
  readonly logger: Logger
}

/** A member that takes longer for its hash is not compared. */
const answerTimeoutMs = 600_000

/** A member that has just started has to catch up and to take its clients back first. */
const afterStartMs = 5000

type Check = (signal: CancelSignal) => Promise<unknown>

/** What two members must have the same of; undefined where a member did not say. */
type Comparable = string | undefined

/** The hash covers another part of the history: one of the two has compacted, or has restarted since the compaction. */
const incomparable = 'incomparable'
/** The member cannot read its rows. Several such members are no majority: they do not have the same data. */
const damaged = 'damaged'

/** What a comparison has found. */
interface Verdict {
  /** The members whose data differs from that of a majority. */
  readonly corrupt: readonly bigint[]
  /** Whether the members differ, all of them have said how, and no majority agrees. */
  readonly isUndecided: boolean
  /** Whether all members have answered and none differs, so that asking again would only make them read their rows again. */
  readonly isSettled: boolean
}

/** Whose data is wrong, by the hashes of all members: what a majority has is right. */
export function judge(hashes: ReadonlyMap<bigint, Comparable>): Verdict {
  const known = [...hashes].filter(([, hash]) => hash !== undefined && hash !== incomparable)
  const count = (wanted: Comparable) => known.filter(([, hash]) => hash === wanted).length
  const right = known.find(([, hash]) => hash !== damaged && count(hash) * 2 > hashes.size)
  const differ = new Set(known.map(([, hash]) => hash)).size > 1
  const isSettled = !differ && ![...hashes.values()].includes(undefined)
  if (right === undefined) {
    return { corrupt: [], isUndecided: differ && known.length === hashes.size, isSettled }
  }
  const corrupt = known.filter(([, hash]) => hash !== right[1]).map(([id]) => id)
  return { corrupt, isUndecided: false, isSettled }
}

/**
 * Compares the data of the members by their hashes: after this member has started, and while it leads after each
 * compaction, with the hashes that all have made for it anyway, and from time to time of all data. A member that differs
 * from a majority is stopped. Where no majority agrees, an alarm forbids all writes, as in etcd.
 */
export class CorruptionCheck {
  readonly #options: CorruptionCheckOptions
  readonly #tasks: BackgroundTask[] = []
  /** Of the last compaction whose comparison is settled. */
  #checkedCompaction = -1

  constructor(options: CorruptionCheckOptions) {
    const logger = options.logger.with({ caller: 'server/corruption-check.ts' })
    this.#options = { ...options, logger }
    const { compactionMs, everythingMs } = options.configuration
    if (compactionMs > 0) this.#repeat(compactionMs, (signal) => this.#checkCompaction(signal))
    if (everythingMs > 0) this.#repeat(everythingMs, (signal) => this.#compare(0, signal))
  }

  /** Gives up the checks under way. Idempotent. */
  async close(): Promise<void> {
    await Promise.all(this.#tasks.map((task) => task.close()))
  }

  /**
   * Compares this member with the others.
   * @throws MetastoreError `data-corrupt` when a majority has other data
   */
  async checkThisMember(signal?: CancelSignal): Promise<void> {
    const { memberId } = this.#options
    const { corrupt } = judge(await this.#hashes(0, signal))
    if (corrupt.includes(memberId)) throw corruptError(memberId)
  }

  /** Compares what this member has by now with the others, a little later and in the background. To be called once. */
  checkAfterStart(): void {
    const { configuration, store, clock } = this.#options
    if (configuration.everythingMs === 0) return
    // What is written later has not lain on the disk, and the others may not have applied it when they are asked.
    const { revision } = store.header()
    const check: Check = (signal) =>
      this.#compare(revision > store.compactedRevision ? revision : 0, signal)
    const task = new BackgroundTask(async (closing) => {
      await pause(clock, afterStartMs, closing)
      await this.#attempt(check, closing)
    })
    this.#tasks.push(task)
  }

  /** The interval begins when a check has ended, so that slow ones do not pile up. */
  #repeat(intervalMs: number, check: Check): void {
    const { clock, store } = this.#options
    const task = new BackgroundTask(async (closing) => {
      while (!closing.aborted) {
        await pause(clock, intervalMs, closing)
        if (store.getRaftStatus().state === 'leader') await this.#attempt(check, closing)
      }
    })
    this.#tasks.push(task)
  }

  async #attempt(check: Check, closing: CancelSignal): Promise<void> {
    const { peerIds, logger } = this.#options
    if (closing.aborted || peerIds().length === 0) return
    await check(closing).catch((error: unknown) => {
      if (!closing.aborted) logger.warn('corruption check failed to complete', { error })
    })
  }

  async #checkCompaction(signal: CancelSignal): Promise<void> {
    const { compactedRevision } = this.#options.store
    if (compactedRevision <= this.#checkedCompaction) return
    const { isSettled } = await this.#compare(compactedRevision, signal)
    if (isSettled) this.#checkedCompaction = compactedRevision
  }

  async #compare(revision: number, signal: CancelSignal): Promise<Verdict> {
    const { store, memberId, logger } = this.#options
    const hashes = await this.#hashes(revision, signal).catch(async (error: unknown) => {
      // A wrong checksum of its own rows needs no majority.
      if (hasCode(error, 'data-corrupt')) await store.stopCorruptMember(memberId)
      throw error
    })
    const verdict = judge(hashes)
    if (verdict.corrupt.length > 0 || verdict.isUndecided) {
      const members = [...hashes].map(([id, hash]) => `${toHexId(id)}: ${hash}`)
      logger.error('data hash mismatch between members', { members })
    }
    for (const id of verdict.corrupt) await store.stopCorruptMember(id)
    if (verdict.isUndecided) {
      await store.alarm({ action: AlarmAction.ACTIVATE, alarm: AlarmType.CORRUPT })
    }
    return verdict
  }

  /** The hashes of all members at a revision; 0: at the present one. */
  #hashes(revision: number, signal?: CancelSignal): Promise<ReadonlyMap<bigint, Comparable>> {
    return withLinkedSource(signal, (source) => {
      const giveUp = () => source.abort(new MetastoreError('request-timed-out'))
      const timer = this.#options.clock.schedule(answerTimeoutMs, giveUp)
      return this.#askAll(revision, source).finally(() => timer.cancel())
    })
  }

  async #askAll(revision: number, signal: CancelSignal): Promise<ReadonlyMap<bigint, Comparable>> {
    const { store, memberId, peerIds, hashOf } = this.#options
    const own = await store.comparableHash(revision, { signal })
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

/** What a member ends with when its data is not that of the others. */
export function corruptError(memberId: bigint): MetastoreError {
  const message = `the data of member ${toHexId(memberId)} differs from that of the other members; delete its data directory and start it with --replace and its name`
  return new MetastoreError('data-corrupt', message)
}
