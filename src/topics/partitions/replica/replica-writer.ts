import { MetastoreError } from '../../../base/errors/errors.js'
import type { Clock } from '../../../base/time/clock.js'
import type { WaitOptions } from '../../../consensus/driver/index.js'
import type { Raft } from '../../../consensus/raft/index.js'
import type { PartitionSpace } from '../partition-space.js'
import type { ClockSteps } from '../records/clock-steps.js'
import type { RecordAges } from '../records/record-ages.js'
import {
  type AppendOrigin,
  encodedBytes,
  encodeExpiry,
  encodeRecords,
  encodeRemoval,
} from '../records/record-batch.js'
import type { Retention } from '../records/record-store.js'
import type { Records } from '../records/records.js'
import {
  invalidSequence,
  invalidSize,
  noOrigin,
  PendingAppend,
  type PendingAppends,
} from './appends.js'
import type { Checkpointer } from './checkpointer.js'
import { defaultTimeoutMs } from './partition-leader.js'
import { proposalError, retriable } from './replica-errors.js'
import type { AppendOptions, ReplicaOptions } from './replica-options.js'
import type { ReplicaState } from './replica-state.js'

interface ReplicaWriterOptions extends Pick<ReplicaOptions, 'topicId' | 'producerMemory'> {
  readonly groupId: bigint
  readonly raft: Raft
  readonly state: ReplicaState
  readonly records: Records
  readonly appends: PendingAppends
  readonly checkpointer: Pick<Checkpointer, 'isBehind'>
  readonly space: Pick<PartitionSpace, 'stall' | 'admitAppend'>
  readonly clock: Clock
  readonly dates: Pick<ClockSteps, 'read'>
  readonly ages: Pick<RecordAges, 'limit'>
  /** Called when Raft has pending work. */
  readonly onWork: () => void
}

/** Proposes the entries that change a partition's records: appends, removals and expiries. */
export class ReplicaWriter {
  readonly #options: ReplicaWriterOptions

  constructor(options: ReplicaWriterOptions) {
    this.#options = options
  }

  /** See `PartitionGroups.append`. */
  append(records: readonly Uint8Array[], options: AppendOptions): Promise<number> {
    const { topicId, raft, state, appends, space, clock } = this.#options
    const { origin = noOrigin, timeoutMs = defaultTimeoutMs, signal } = options
    const sizeBytes = encodedBytes(records)
    const rejection =
      invalidSize(records.length, sizeBytes) ??
      this.#rejectionOf(sizeBytes, options) ??
      invalidSequence(origin)
    if (rejection !== undefined) return Promise.reject(rejection)
    if (raft.status().role === 'leader') {
      // A retry needs no space, and its producer must learn the outcome.
      const committedAt = this.#options.records.offsetOf(origin)
      if (committedAt !== undefined) return Promise.resolve(committedAt)
      this.#admitProducer(origin)
      space.admitAppend(topicId, sizeBytes, state)
    }
    const deadlineMs = clock.nowMs() + timeoutMs
    return new Promise((resolve, reject) => {
      const pending = new PendingAppend(appends, sizeBytes, deadlineMs, signal, resolve, reject)
      appends.begin(pending, origin.producerId, () => this.#submit(pending, records, origin))
    })
  }

  /** See `PartitionGroups.removeOld`. */
  async removeOld({ maxAgeMs, maxBytes }: Retention): Promise<void> {
    const { raft, state, records, ages, space, onWork } = this.#options
    const age = maxAgeMs === undefined ? undefined : await retriable(ages.limit(maxAgeMs))
    const removal = await retriable(records.findOld(age, maxBytes))
    if (removal === undefined || state.isStopped || space.stall.error !== undefined) return
    raft.propose([{ data: encodeRemoval(removal) }])
    onWork()
  }

  /** See `PartitionGroups.expireProducers`. */
  async expireProducers(enable: () => Promise<void>): Promise<void> {
    const { topicId, raft, state, records, producerMemory, dates, space, onWork } = this.#options
    if (!producerMemory.isShort(topicId) || raft.status().role !== 'leader') return
    const expiry = records.producers.expiryAt(Math.floor(dates.read()))
    if (expiry === undefined) return
    await enable()
    if (state.isStopped || space.stall.error !== undefined) return
    raft.propose([{ data: encodeExpiry(expiry) }])
    onWork()
  }

  /** Returns false if the append has to wait for a flush, or for earlier ones to commit. */
  #submit(append: PendingAppend, records: readonly Uint8Array[], origin: AppendOrigin): boolean {
    const { groupId, raft, dates, checkpointer, onWork } = this.#options
    if (checkpointer.isBehind && raft.status().role === 'leader') return false
    const data = encodeRecords(records, origin, Math.floor(dates.read()))
    const result = raft.propose([{ data, attachment: append }])
    if (result.outcome === 'too-much-uncommitted') return false
    const error = proposalError(result, groupId, raft)
    if (error === undefined) onWork()
    else append.reject(error)
    return true
  }

  #admitProducer({ producerId, sequence }: AppendOrigin): void {
    const { topicId, records, producerMemory } = this.#options
    if (producerId === 0n || sequence > 0 || records.producers.has(producerId)) return
    producerMemory.admit({ topicId, producerCount: records.producers.count })
  }

  #rejectionOf(sizeBytes: number, { signal }: WaitOptions): Error | undefined {
    const { space, appends } = this.#options
    if (signal?.aborted) return new MetastoreError('request-canceled')
    return space.stall.error ?? appends.admissionError(sizeBytes)
  }
}
