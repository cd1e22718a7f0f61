import {
  type CancelSignal,
  CancelSource,
  withLinkedSource,
} from '../../base/async/cancel-signal.js'
import { Mutex } from '../../base/async/mutex.js'
import { Semaphore } from '../../base/async/semaphore.js'
import { crc32 } from '../../base/encoding/crc32.js'
import { excerpt } from '../../base/encoding/quoting.js'
import { hasCode, MetastoreError } from '../../base/errors/errors.js'
import { isPromise } from '../../base/runtime/realm.js'
import type { Timer } from '../../base/time/clock.js'
import type { StoredTopic } from '../../domain/keys/consumer-offsets.js'
import { isWorthRetrying, Retries, type RetryOptions } from '../concurrency/index.js'
import type { ClientContext } from '../context.js'
import { warn } from '../listeners.js'
import { OutageWarning } from '../outage-warning.js'
import { turnIfDue } from '../time-slice.js'
import { andThen } from '../values.js'
import { type ConsumerOptions, checkConsumerOptions } from './consumer-options.js'
import { Deliveries } from './deliveries.js'
import { latestOffsets } from './latest-offsets.js'
import { PartitionReader, type RecordBatch, type RecordGap } from './partition-reader.js'
import type { RecordPosition } from './partition-writer.js'
import { pollPartitions } from './poll-partitions.js'
import type { Position } from './position.js'
import { SharedReads } from './shared-reads.js'
import { StoredOffsets } from './stored-offsets.js'
import { topicRetryPolicy } from './topic-calls.js'

export interface TopicRecord<Value> extends RecordPosition {
  readonly value: Value
}

interface Fetched {
  readonly batch: RecordBatch
  /** Aborts once the batch is outdated. */
  readonly signal: CancelSignal
  onTaken(): void
}

/** The record that the loop is handling. */
interface CurrentRecord {
  readonly partition: number
  /** The position after it. */
  readonly next: Position
  /** Whether a `commit()` awaits its end. That call may be in a `finally`, so it proves no success. */
  isCommitDue?: true
}

const commitIntervalMs = 1000
/** Bounds the memory for records that the loop has not reached. */
const maxBatchesAhead = 128

/**
 * A topic's records for a `for await` loop, in order within each partition. Exiting the loop closes
 * the consumer.
 */
