import { isWithinShare } from '../../../base/budgets/shared-limit.js'
import { type Caller, topicController } from '../../../base/caller.js'
import { excerpt } from '../../../base/encoding/quoting.js'
import { hasCode, invariant, MetastoreError } from '../../../base/errors/errors.js'
import { toHexId } from '../../../base/ids.js'
import type { CallerOptions } from '../../../store/index.js'
import type { RequiredPermission } from '../../../store/mvcc/index.js'
import { type Compare, isCreatedAt, type RequestOp } from '../../../wire/index.js'
import { topicPermission } from '../access.js'
import type { BrokerContext } from '../context.js'
import type { Metadata } from '../metadata/metadata.js'
import {
  encodeLimit,
  limitKey,
  replicaCountsOf,
  type TopicMetadata,
} from '../metadata/metadata-schema.js'
import { hasValue, put, putTopic, writtenAtMost } from '../metadata/requests.js'

/** The most replicas that a write may add to a broker without changing its epoch. */
const smallWrite = 32
/** Alone, a user without the root role may have 8/9 of a broker's replicas. */
const shareWeight = 8

export interface ReplicaLimitsParts extends Pick<BrokerContext, 'store' | 'capacity'> {
  readonly metadata: Metadata
}

/** The part of a transaction that keeps brokers within their limits. */
interface Reservation {
  readonly conditions: Compare[]
  readonly operations: RequestOp[]
}

/**
 * Keeps every broker within its replica limit, although all members assign replicas concurrently
 * and from cached metadata.
 *
 * A write that adds replicas to a broker also rewrites the broker's limit key, so the key's version
 * counts the writes that a cache has missed. A transaction tolerates as many as would fit if each
 * added {@link smallWrite} replicas. A larger write changes the key's epoch, which fails every
 * transaction that has not seen it. Small writes therefore conflict only near the limit.
 */
export class ReplicaLimits {
  readonly #parts: ReplicaLimitsParts

  constructor(parts: ReplicaLimitsParts) {
    this.#parts = parts
  }

