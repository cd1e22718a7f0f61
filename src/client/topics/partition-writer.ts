import type { CancelSource } from '../../base/async/cancel-signal.js'
import { excerpt } from '../../base/encoding/quoting.js'
import { hasCode, MetastoreError, messageOf } from '../../base/errors/errors.js'
import { type Random, randomPositiveId } from '../../base/random.js'
import { type Clock, withDeadline } from '../../base/time/clock.js'
import { nextTurn } from '../../base/time/timers.js'
import { Retries } from '../concurrency/index.js'
import { framingBytes, maxRequestBytes } from './append-queue.js'
import type { SharedAppends } from './shared-appends.js'
import { topicRetryPolicy } from './topic-calls.js'

const maxBatchRecords = 10_000

/** Where a record is stored. */
export interface RecordPosition {
  readonly partition: number
  readonly offset: number
}

export interface QueuedRecord {
  readonly bytes: Buffer
  /** It has neither a key nor a partition, so any partition will do. */
  readonly isMovable: boolean
  resolve(position: RecordPosition): void
  reject(error: unknown): void
}

interface PartitionWriterOptions {
  readonly appends: SharedAppends
  /** The same for all writers of a producer, whose batches may share a request. */
  readonly owner: object
  readonly clock: Clock
  readonly random: Random
  readonly topic: string
  readonly topicId: number
  readonly partition: number
  /** At most the minute for which the server remembers a producer. */
  readonly timeoutMs: number
  /** Whether this partition is offline while another is not. */
  shouldAvoid(): boolean
  /** Sends a record that is certainly not stored here to another partition. */
  move(record: QueuedRecord): void
}

/** Appends to one partition in order. Records that arrive during an append form the next batch. */
export class PartitionWriter {
  readonly #options: PartitionWriterOptions
  /** Batches that have not been sent, oldest first. */
  readonly #batches: QueuedRecord[][] = []
  #lastBatchBytes = 0
  #isRunning = false
  #producerId = 0n
  #sequence = 0

  constructor(options: PartitionWriterOptions) {
    this.#options = options
    this.#restartSequence()
  }

  add(record: QueuedRecord): void {
    const last = this.#batches.at(-1)
    const sizeBytes = record.bytes.length + framingBytes
    this.#lastBatchBytes += sizeBytes
    if (last && last.length < maxBatchRecords && this.#lastBatchBytes <= maxRequestBytes) {
      last.push(record)
    } else {
      this.#batches.push([record])
      this.#lastBatchBytes = sizeBytes
    }
    if (!this.#isRunning) void this.#run()
  }

  /** Gives up the movable records that have not been sent. */
  moveUnsent(): void {
    for (const record of this.#batches.splice(0).flat()) {
      if (record.isMovable) this.#options.move(record)
      else this.add(record)
    }
  }

  async #run(): Promise<void> {
    const { partition } = this.#options
    this.#isRunning = true
    await nextTurn()
    for (let batch = this.#batches.shift(); batch; batch = this.#batches.shift()) {
      try {
        let offset = await this.#deliver(batch)
        if (offset === undefined) for (const record of batch) this.#options.move(record)
        else for (const record of batch) record.resolve({ partition, offset: offset++ })
      } catch (error) {
        this.#fail(batch, error)
      }
    }
    this.#isRunning = false
  }

  /** Returns the first record's offset, or undefined if the records should go elsewhere. */
  #deliver(records: readonly QueuedRecord[]): Promise<number | undefined> {
    const { clock, timeoutMs, topic, partition } = this.#options
    return withDeadline({ clock, timeoutMs }, async (deadline) => {
      try {
        return await this.#append(records, deadline).catch((error: unknown) => {
          if (!hasCode(error, 'sequence-out-of-order')) throw error
          // The partition has forgotten this producer, so it has not recently stored this batch.
          this.#restartSequence()
          return this.#append(records, deadline)
        })
      } catch (cause) {
        if (!deadline.aborted) throw cause
        const message = `partition ${partition} of topic ${excerpt(topic)} did not acknowledge the record within ${timeoutMs} ms: it may or may not have been appended`
        throw new MetastoreError('request-timed-out', message, { cause })
      }
    })
  }

  async #append(batch: readonly QueuedRecord[], signal: CancelSource): Promise<number | undefined> {
    const { appends, owner, clock, topic, topicId, partition, shouldAvoid } = this.#options
    const producerId = this.#producerId
    const records = batch.map(({ bytes }) => bytes)
    const request = { topic, topicId, partition, records, producerId, sequence: this.#sequence++ }
    // Only the partition that may have stored a batch can recognise its duplicate.
    let canMove = batch.every(({ isMovable }) => isMovable)
    const attempt = async (retries: number): Promise<number | undefined> => {
      try {
        // Only an Append waits for a leader, and lets the connection deal with any error.
        const group = retries === 0 ? owner : undefined
        return await appends.append({ request, signal, group, needsVerdict: canMove })
      } catch (error) {
        canMove &&= hasCode(error, 'partition-leaderless', 'unreachable')
        if (!canMove || signal.aborted || !shouldAvoid()) throw error
        this.#restartSequence()
        return undefined
      }
    }
    return new Retries({ clock }, signal, topicRetryPolicy).run(attempt)
  }

  /** Also fails the waiting records, which would otherwise be stored after a gap. */
  #fail(batch: readonly QueuedRecord[], cause: unknown): void {
    // If the batch was stored after all, the next one would be taken for its duplicate.
    this.#restartSequence()
    for (const record of batch) record.reject(cause)
    const code = cause instanceof MetastoreError ? cause.code : 'server-failed'
    const message = `the record was not sent because an earlier one failed: ${messageOf(cause)}`
    const error = new MetastoreError(code, message, { cause })
    for (const record of this.#batches.splice(0).flat()) record.reject(error)
  }

  #restartSequence(): void {
    this.#producerId = randomPositiveId(this.#options.random)
    this.#sequence = 0
  }
}