export class Consumer<Value> implements AsyncIterableIterator<TopicRecord<Value>>, AsyncDisposable {
  readonly #context: ClientContext<Value>
  readonly #topic: string
  readonly #options: ConsumerOptions
  readonly #stored: StoredOffsets | undefined
  /** Undefined without a name. */
  readonly #deliveries: Deliveries | undefined
  readonly #isAutomatic: boolean
  #hasCommitted = false
  /** Set by an exception or a `break`, which an iterator cannot tell apart. */
  #isInterrupted = false
  readonly #stop = new CancelSource()
  readonly #records = this.#iterate()
  /** At most one per poll, since a poll waits until its batch is taken. */
  readonly #fetched: Fetched[] = []
  /** By partition, what makes its poll start again from the processed position. */
  readonly #polls = new Map<number, CancelSource>()
  /** The starting positions of partitions that were offline at a start from `latest`. */
  #lateStarts = new Map<number, Promise<Position>>()
  #processed = new Map<number, Position>()
  #current: CurrentRecord | undefined
  /** By partition, the offset that was due when its stored offset moved back, until the program is told. */
  #movedBackFrom = new Map<number, number>()
  /** The partitions in which this run has passed a record. */
  readonly #touched = new Set<number>()
  #checking: Promise<void> | undefined
  #storedTopic: StoredTopic = { topicId: 0 }
  #starting: Promise<void> | undefined
  readonly #saving = new Mutex()
  /** Shared by concurrent commits, so that one outage causes one warning. */
  #outage: OutageWarning | undefined
  #isDirty = false
  #timer: Timer | undefined
  #failure: unknown
  #wakeUp: PromiseWithResolvers<void> | undefined
  readonly #end = (): void => {
    this.#options.signal?.removeEventListener('abort', this.#end)
    this.#stop.abort(undefined)
    this.#wakeUp?.resolve()
  }

  constructor(context: ClientContext<Value>, topic: string, options: ConsumerOptions) {
    checkConsumerOptions(options)
    const { name, partitions, signal } = options
    this.#context = context
    this.#topic = topic
    this.#options = { ...options, partitions: partitions && [...new Set(partitions)] }
    const moveBack = this.#moveBack.bind(this)
    this.#stored =
      name === undefined ? undefined : new StoredOffsets(context, topic, name, moveBack)
    this.#deliveries = name === undefined ? undefined : new Deliveries()
    this.#isAutomatic = options.autoCommit !== false
    signal?.addEventListener('abort', this.#end)
    if (signal?.aborted) this.#end()
  }

  /**
   * Starts reading, and resolves once the starting offsets are fixed. With `start: 'latest'`,
   * that waits for offline partitions, while a loop already gets the records of the others.
   */
  ready(): Promise<void> {
    const fixing = this.#started().then(async () => {
      await Promise.all(this.#lateStarts.values())
    })
    return this.#context.connection.processRef.during(fixing)
  }

  next(): Promise<IteratorResult<TopicRecord<Value>, undefined>> {
    // After `close`, the generator no longer resumes.
    if (this.#stop.aborted) this.#finishCurrent()
    return this.#context.connection.processRef.during(this.#records.next())
  }

  /**
   * Commits each record's partition up to and including that record, which must be an object that
   * this consumer yielded. Also works once the consumer is closed. Never moves an offset back.
   */
  commit(records: TopicRecord<Value> | readonly TopicRecord<Value>[]): Promise<void>
  /**
   * Commits the records that the loop has moved past, and the current one when it asks for the next.
   * After an exception or a `break`, it adds no records. Waits out an outage, unless the consumer is
   * closed, and warns if that outlasts the client's `timeoutMs`.
   */
  commit(): Promise<void>
  commit(...given: unknown[]): Promise<void> {
    return this.#context.run(async () => {
      if (this.#deliveries === undefined)
        throw new TypeError('commit() requires a consumer with a name')
      const records = [given[0]].flat()
      // As a callback, `commit` may get any argument.
      const isIncidental = this.#isAutomatic && records.length > 0 && !records.some(isRecord)
      if (given.length === 0 || isIncidental) this.#commitPassed(this.#deliveries)
      else this.#commitPositions(this.#deliveries.positionsAfter(records))
      const { connection } = this.#context
      this.#outage ??= new OutageWarning(
        connection,
        `to commit the offsets of topic ${excerpt(this.#topic)}`,
        'close the consumer to stop waiting',
      )
      const outage = this.#outage
      const mayRetry = (error: unknown): boolean => {
        outage.start(error)
        return isWorthRetrying(error)
      }
      outage.start()
      try {
        const saving = this.#retried({ clock: connection.clock, mayRetry }, () => this.#save())
        await connection.processRef.during(saving)
      } finally {
        outage.stop()
        this.#outage = undefined
      }
    })
  }

  /** Stops reading and stores the offsets of the processed records. Idempotent. */
  async close(): Promise<void> {
    this.#end()
    await this.#records.return(undefined)
  }

  /** Called by a loop that exits early. Closes the consumer, and leaves the current record unprocessed. */
  return(): Promise<IteratorResult<TopicRecord<Value>, undefined>> {
    this.#isInterrupted = true
    this.#current = undefined
    this.#end()
    return this.#records.return(undefined)
  }

  [Symbol.asyncIterator](): this {
    return this
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  async *#iterate(): AsyncGenerator<TopicRecord<Value>, undefined> {
    let hasFailed = false
    try {
      await this.#started()
      for (let taken = await this.#take(); taken !== undefined; taken = await this.#take()) {
        const { batch, signal } = taken
        const { partition, records, epochs } = batch
        const isOver = (): boolean => signal.aborted || this.#stop.aborted
        if (!isOver()) this.#skipTo(batch)
        for (let index = 0; index < records.length && !isOver(); index++) {
          const position = { partition, offset: batch.offset + index }
          const decoded = this.#decode(position, records[index] as Buffer)
          const record = isPromise(decoded) ? await decoded : decoded
          // Closing still commits a record that `onError` has skipped.
          if (this.#stop.aborted ? record !== undefined : signal.aborted) break
          const checksum = this.#stored && crc32(records[index] as Buffer)
          const next = { offset: position.offset + 1, checksum, epochs }
          this.#current = { partition, next }
          this.#touched.add(partition)
          if (record !== undefined) {
            this.#deliveries?.add(record, next)
            yield record
          }
          this.#finishCurrent()
          const turn = turnIfDue(this.#context.connection.clock)
          if (turn !== undefined) await turn
        }
      }
    } catch (error) {
      hasFailed = true
      const isCanceled = this.#stop.aborted && this.#failure === undefined
      if (isCanceled || isShutdown(error)) return undefined
      this.#isInterrupted = true
      throw error
    } finally {
      this.#end()
      this.#timer?.cancel()
      this.#fetched.length = 0
      await this.#save().catch((error: unknown) => {
        if (!hasFailed && !isShutdown(error)) throw error
      })
    }
    return undefined
  }

  #started(): Promise<void> {
    this.#starting ??= this.#start()
    return this.#starting
  }

  async #start(): Promise<void> {
    const { calls: store, connection } = this.#context
    const { clock, rpc } = connection
    const { partitions } = this.#options
    const topic = this.#topic
    const signal = this.#stop
    const reads = SharedReads.of(rpc, clock)
    const describe = () => reads.request(signal, () => reads.calls.describe(topic, signal))
    const { topicId, partitionCount } = await this.#retried(connection, describe)
    // After a restore, new records reuse the offsets of the lost ones. The restore moves the stored
    // offsets back to the first reused offset, so resuming from them skips no new record.
    const fallbackOf = (partition: number) => this.#stored?.positionOf(partition)
    const reader = new PartitionReader(reads, clock, { topic, topicId }, { fallbackOf })
    this.#storedTopic = { topicId, partitionCount }
    this.#processed = await this.#startingPositions(reader, partitionCount)
    await this.#retried({ clock }, async () =>
      this.#stored?.save(this.#storedTopic, this.#processed),
    )
    const turns = new Semaphore(maxBatchesAhead)
    const poll = (partition: number, stop: CancelSignal): Promise<void> =>
      withLinkedSource(stop, (source) => this.#poll(reader, partition, turns, source))
    const countPartitions = (stop: CancelSignal) => reader.countPartitions(stop)
    pollPartitions({ store, clock, topic, partitions, signal, countPartitions, poll }).catch(
      (error: unknown) => this.#fail(error),
    )
  }

  /** Reads a partition from its processed position, until `signal` aborts. */
  async #poll(
    reader: PartitionReader,
    partition: number,
    turns: Semaphore,
    signal: CancelSource,
  ): Promise<void> {
    const lateStart = await this.#lateStarts.get(partition)
    if (this.#lateStarts.delete(partition) && lateStart) this.#advance(partition, lateStart)
    const start = this.#processed.get(partition) ?? lateStart
    let from =
      start?.offset ?? (partition < (this.#storedTopic.partitionCount ?? 0) ? undefined : 0)
    let isFirst = start === undefined
    this.#polls.set(partition, signal)
    reader.seek(partition, start)
    const handle = async (batch: RecordBatch): Promise<void> => {
      const { offset, records, gap, epochs } = batch
      if (batch.followsInterruption) await this.#checkStored()
      if (signal.aborted) return
      if (isFirst && gap === undefined) this.#advance(partition, { offset, epochs })
      isFirst = false
      from = offset + records.length
      if (records.length === 0 && gap === undefined && !this.#movedBackFrom.has(partition)) return
      await new Promise<void>((onTaken) => {
        this.#fetched.push({ batch, signal, onTaken })
        this.#wakeUp?.resolve()
      })
    }
    try {
      while (!signal.aborted) {
        const isUrgent = this.#movedBackFrom.has(partition)
        await reader.poll(partition, from, { turns, handle, signal, isUrgent })
      }
    } catch (error) {
      if (!signal.aborted) throw error
    }
  }

  /** An idle consumer stores nothing, so it would not find that a restore has moved its offsets back. */
  async #checkStored(): Promise<void> {
    const stored = this.#stored
    if (stored === undefined) return
    await this.#retried({ clock: this.#context.connection.clock }, () => {
      this.#checking ??= this.#saving.run(() => {
        this.#checking = undefined
        return stored.check(this.#storedTopic, this.#stop)
      })
      return this.#checking
    })
  }

  /** Follows a stored offset back, because a restore may also have undone the work on later records. */
  #moveBack(partition: number, to: Position | undefined): void {
    const current = this.#current?.partition === partition ? this.#current.next : undefined
    const due =
      current ?? this.#deliveries?.nextPositions.get(partition) ?? this.#processed.get(partition)
    if (!this.#movedBackFrom.has(partition)) this.#movedBackFrom.set(partition, due?.offset ?? 0)
    if (current !== undefined) this.#current = undefined
    if (to === undefined) this.#processed.delete(partition)
    else this.#processed.set(partition, to)
    this.#deliveries?.rewind(partition, to ?? { offset: 0, epochs: [] })
    this.#polls.get(partition)?.abort(undefined)
  }

  /** A partition that is left out starts at its oldest record, whichever that is by then. */
  async #startingPositions(reader: PartitionReader, count: number): Promise<Map<number, Position>> {
    const { start, partitions = Array.from({ length: count }, (_, index) => index) } = this.#options
    const signal = this.#stop
    const { clock } = this.#context.connection
    const load = async () => this.#stored?.load(this.#storedTopic.topicId, signal)
    const stored = await this.#retried({ clock }, load)
    this.#movedBackFrom = new Map(stored?.setBackFrom)
    const offsets = new Map(stored?.positions ?? (await this.#givenPositions(reader, count)))
    if (stored === undefined && start === 'latest') {
      const others = partitions.filter((each) => !offsets.has(each))
      const { known, late } = await latestOffsets(reader, clock, others, signal)
      this.#lateStarts = late
      return new Map([...offsets, ...known])
    }
    for (let added = stored?.partitionCount ?? count; added < count; added++) {
      if (!offsets.has(added) && partitions.includes(added))
        offsets.set(added, { offset: 0, epochs: [] })
    }
    const unknown = partitions.filter((each) => !offsets.has(each))
    if (this.#stored === undefined || unknown.length === 0) return offsets
    // Without a stored offset, the next run could not tell that records have expired meanwhile.
    const firstOffsets = await reader.firstOffsets(signal)
    for (const each of unknown) {
      const offset = firstOffsets.get(each)
      if (offset !== undefined) offsets.set(each, { offset, epochs: [] })
    }
    return offsets
  }

  /** Checks them before they are stored, because a stored mistake would override its correction. */
  async #givenPositions(reader: PartitionReader, count: number): Promise<Map<number, Position>> {
    const { startOffsets, partitions, onGap } = this.#options
    const offsets = new Map<number, Position>()
    if (startOffsets === undefined) return offsets
    for (const [key, offset] of Object.entries(startOffsets)) {
      const partition = Number(key)
      if (partition >= count) {
        const message = `startOffsets includes ${this.#nameOf(partition)}, which does not exist`
        throw new MetastoreError('partition-not-found', message)
      }
      if (partitions?.includes(partition) ?? true) offsets.set(partition, { offset, epochs: [] })
    }
    if (onGap !== undefined) return offsets
    const { clock } = this.#context.connection
    const { known } = await latestOffsets(reader, clock, [...offsets.keys()], this.#stop)
    const firstOffsets = await reader.firstOffsets(this.#stop)
    for (const [partition, { offset }] of offsets) {
      const first = firstOffsets.get(partition) ?? 0
      const end = known.get(partition)?.offset
      if (end === undefined || (offset >= first && offset <= end)) continue
      const message = `cannot start ${this.#nameOf(partition)} at offset ${offset}: use one from ${first} to ${end}`
      throw new MetastoreError('offset-out-of-range', message)
    }
    return offsets
  }

  #retried<T>(options: RetryOptions, request: () => Promise<T>): Promise<T> {
    return new Retries(options, this.#stop, topicRetryPolicy).run(request)
  }

  /** Returns undefined once closed. */
  async #take(): Promise<Fetched | undefined> {
    while (!this.#stop.aborted) {
      const fetched = this.#fetched.shift()
      fetched?.onTaken()
      if (fetched !== undefined) return fetched
      this.#wakeUp = Promise.withResolvers()
      await this.#wakeUp.promise
    }
    if (this.#failure !== undefined) throw this.#failure
    return undefined
  }

  #fail(error: unknown): void {
    if (this.#stop.aborted) return
    this.#failure = error
    this.#end()
  }

  /** Tells the program of any jump that leads to a batch. */
  #skipTo({ partition, offset: to, gap, epochs, isEstimate }: RecordBatch): void {
    const from = this.#movedBackFrom.get(partition) ?? gap?.from
    this.#movedBackFrom.delete(partition)
    if (from === undefined || (from === to && gap === undefined)) return
    const position = { offset: to, epochs }
    // A restored offset from before a rewind can be ahead, although no record has expired.
    const hasExpired = to > from && gap !== undefined && gap.to > gap.from
    if (!hasExpired) {
      this.#deliveries?.rewind(partition, position)
      // Before the program is told, so that its next start continues here even if it throws.
      const committed = this.#processed.get(partition)?.offset ?? 0
      if (gap && (this.#isAutomatic || to < committed)) this.#advance(partition, position)
    }
    const { onGap } = this.#options
    if (onGap !== undefined) onGap({ partition, from, to })
    else this.#report({ partition, from, to }, hasExpired, isEstimate === true)
    if (gap !== undefined) this.#pass(partition, position)
  }

  /** One restore can rewind many partitions, so a run only warns of those that it has not read. */
  #report({ partition, from, to }: RecordGap, hasExpired: boolean, isEstimate: boolean): void {
    const name = this.#nameOf(partition)
    const isResumable = !hasExpired && this.#stored !== undefined
    const move = to > from ? 'was restored to after' : 'was rewound to before'
    if (isResumable && !isEstimate && !this.#touched.has(partition)) {
      warn(`${name} ${move} offset ${from}: the consumer continues at offset ${to}`)
      return
    }
    const problem = hasExpired
      ? `no longer has offsets ${from} to ${to - 1}`
      : `${move} offset ${from}`
    const remedy = isResumable ? 'pass onGap, or start the consumer again,' : 'pass onGap'
    const message = `${name} ${problem}: ${remedy} to continue at offset ${to}`
    throw new MetastoreError('offset-out-of-range', message)
  }

  /** Returns undefined for a record to skip. */
  #decode(
    position: RecordPosition,
    bytes: Buffer,
  ): TopicRecord<Value> | undefined | Promise<TopicRecord<Value> | undefined> {
    const { partition, offset } = position
    const fail = (cause: unknown): undefined => {
      if (!hasCode(cause, 'value-unreadable')) throw cause
      const message = `offset ${offset} in ${this.#nameOf(partition)}: ${cause.message}`
      const error = new MetastoreError(cause.code, message, { cause })
      if (this.#options.onError === undefined) throw error
      this.#options.onError(error, position)
      return undefined
    }
    try {
      const decoded = this.#context.values.decode(bytes)
      const record = andThen(decoded, (value) => ({ partition, offset, value }))
      return isPromise(record) ? record.catch(fail) : record
    } catch (cause) {
      return fail(cause)
    }
  }

  #commitPassed({ nextPositions }: Deliveries): void {
    if (this.#isAutomatic) return
    if (!this.#isInterrupted) {
      if (this.#current !== undefined) this.#current.isCommitDue = true
      this.#commitPositions(nextPositions)
    } else if (!this.#hasCommitted && this.#touched.size > 0) {
      // They may be a batch that has failed.
      warn('commit() adds no records after a break or an exception: pass it the finished ones')
    }
  }

  #commitPositions(positions: Iterable<[partition: number, next: Position]>): void {
    this.#hasCommitted = true
    for (const [partition, next] of positions) {
      if (next.offset > (this.#processed.get(partition)?.offset ?? 0))
        this.#advance(partition, next)
    }
  }

  #finishCurrent(): void {
    if (this.#current === undefined) return
    const { partition, next, isCommitDue } = this.#current
    this.#pass(partition, next)
    if (isCommitDue) this.#commitPositions([[partition, next]])
    this.#current = undefined
  }

  /** Notes that the loop has moved on to `position`. */
  #pass(partition: number, position: Position): void {
    this.#deliveries?.nextPositions.set(partition, position)
    if (this.#isAutomatic) this.#advance(partition, position)
  }

  #advance(partition: number, position: Position): void {
    if (this.#stored === undefined) return
    this.#processed.set(partition, position)
    this.#isDirty = true
    this.#saveSoon()
  }

  #saveSoon(): void {
    if (this.#timer !== undefined || this.#stop.aborted) return
    this.#timer = this.#context.connection.clock.schedule(commitIntervalMs, async () => {
      await this.#save().catch((error: unknown) => isWorthRetrying(error) || this.#fail(error))
      this.#timer = undefined
      if (this.#isDirty) this.#saveSoon()
    })
  }

  #save(): Promise<void> {
    return this.#saving.run(async () => {
      if (!this.#isDirty) return
      this.#isDirty = false
      try {
        await this.#stored?.save(this.#storedTopic, this.#processed)
      } catch (error) {
        this.#isDirty = true
        throw error
      }
    })
  }

  #nameOf(partition: number): string {
    return `partition ${partition} of topic ${excerpt(this.#topic)}`
  }
}

function isShutdown(error: unknown): boolean {
  return hasCode(error, 'server-stopped', 'client-closed')
}

function isRecord(value: unknown): value is TopicRecord<unknown> {
  return ['partition', 'offset', 'value'].every((field) => field in Object(value))
}
