import type { CancelSignal } from '../../../base/async/cancel-signal.js'
import type { Job } from '../../../base/async/jobs.js'
import { hasCode, invariant, MetastoreError } from '../../../base/errors/errors.js'
import { startBrokerJob } from '../broker-jobs.js'
import type { BrokerContext } from '../context.js'
import type { Metadata } from '../metadata/metadata.js'
import { partitionOf } from '../metadata/metadata-schema.js'
import type { Standing } from '../metadata/standings.js'
import { endsBeforeArchive } from './choose-source.js'
import type { HeldPartitions } from './held-partitions.js'
import type { ArchivedEnd, ArchivedEnds } from './sources.js'

/** A leader that is slower is asked again in the next run. */
const confirmTimeoutMs = 1000

interface OldReplicasOptions extends BrokerContext {
  readonly metadata: Metadata
  readonly held: Pick<HeldPartitions, 'has' | 'hold' | 'standingsOf'>
  readonly archivedEnds: ArchivedEnds
}

/**
 * Holds the partitions that this member leads without all of their archived records. Those were committed,
 * so only a quorum on old disks elects such a leader. A follower that lacks them merely lags.
 */
export class OldReplicas {
  readonly #options: OldReplicasOptions
  /** The partitions whose local replica has yet to reach its archived end. */
  readonly #unreached: Map<bigint, ArchivedEnd>
  readonly #job: Job

  /** Starts immediately. */
  constructor(options: OldReplicasOptions) {
    this.#options = options
    this.#unreached = new Map(options.archivedEnds)
    this.#job = startBrokerJob('holding partitions on old disks', options, (signal) =>
      this.#run(signal),
    )
  }

  /**
   * Call before a replica serves. A new leader may only have yet to apply its log, so callers retry.
   * @throws MetastoreError `not-leader`
   */
  requireCurrent(groupId: bigint): void {
    if (this.#isBehind(groupId)) throw new MetastoreError('not-leader')
  }

  /** Idempotent. */
  close(): Promise<void> {
    return this.#job.close()
  }

  /** Also true for a replica that may start before a request reaches it. */
  #isBehind(groupId: bigint): boolean {
    const archived = this.#unreached.get(groupId)
    if (archived === undefined) return false
    const { groups, metadata } = this.#options
    const status = groups.status(groupId)
    if (status === undefined) return true
    if (endsBeforeArchive(status, metadata.lineages.get(groupId), archived)) return true
    if (status.endOffset >= archived.endOffset) this.#unreached.delete(groupId)
    return false
  }

  async #run(signal: CancelSignal): Promise<void> {
    const { groups, held, logger, archivedEnds } = this.#options
    const leadsBehind = (id: bigint) =>
      this.#isBehind(id) && groups.status(id)?.role === 'leader' && !held.has(id)
    const suspects = [...this.#unreached.keys()].filter(leadsBehind)
    if (suspects.length === 0) return
    const confirmed = await Promise.all(suspects.map((id) => this.#hasApplied(id, signal)))
    const ids = suspects.filter((id, at) => confirmed[at] && leadsBehind(id))
    if (ids.length === 0) return
    const old = new Map<bigint, Standing>()
    for (const [id, standing] of await held.standingsOf(ids, signal)) {
      const { topic, lineage } = standing
      const status = groups.status(id)
      const archived = archivedEnds.get(id)
      invariant(archived !== undefined, 'only an archived partition can be behind its archive')
      // The write applies only to this lineage, which may be newer than the cached one.
      if (lineage?.hold || !status || !endsBeforeArchive(status, lineage, archived)) continue
      if (await this.#hasAppendedSince(id, archived)) {
        this.#unreached.delete(id)
        continue
      }
      old.set(id, standing)
      logger.warn(
        'a partition lacks records that the backup has, as on an old disk; recovering it',
        {
          topic,
          partition: partitionOf(id),
          endOffset: status.endOffset,
          archivedOffset: archived.endOffset,
        },
      )
    }
    await held.hold(old, signal)
  }

  /** Each side then has acknowledged records that the other lacks. The archive's writer reports that, and the operator decides. */
  async #hasAppendedSince(groupId: bigint, { last }: ArchivedEnd): Promise<boolean> {
    // A hold also deals with a replica that cannot be read.
    const lastMs = await this.#options.groups.lastAppendMs(groupId).catch(() => 0)
    return lastMs > (last?.dateMs ?? Number.POSITIVE_INFINITY)
  }

  /** Whether this member still leads, and has applied every committed record. */
  async #hasApplied(groupId: bigint, signal: CancelSignal): Promise<boolean> {
    try {
      await this.#options.groups.confirmLeadership(groupId, { signal, timeoutMs: confirmTimeoutMs })
      return true
    } catch (error) {
      if (hasCode(error, 'not-leader', 'leader-changed', 'request-timed-out', 'no-space'))
        return false
      throw error
    }
  }
}
