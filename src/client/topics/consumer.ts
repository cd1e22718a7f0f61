import { type CancelSignal, CancelSource } from '../../base/async/cancel-signal.js'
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
import { andThen, checkOptions } from '../values.js'
import { checkArgument, checkInteger, checkName, maxPartitions } from './arguments.js'
import { Deliveries } from './deliveries.js'
import { latestOffsets } from './latest-offsets.js'
import { PartitionReader, type RecordBatch, type RecordGap } from './partition-reader.js'
import type { RecordPosition } from './partition-writer.js'
import { pollPartitions } from './poll-partitions.js'
import { SharedReads } from './shared-reads.js'
import { StoredOffsets } from './stored-offsets.js'
import { topicRetryPolicy } from './topic-calls.js'

export interface TopicRecord<Value> extends RecordPosition {
  readonly value: Value
}

export interface ConsumerOptions {
  /**
   * Stores the offsets in the key `__consumers/<topic>/<name>`, within the client's namespace, and
   * resumes from them. An earlier consumer with this name fails with `revision-mismatch` when it
   * next commits.
   */
  readonly name?: string | undefined
  /**
   * With `false`, a record counts as processed only once it is passed to `commit`. Use that for
   * batches and streams. Requires `name`. Defaults to `true`.
   */
  readonly autoCommit?: boolean | undefined
  /** Where to start without stored offsets. Defaults to `earliest`. */
  readonly start?: 'earliest' | 'latest' | undefined
  /** The first offset to read by partition, such as `{ 0: 120 }`. Overrides `start`, but not stored offsets. */
  readonly startOffsets?: Readonly<Record<number, number>> | undefined
  /** Defaults to all partitions, including those that are added later. */
  readonly partitions?: readonly number[] | undefined
  /** Called when records are gone before they were read. Without it, the loop throws `offset-out-of-range`. */
  readonly onGap?: ((gap: RecordGap) => void) | undefined
  /** Called for a record that cannot be decoded, which is then skipped. Without it, the loop throws. */
  readonly onError?: ((error: MetastoreError, position: RecordPosition) => void) | undefined
  /** Aborting stops the iteration. */
  readonly signal?: CancelSignal | undefined
}

const commitIntervalMs = 1000
/** Bounds the memory for records that the loop has not reached. */
const maxBatchesAhead = 128

/**
 * A topic's records for a `for await` loop, in order within each partition. By default, a record
 * counts as processed when the loop asks for the next one or calls {@link commit}, so batches and
 * streams need `autoCommit: false`. Exiting the loop closes the consumer.
 */
