import type { CancelSignal } from '../../base/cancel-signal.js'
import type { Clock } from '../../base/clock.js'
import { hasCode } from '../../base/errors.js'
import type { ReadRequest, ReadResponse } from '../../wire/index.js'
import { type TopicCalls, withRetries } from './topic-calls.js'

/** Bound a consumer's memory, and how long one partition keeps the others waiting. */
const maxRecords = 1000
const maxBytes = 256 * 1024

/** A jump in a partition's offsets. */
export interface RecordGap {
  readonly partition: number
  /** The offset that was due next. */
  readonly from: number
  /** Where reading continues. It is lower if the partition was rewound, as by a restore. */
  readonly to: number
}

export interface RecordBatch {
  readonly partition: number
  /** The offset of the first record. */
  readonly offset: number
  readonly records: readonly Buffer[]
  /** Precedes the records. */
  readonly gap: RecordGap | undefined
}

/** Reads the partitions of one topic, retrying through leader changes and outages. */
export class PartitionReader {
  readonly #calls: TopicCalls
  readonly #clock: Clock
  readonly #topic: Pick<ReadRequest, 'topic' | 'topicId'>

  constructor(calls: TopicCalls, clock: Clock, topic: Pick<ReadRequest, 'topic' | 'topicId'>) {
    this.#calls = calls
    this.#clock = clock
    this.#topic = topic
  }

  /** An undefined `from` starts at the oldest retained record. */
  async read(
    partition: number,
    from: number | undefined,
    waitMs: number,
    signal: CancelSignal,
  ): Promise<RecordBatch> {
    const batchAt = (offset: number, records: readonly Buffer[]): RecordBatch => {
      const gap =
        from === undefined || from === offset ? undefined : { partition, from, to: offset }
      return { partition, offset, records, gap }
    }
    return this.#retried(signal, async () => {
      for (;;) {
        try {
          const request = { partition, offset: from ?? 0, waitMs, maxRecords }
          const { records, nextOffset } = await this.#read(request, signal)
          return batchAt(nextOffset - records.length, records)
        } catch (error) {
          if (!hasCode(error, 'offset-out-of-range')) throw error
        }
        const { firstOffset, endOffset } = await this.#read({ partition, maxRecords: 1 }, signal)
        // Otherwise retention removed the records during the read.
        if (endOffset < (from ?? 0)) return batchAt(firstOffset, [])
      }
    })
  }

  /** Returns the offset of the next record to be appended. */
  async endOffset(partition: number, signal: CancelSignal): Promise<number> {
    const read = () => this.#read({ partition, maxRecords: 1 }, signal)
    return (await this.#retried(signal, read)).endOffset
  }

  /** @throws MetastoreError `topic-not-found` if the topic was deleted or re-created */
  async countPartitions(signal: CancelSignal): Promise<number> {
    const describe = () => this.#calls.describe(this.#topic.topic, signal, this.#topic.topicId)
    return (await this.#retried(signal, describe)).partitionCount
  }

  #read(request: Partial<ReadRequest>, signal: CancelSignal): Promise<ReadResponse> {
    return this.#calls.read({ ...this.#topic, ...request, maxBytes, earliest: true }, signal)
  }

  #retried<T>(signal: CancelSignal, request: () => Promise<T>): Promise<T> {
    return withRetries(this.#clock, signal, request)
  }
}
