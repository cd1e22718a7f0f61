import { CancelSource } from '../../base/async/cancel-signal.js'
import { crc32 } from '../../base/encoding/crc32.js'
import { MetastoreError } from '../../base/errors/errors.js'
import { SystemRandom } from '../../base/random.js'
import { isPromise, isUint8Array } from '../../base/runtime/realm.js'
import { type Timer, withDeadline } from '../../base/time/clock.js'
import type { Topic } from '../../wire/index.js'
import { Retries } from '../concurrency/index.js'
import type { ClientContext } from '../context.js'
import { turnIfDue } from '../time-slice.js'
import { checkOptions, textBytes } from '../values.js'
import { checkInteger, maxPartitions } from './arguments.js'
import { PartitionWriter, type QueuedRecord, type RecordPosition } from './partition-writer.js'
import { SharedAppends } from './shared-appends.js'
import { SharedReads } from './shared-reads.js'
import { topicRetryPolicy } from './topic-calls.js'

export interface ProducerOptions {
  /** The limit on unacknowledged records, each counted with 512 extra bytes. Defaults to 64 MiB. */
  readonly bufferBytes?: number | undefined
  /** How long a batch is retried. Defaults to 30,000; at most 60,000. */
  readonly timeoutMs?: number | undefined
}

export interface SendOptions {
  /**
   * Selects the partition: the CRC-32 of the key (as UTF-8) modulo the partition count. The key is
   * not stored. Without a key or partition, records go in turn to the partitions that are not offline.
   */
  readonly key?: string | Uint8Array | undefined
  /** Takes precedence over `key`. */
  readonly partition?: number | undefined
}

interface UnroutedRecord extends QueuedRecord {
  readonly partition?: number | undefined
  /** Of the key, if there is one. */
  readonly hash?: number | undefined
}

const maxRecordBytes = 8 * 1024 * 1024
/** Approximates the heap that a pending record takes besides its value. */
const recordOverheadBytes = 512
/** How often a busy producer looks for added and offline partitions. */
const refreshIntervalMs = 2000
/** After an idle period, how long records wait for a lookup that may show offline partitions. */
const maxHoldMs = 250

/**
 * Appends records to one topic in batches, in order within each partition. Retries never create
 * duplicates. If the topic is deleted, sends fail with `topic-not-found` even after it is
 * re-created.
 */
export class Producer<Value> implements AsyncDisposable {
  readonly #context: ClientContext<unknown>
  readonly #reads: SharedReads
  readonly #name: string
  readonly #bufferBytes: number
  readonly #timeoutMs: number
  readonly #random = new SystemRandom()
  readonly #writers = new Map<number, PartitionWriter>()
  readonly #pending = new Set<Promise<RecordPosition>>()
  /** Records that wait for a lookup. */
  readonly #unrouted: UnroutedRecord[] = []
  readonly #waitingForRoom: (() => void)[] = []
  #topic: Pick<Topic, 'topicId' | 'partitionCount'> | undefined
  /** The partitions that are not offline, or all if every one is. */
  #usable: readonly number[] = []
  #holdTimer: Timer | undefined
  #refreshTimer: Timer | undefined
  #nextLookupMs = Number.NEGATIVE_INFINITY
  #pendingBytes = 0
  #turn = this.#random.below(maxPartitions)
  #isClosed = false
  /** With an asynchronous schema, settles when the last record has been checked and routed. */
  #checking: Promise<void> | undefined

  constructor(context: ClientContext<unknown>, topic: string, options: ProducerOptions) {
    checkOptions(options, 'bufferBytes', 'timeoutMs')
    checkInteger('bufferBytes', options.bufferBytes, 1)
    checkInteger('timeoutMs', options.timeoutMs, 1, 60_000)
    this.#context = context
    this.#reads = SharedReads.of(context.connection.rpc, context.connection.clock)
    this.#name = topic
    this.#bufferBytes = options.bufferBytes ?? 64 * 1024 * 1024
    this.#timeoutMs = options.timeoutMs ?? 30_000
  }