export class Consumer<Value> implements AsyncIterableIterator<TopicRecord<Value>>, AsyncDisposable {
  readonly #context: ClientContext<Value>
  readonly #topic: string
  readonly #options: ConsumerOptions
  readonly #stored: StoredOffsets | undefined
  /** Undefined if commits are automatic. */
  readonly #deliveries: Deliveries | undefined
  readonly #stop = new CancelSource()
  readonly #records = this.#iterate()
  /** At most one per poll, since a poll waits until its batch is taken. */
  readonly #fetched: { readonly batch: RecordBatch; readonly onTaken: () => void }[] = []
  /** The starting offsets of partitions that were offline at a start from `latest`. */
  #lateStarts = new Map<number, Promise<number>>()
  #processed = new Map<number, number>()
  /** The record that the loop is handling. */
  #current: (RecordPosition & { readonly checksum: number | undefined }) | undefined
  #storedTopic: StoredTopic = { topicId: 0 }
  #starting: Promise<void> | undefined
  readonly #saving = new Mutex()
  /** Shared by concurrent commits, so that one outage causes one warning. */
  #outage: OutageWarning | undefined
  #isDirty = false
  #hasWarnedOfAutoCommit = false
  #timer: Timer | undefined
  #failure: unknown
  #wake: () => void = () => {}
  readonly #end = (): void => {
    this.#options.signal?.removeEventListener('abort', this.#end)
    this.#stop.abort(undefined)
    this.#wake()
  }

  constructor(context: ClientContext<Value>, topic: string, options: ConsumerOptions) {
    checkConsumerOptions(options)
    const { name, partitions, signal } = options
    this.#context = context
    this.#topic = topic
    this.#options = { ...options, partitions: partitions && [...new Set(partitions)] }
    this.#stored = name === undefined ? undefined : new StoredOffsets(context, topic, name)
    this.#deliveries = options.autoCommit === false ? new Deliveries() : undefined
    signal?.addEventListener('abort', this.#end)
    if (signal?.aborted) this.#end()
  }

  /**
   * Starts reading, and resolves once the starting offsets are fixed, except those of offline
   * partitions. The loop also does this.
   */
  ready(): Promise<void> {
    this.#starting ??= this.#start()
    return this.#context.connection.processRef.during(this.#starting)
  }

  next(): Promise<IteratorResult<TopicRecord<Value>, undefined>> {
    return this.#context.connection.processRef.during(this.#records.next())
  }

  /**
   * Commits each record's partition up to and including that record, which must be an object that
   * this consumer yielded. Never moves an offset back, and also works once the consumer is closed.
   * Use it with `autoCommit: false`.
   */
  commit(records: TopicRecord<Value> | readonly TopicRecord<Value>[]): Promise<void>
  /**
   * Stores the offsets now, counting every record yielded so far as processed. Waits out an outage,
   * unless the consumer is closed, and warns if that outlasts the client's `timeoutMs`.
   */
  commit(): Promise<void>
  commit(...given: unknown[]): Promise<void> {
    return this.#context.run(async () => {
      if (this.#stored === undefined)
        throw new TypeError('commit() requires a consumer with a name')
      const records = given.length === 0 ? undefined : [given[0]].flat()
      if (this.#deliveries === undefined) this.#commitCurrent(records ?? [])
      else this.#commitDelivered(this.#deliveries, records)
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
    await this.return()
  }

  /** See {@link close}. */
  return(): Promise<IteratorResult<TopicRecord<Value>, undefined>> {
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
      await this.ready()
      for (let batch = await this.#take(); batch !== undefined; batch = await this.#take()) {
        const { partition, records, gap } = batch
        if (gap !== undefined) this.#skip(gap)
        for (let index = 0; index < records.length && !this.#stop.aborted; index++) {
          const position = { partition, offset: batch.offset + index }
          const decoded = this.#decode(position, records[index] as Buffer)
          const record = isPromise(decoded) ? await decoded : decoded
          if (this.#stop.aborted && record !== undefined) break
          const checksum = this.#stored && crc32(records[index] as Buffer)
          this.#current = { partition, offset: position.offset, checksum }
          if (record !== undefined) {
            this.#deliveries?.add(record, checksum)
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
      if (!isCanceled && !isShutdown(error)) throw error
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

  async #start(): Promise<void> {
    const { calls: store, connection } = this.#context
    const { clock, rpc } = connection
    const { partitions } = this.#options
    const [topic, signal] = [this.#topic, this.#stop]
    const reads = SharedReads.of(rpc, clock)
    const describe = () => reads.request(signal, () => reads.calls.describe(topic, signal))
    const { topicId, partitionCount } = await this.#retried(connection, describe)
    const reader = new PartitionReader(reads, clock, { topic, topicId })
    this.#storedTopic = { topicId, partitionCount }
    const positions = await this.#startingOffsets(reader, partitionCount)
    this.#processed = new Map(positions)
    // A restore may have given these offsets to other records since they were read.
    for (const [partition, [, checksum]] of this.#stored?.checksums ?? [])
      reader.expectLast(partition, checksum)
    await this.#retried({ clock }, async () =>
      this.#stored?.save(this.#storedTopic, this.#processed),
    )
    const turns = new Semaphore(maxBatchesAhead)
    const handle = async (batch: RecordBatch): Promise<void> => {
      const { partition, offset, records, gap } = batch
      if (!positions.has(partition) && gap === undefined) this.#advance(partition, offset)
      positions.set(partition, offset + records.length)
      if (signal.aborted || (records.length === 0 && gap === undefined)) return
      await new Promise<void>((onTaken) => {
        this.#fetched.push({ batch, onTaken })
        this.#wake()
      })
    }
    const poll = async (partition: number, stop: CancelSignal): Promise<void> => {
      const lateStart = this.#lateStarts.get(partition)
      if (lateStart !== undefined) {
        const offset = await lateStart
        this.#lateStarts.delete(partition)
        positions.set(partition, offset)
        this.#advance(partition, offset)
      }
      const from = positions.get(partition) ?? (partition < partitionCount ? undefined : 0)
      return reader.poll(partition, from, { turns, handle, signal: stop })
    }
    const countPartitions = (stop: CancelSignal) => reader.countPartitions(stop)
    pollPartitions({ store, clock, topic, partitions, signal, countPartitions, poll }).catch(
      (error: unknown) => this.#fail(error),
    )
  }

  /** A partition that is left out starts at its oldest record, whichever that is by then. */
  async #startingOffsets(reader: PartitionReader, count: number): Promise<Map<number, number>> {
    const { start, partitions = Array.from({ length: count }, (_, index) => index) } = this.#options
    const signal = this.#stop
    const { clock } = this.#context.connection
    const load = async () => this.#stored?.load(this.#storedTopic.topicId, signal)
    const stored = await this.#retried({ clock }, load)
    const offsets = new Map(stored?.offsets ?? (await this.#givenOffsets(reader, count)))
    if (stored === undefined && start === 'latest') {
      const others = partitions.filter((each) => !offsets.has(each))
      const { known, late } = await latestOffsets(reader, clock, others, signal)
      this.#lateStarts = late
      if (late.size > 0) {
        warn(
          `topic ${excerpt(this.#topic)} has offline partitions (${excerpt([...late.keys()].join(', '))}): ` +
            'the consumer starts each at its end once it is back, and may miss records that are appended before then',
        )
      }
      return new Map([...offsets, ...known])
    }
    for (let added = stored?.partitionCount ?? count; added < count; added++) {
      if (!offsets.has(added) && partitions.includes(added)) offsets.set(added, 0)
    }
    const unknown = partitions.filter((each) => !offsets.has(each))
    if (this.#stored === undefined || unknown.length === 0) return offsets
    // Without a stored offset, the next run could not tell that records have expired meanwhile.
    const firstOffsets = await reader.firstOffsets(signal)
    for (const each of unknown) {
      const offset = firstOffsets.get(each)
      if (offset !== undefined) offsets.set(each, offset)
    }
    return offsets
  }

  /** Checks them before they are stored, because a stored mistake would override its correction. */
  async #givenOffsets(reader: PartitionReader, count: number): Promise<Map<number, number>> {
    const { startOffsets, partitions, onGap } = this.#options
    const offsets = new Map<number, number>()
    if (startOffsets === undefined) return offsets
    for (const [key, offset] of Object.entries(startOffsets)) {
      const partition = Number(key)
      if (partition >= count) {
        const message = `startOffsets includes ${this.#nameOf(partition)}, which does not exist`
        throw new MetastoreError('partition-not-found', message)
      }
      if (partitions?.includes(partition) ?? true) offsets.set(partition, offset)
    }
    if (onGap !== undefined) return offsets
    const { clock } = this.#context.connection
    const { known } = await latestOffsets(reader, clock, [...offsets.keys()], this.#stop)
    const firstOffsets = await reader.firstOffsets(this.#stop)
    for (const [partition, offset] of offsets) {
      const [first = 0, end] = [firstOffsets.get(partition), known.get(partition)]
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
  async #take(): Promise<RecordBatch | undefined> {
    while (!this.#stop.aborted) {
      const fetched = this.#fetched.shift()
      fetched?.onTaken()
      if (fetched !== undefined) return fetched.batch
      await new Promise<void>((resolve) => {
        this.#wake = resolve
      })
    }
    if (this.#failure !== undefined) throw this.#failure
    return undefined
  }

  #fail(error: unknown): void {
    if (this.#stop.aborted) return
    this.#failure = error
    this.#end()
  }

  #skip(gap: RecordGap): void {
    const { partition, from, to } = gap
    const { onGap } = this.#options
    if (onGap === undefined) {
      const problem =
        to > from
          ? `no longer has offsets ${from} to ${to - 1}`
          : `was rewound to before offset ${from}`
      const message = `${this.#nameOf(partition)} ${problem}: pass onGap to continue at offset ${to}`
      throw new MetastoreError('offset-out-of-range', message)
    }
    onGap(gap)
    this.#pass(partition, to)
    if (this.#deliveries === undefined || to > from) return
    // The committed offset would skip the new records that reuse the offsets before it.
    this.#deliveries.rewind(partition)
    this.#advance(partition, to)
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

  /** Ignores anything but records, since `commit` may be a callback that gets any argument. */
  #commitCurrent(given: readonly unknown[]): void {
    const records = given.filter(isRecord)
    const isLatest = ({ partition, offset }: RecordPosition): boolean =>
      this.#current === undefined
        ? offset + 1 === this.#processed.get(partition)
        : partition === this.#current.partition && offset === this.#current.offset
    if (!records.every(isLatest) && !this.#hasWarnedOfAutoCommit) {
      this.#hasWarnedOfAutoCommit = true
      warn(
        `the consumer of topic ${excerpt(this.#topic)} commits each record when the next one is requested, ` +
          'so a failure can skip records that were not passed to commit(): set autoCommit: false',
      )
    }
    if (records.length === 0 || records.some(isLatest)) this.#finishCurrent()
  }

  #commitDelivered(deliveries: Deliveries, records: readonly unknown[] | undefined): void {
    this.#finishCurrent()
    const offsets = records ? deliveries.offsetsAfter(records) : deliveries.nextOffsets
    for (const [partition, { offset, checksum }] of offsets) {
      if (offset > (this.#processed.get(partition) ?? 0)) this.#advance(partition, offset, checksum)
    }
  }

  #finishCurrent(): void {
    if (this.#current === undefined) return
    this.#pass(this.#current.partition, this.#current.offset + 1, this.#current.checksum)
    this.#current = undefined
  }

  /** Notes that the loop has moved on to `offset`. */
  #pass(partition: number, offset: number, checksum?: number): void {
    if (this.#deliveries === undefined) this.#advance(partition, offset, checksum)
    else this.#deliveries.nextOffsets.set(partition, { offset, checksum })
  }

  #advance(partition: number, offset: number, checksum?: number): void {
    if (this.#stored === undefined) return
    this.#processed.set(partition, offset)
    if (checksum === undefined) this.#stored.checksums.delete(partition)
    else this.#stored.checksums.set(partition, [offset, checksum])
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

function checkStartOffsets(offsets: ConsumerOptions['startOffsets'] = {}): void {
  // A Map has no such keys, and would silently be ignored.
  const isByPartition =
    Object.prototype.toString.call(offsets) === '[object Object]' &&
    Object.keys(offsets).every((key) => /^(0|[1-9]\d*)$/.test(key))
  checkArgument('startOffsets', offsets, 'an object such as { 0: 120 }', isByPartition)
  for (const each of Object.values(offsets)) checkInteger('a start offset', each ?? Number.NaN, 0)
}

function checkConsumerOptions(options: ConsumerOptions): void {
  checkOptions(
    options,
    'name',
    'autoCommit',
    'start',
    'startOffsets',
    'partitions',
    'onGap',
    'onError',
    'signal',
  )
  const { name, autoCommit, start, partitions, onGap, onError } = options
  if (name !== undefined) checkName(name, 'the consumer name')
  checkArgument('autoCommit', autoCommit, 'a boolean', typeof autoCommit === 'boolean')
  if (autoCommit === false && name === undefined) {
    throw new TypeError('autoCommit: false requires a consumer with a name')
  }
  checkArgument(
    'start',
    start,
    "'earliest' or 'latest'",
    start === 'earliest' || start === 'latest',
  )
  checkStartOffsets(options.startOffsets)
  checkArgument('onGap', onGap, 'a function', typeof onGap === 'function')
  checkArgument('onError', onError, 'a function', typeof onError === 'function')
  const isList = Array.isArray(partitions) && partitions.length > 0
  checkArgument('partitions', partitions, 'a non-empty array', isList)
  for (const each of partitions ?? []) {
    checkInteger('a partition', each ?? Number.NaN, 0, maxPartitions - 1)
  }
}