  /** How many more replicas the broker can take. */
  roomOn(id: bigint): number {
    return Math.max(0, this.#limitOf(id) - this.#parts.metadata.loadOf(id).replicas)
  }

  /** Returns the error for a request that does not fit on these brokers. */
  exceeded(name: string, needed: number, brokers: readonly bigint[]): MetastoreError {
    const usage = brokers.map((id) => {
      const { replicas } = this.#parts.metadata.loadOf(id)
      return `broker ${toHexId(id)} has ${replicas} of ${this.#limitOf(id)}`
    })
    const message = `the partitions of topic ${excerpt(name)} need ${needed} more replicas, which exceeds the replica limit (${usage.join(', ')}): use fewer partitions, delete topics, add brokers or raise --max-partition-replicas`
    return new MetastoreError('too-many-replicas', message)
  }

  /** Checks a change as {@link write} does. @throws MetastoreError `too-many-replicas` */
  requireRoom(
    topic: TopicMetadata,
    before: TopicMetadata | undefined,
    options: CallerOptions,
  ): void {
    const rejection = this.#rejectionOf(topic.name, addedReplicas(topic, before), options)
    if (rejection !== undefined) throw rejection
  }

  /**
   * Stores a topic. Returns the new revision, or undefined if the metadata changed concurrently, in
   * which case the caller plans again.
   * @param before the stored metadata that `topic` replaces
   * @throws MetastoreError `too-many-replicas`
   */
  async write(
    topic: TopicMetadata,
    before: TopicMetadata | undefined,
    options: CallerOptions,
    writer: Caller = topicController,
  ): Promise<number | undefined> {
    const { store, metadata } = this.#parts
    const isShrunk = topic.partitions.length < (before?.partitions.length ?? 0)
    invariant(!isShrunk, 'a topic never loses partitions')
    await metadata.until(() => metadata.revision >= topic.modRevision, options.signal)
    const added = addedReplicas(topic, before)
    // The cache may have missed a deletion.
    if (this.#rejectionOf(topic.name, added, options) !== undefined) {
      await metadata.catchUp(options)
      this.requireRoom(topic, before, options)
    }
    const { conditions, operations } = this.#reserve(added)
    const { compare = [], success = [] } = putTopic(topic)
    const { succeeded, header } = await store.txn(
      { compare: [...compare, ...conditions], success: [...success, ...operations] },
      { ...options, caller: writer },
    )
    if (succeeded) return header?.revision
    if (added.size > 0) await metadata.catchUpOnLimits(options)
    return undefined
  }

  #rejectionOf(
    name: string,
    added: ReadonlyMap<bigint, number>,
    options: CallerOptions,
  ): MetastoreError | undefined {
    let owned: ReadonlyMap<bigint, number> | undefined
    for (const [id, count] of added) {
      const left = this.roomOn(id) - count
      if (left < 0) return this.exceeded(name, count, [id])
      const isAmple = isWithinShare(this.#limitOf(id) - left, left, shareWeight)
      if (isAmple || this.#permits('root', options)) continue
      owned ??= this.#replicasOf(options)
      const held = owned.get(id) ?? 0
      if (isWithinShare(held + count, left, shareWeight)) continue
      const message = `the partitions of topic ${excerpt(name)} need ${count} more replicas on broker ${toHexId(id)}, which exceeds this user's share of the replica limit (its topics have ${held}, and ${left + count} are free): use fewer partitions, delete topics, or make the change as root`
      return new MetastoreError('too-many-replicas', message)
    }
    return undefined
  }

  /** Counts on each broker. Topics record no owner, so they count for everyone who may delete them. */
  #replicasOf(options: CallerOptions): Map<bigint, number> {
    const counts = new Map<bigint, number>()
    for (const topic of this.#parts.metadata.topics.values()) {
      if (!this.#permits(topicPermission('write', topic.name), options)) continue
      for (const [id, count] of replicaCountsOf(topic))
        counts.set(id, (counts.get(id) ?? 0) + count)
    }
    return counts
  }

  #permits(permission: RequiredPermission, options: CallerOptions): boolean {
    try {
      this.#parts.store.auth.require(permission, options)
      return true
    } catch (error) {
      if (hasCode(error, 'permission-denied')) return false
      throw error
    }
  }

  /** A broker that has published no limit yet gets this member's. */
  #limitOf(id: bigint): number {
    const { metadata, capacity } = this.#parts
    return metadata.limits.get(id)?.maxReplicas ?? capacity.limit
  }

  #reserve(added: ReadonlyMap<bigint, number>): Reservation {
    const { metadata } = this.#parts
    const reservation: Reservation = { conditions: [], operations: [] }
    for (const [id, count] of added) {
      const key = limitKey(id)
      const known = metadata.limits.get(id)
      if (known === undefined) reservation.conditions.push(isCreatedAt(key, 0))
      else {
        const tolerated = Math.floor((this.roomOn(id) - count) / smallWrite)
        reservation.conditions.push(
          hasValue(key, known.value),
          writtenAtMost(key, known.version + tolerated),
        )
      }
      const value =
        known !== undefined && count <= smallWrite
          ? known.value
          : encodeLimit({ maxReplicas: known?.maxReplicas, epoch: metadata.revision })
      reservation.operations.push(put(key, value))
    }
    return reservation
  }
}

/** Returns how many replicas each broker gains, omitting those that gain none. */
function addedReplicas(
  topic: TopicMetadata,
  before: TopicMetadata | undefined,
): Map<bigint, number> {
  const present = before && replicaCountsOf(before)
  const added = new Map<bigint, number>()
  for (const [id, count] of replicaCountsOf(topic)) {
    const gain = count - (present?.get(id) ?? 0)
    if (gain > 0) added.set(id, gain)
  }
  return added
}