  /**
   * Resolves once a majority of the partition's replicas has stored the record. Records that are
   * sent without waiting for each other share a batch. Fails with `too-many-requests` if the buffer
   * is full; see {@link ready}.
   */
  send(value: Value, options: SendOptions = {}): Promise<RecordPosition> {
    // Not async: a second promise would report a failure as unhandled although flush() threw it.
    try {
      return this.#enqueue(value, options)
    } catch (error) {
      return Promise.reject(error)
    }
  }

  /** Resolves when the buffer has room for another record. */
  async ready(): Promise<void> {
    const turn = turnIfDue(this.#context.connection.clock)
    if (turn !== undefined) await turn
    while (this.#isFull) await new Promise<void>((resolve) => this.#waitingForRoom.push(resolve))
  }

  /** Waits for the records that are pending now, and throws the first error among them. */
  flush(): Promise<void> {
    return this.#context.run(async () => {
      for (const outcome of await Promise.allSettled(this.#pending)) {
        if (outcome.status === 'rejected') throw outcome.reason
      }
    })
  }

  /** Rejects further sends, and flushes. Idempotent. */
  close(): Promise<void> {
    this.#isClosed = true
    return this.flush()
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  get #isFull(): boolean {
    return this.#pendingBytes >= this.#bufferBytes
  }

  #enqueue(value: Value, options: SendOptions): Promise<RecordPosition> {
    checkOptions(options, 'key', 'partition')
    const { key, partition } = options
    checkInteger('partition', partition, 0, maxPartitions - 1)
    const hash =
      key === undefined ? undefined : crc32(isUint8Array(key) ? key : textBytes(key, 'the key'))
    const isMovable = key === undefined && partition === undefined
    const bytes = this.#context.values.encode(value)
    this.#admit(bytes)
    const checked = this.#context.values.check?.(bytes)
    const sizeBytes = bytes.length + recordOverheadBytes
    const { processRef } = this.#context.connection
    this.#lookUpIfDue()
    const route = (resolve: (at: RecordPosition) => void, reject: (error: unknown) => void) => {
      const releasing =
        <T>(settle: (outcome: T) => void) =>
        (outcome: T): void => {
          this.#release(sent, sizeBytes)
          settle(outcome)
        }
      this.#routeAfter(checked, {
        bytes,
        partition,
        hash,
        isMovable,
        resolve: releasing(resolve),
        reject: releasing(reject),
      })
    }
    const sent: Promise<RecordPosition> = this.#context.run(() => new Promise(route))
    processRef.ref()
    this.#pending.add(sent)
    this.#pendingBytes += sizeBytes
    this.#refreshWhileBusy()
    return sent
  }

  /** Keeps the order of the sends, however long each check takes. */
  #routeAfter(checked: unknown, record: UnroutedRecord): void {
    if (!isPromise(checked) && this.#checking === undefined) {
      this.#route(record)
      return
    }
    this.#checking = Promise.allSettled([checked, this.#checking]).then(([outcome]) => {
      if (outcome.status === 'rejected') return record.reject(outcome.reason)
      this.#route(record)
      this.#lookUpIfDue()
    })
  }

  #lookUpIfDue(): void {
    if (this.#context.connection.clock.nowMs() >= this.#nextLookupMs) void this.#lookUp()
  }

  /** Records that wait for an offline partition can move only once a lookup shows it. */
  #refreshWhileBusy(): void {
    this.#refreshTimer ??= this.#context.connection.clock.schedule(refreshIntervalMs / 2, () => {
      this.#refreshTimer = undefined
      this.#lookUpIfDue()
      this.#refreshWhileBusy()
    })
  }

  #admit({ length }: Buffer): void {
    if (this.#isClosed) throw new MetastoreError('client-closed', 'the producer is closed')
    if (length > maxRecordBytes) {
      const message = `the record has ${length} bytes, but the limit is ${maxRecordBytes}`
      throw new MetastoreError('request-too-large', message)
    }
    if (this.#isFull) {
      const message = `the producer's buffer of ${this.#bufferBytes} bytes is full: await ready() before send(), or raise bufferBytes`
      throw new MetastoreError('too-many-requests', message)
    }
  }

  #release(sent: Promise<RecordPosition>, sizeBytes: number): void {
    this.#context.connection.processRef.unref()
    this.#pending.delete(sent)
    this.#pendingBytes -= sizeBytes
    if (this.#pending.size === 0) {
      this.#refreshTimer?.cancel()
      this.#refreshTimer = undefined
    }
    if (!this.#isFull) for (const wake of this.#waitingForRoom.splice(0)) wake()
  }

  #route(record: UnroutedRecord): void {
    if (this.#topic === undefined || this.#holdTimer !== undefined) {
      this.#unrouted.push(record)
      return
    }
    const { topicId, partitionCount } = this.#topic
    const partition =
      record.partition ??
      (record.hash === undefined
        ? (this.#usable[this.#turn++ % this.#usable.length] ?? 0)
        : record.hash % partitionCount)
    let writer = this.#writers.get(partition)
    if (writer === undefined) {
      writer = new PartitionWriter({
        appends: SharedAppends.of(this.#reads, this.#context.connection.clock),
        owner: this,
        clock: this.#context.connection.clock,
        random: this.#random,
        topic: this.#name,
        topicId,
        partition,
        timeoutMs: this.#timeoutMs,
        shouldAvoid: () => !this.#usable.includes(partition),
        move: (moved) => this.#route(moved),
      })
      this.#writers.set(partition, writer)
    }
    writer.add(record)
  }

  /** A failed refresh needs no report: appends run into the same problem. */
  async #lookUp(): Promise<void> {
    const { clock } = this.#context.connection
    const wasIdle = clock.nowMs() > this.#nextLookupMs + refreshIntervalMs
    if (wasIdle && (this.#topic?.partitionCount ?? 0) > 1) {
      this.#holdTimer = clock.schedule(maxHoldMs, () => this.#routeHeld())
    }
    this.#nextLookupMs = Number.POSITIVE_INFINITY
    try {
      this.#adopt(await this.#describe())
    } catch (error) {
      if (this.#topic === undefined)
        for (const record of this.#unrouted.splice(0)) record.reject(error)
    }
    this.#routeHeld()
    this.#nextLookupMs = clock.nowMs() + (this.#topic === undefined ? 0 : refreshIntervalMs)
  }

  /** The first lookup is retried for as long as a batch would be. */
  async #describe(): Promise<Topic> {
    const { connection } = this.#context
    const { clock } = connection
    const reads = this.#reads
    const ask = () => reads.calls.describe(this.#name, undefined, this.#topic?.topicId)
    const describe = () => reads.request(new CancelSource(), ask)
    if (this.#topic !== undefined) return describe()
    return withDeadline({ clock, timeoutMs: this.#timeoutMs }, (deadline) =>
      new Retries(connection, deadline, topicRetryPolicy).run(describe),
    )
  }

  #adopt({ topicId, partitionCount, partitions }: Topic): void {
    const all = Array.from({ length: partitionCount }, (_, partition) => partition)
    const online = all.filter((partition) => partitions[partition]?.isOffline !== true)
    this.#topic = { topicId, partitionCount }
    this.#usable = online.length > 0 ? online : all
    if (online.length === 0) return
    for (const { partition, isOffline } of partitions) {
      if (isOffline) this.#writers.get(partition)?.moveUnsent()
    }
  }

  #routeHeld(): void {
    this.#holdTimer?.cancel()
    this.#holdTimer = undefined
    for (const record of this.#unrouted.splice(0)) this.#route(record)
  }
}
