import { Semaphore } from '../../../base/async/semaphore.js'
import { excerpt } from '../../../base/encoding/quoting.js'
import { hasCode, MetastoreError, messageOf } from '../../../base/errors/errors.js'
import { pause, systemClock } from '../../../base/time/clock.js'
import {
  PartitionReader,
  pollPartitions,
  type RecordBatch,
  type RemoteStore,
  SharedReads,
} from '../../../client/index.js'
import type { Partition, ReadRequest, ReadResponse } from '../../../wire/index.js'
import { dataField, KeyOutput } from '../../output/key-output.js'
import { counted, drained, printLine, printProblem } from '../../output/printing.js'
import type { CommandProcess } from '../../serve/serve.js'

/** Keeps a wait that ends without cause from becoming a busy loop. */
const emptyReadDelayMs = 100
const limits = { maxRecords: 10_000, maxBytes: 1024 * 1024 }
/** Bounds the memory for batches that wait for standard output. */
const maxBatches = 32

export interface TopicReaderOptions {
  readonly store: RemoteStore
  readonly process: Pick<CommandProcess, 'stdout' | 'stderr'>
  readonly topic: string
  /** Undefined reads all partitions. */
  readonly partition: number | undefined
  /** Applies to each partition. Undefined starts at the oldest record. */
  readonly from: number | undefined
  /** JSON is an array for `read`, and one object per line for `follow`. */
  readonly isJson?: boolean
}

/** Prints a topic's records for `metastore topic read`, in order within each partition. */
export class TopicReader {
  readonly #options: TopicReaderOptions
  readonly #stop = new AbortController()
  readonly #reads: SharedReads
  /** The next offset of each partition that has been read. */
  readonly #offsets = new Map<number, number>()
  readonly #polling = {
    turns: new Semaphore(maxBatches),
    signal: this.#stop.signal,
    handle: (batch: RecordBatch) => this.#print(batch),
  }
  /** Set while a JSON array is being printed. */
  #array: KeyOutput | undefined

  constructor(options: TopicReaderOptions) {
    this.#options = options
    this.#reads = SharedReads.of(options.store, systemClock)
  }

  /** Prints one partition after another. A lost partition does not hide the others. */
  async read(): Promise<void> {
    const { isJson, process } = this.#options
    if (isJson) this.#array = new KeyOutput(process.stdout)
    const lost = await this.#readPartitions()
    this.#array?.endArray()
    this.#array?.flush()
    await drained(process.stdout)
    if (lost === 0) return
    const message = `the output is incomplete: ${counted(lost, 'partition')} could not be read`
    throw new MetastoreError('partition-data-lost', message)
  }

  /** Returns the number of lost partitions. */
  async #readPartitions(): Promise<number> {
    const { partition: only, process } = this.#options
    const reader = this.#readerOf(0)
    if (only !== undefined) return this.#readAll(reader, only, 1).then(() => 0)
    const partitions = offlineLast(await this.#partitions())
    let lost = 0
    for (const each of partitions) {
      if (isWaiting(each))
        printProblem(
          process.stderr,
          `partition ${each.partition} is waiting for a recovery: see "metastore status"`,
        )
      try {
        await this.#readAll(reader, each.partition, partitions.length)
      } catch (error) {
        if (partitions.length === 1 || !isLost(each)) throw error
        printProblem(process.stderr, messageOf(error))
        lost++
      }
    }
    return lost
  }

  /** Prints records as they arrive, until `signal` aborts or a partition fails. */
  async follow(signal: AbortSignal): Promise<void> {
    const { store, topic, partition: only } = this.#options
    let total = 1
    try {
      const { topicId } = await this.#reads.calls.describe(topic, signal)
      const reader = this.#readerOf(topicId)
      await pollPartitions({
        store,
        topic,
        signal,
        clock: systemClock,
        partitions: only === undefined ? undefined : [only],
        countPartitions: async () => {
          total = (await this.#partitions()).length
          return total
        },
        poll: async (partition, stop) => {
          const next = this.#offsets.get(partition)
          if (next !== undefined) return reader.poll(partition, next, this.#polling)
          const offset = await this.#readAll(reader, partition, total)
          if (offset === undefined) return
          await pause(systemClock, emptyReadDelayMs, stop)
          await this.#reads.untilReadable({ topic, topicId, partition, offset }, stop)
        },
      })
    } catch (error) {
      if (!signal.aborted) throw error
    } finally {
      this.#stop.abort()
    }
  }

  /** Unlike a consumer, the command fails once an outage has outlasted its timeout. */
  #readerOf(topicId: number): PartitionReader {
    const topic = { topic: this.#options.topic, topicId }
    const mayRetry = (error: unknown) => hasCode(error, 'connection-lost')
    return new PartitionReader(this.#reads, systemClock, topic, { limits, mayRetry })
  }

  /** If one of several partitions ends before `--from`, prints nothing and returns its end offset. */
  async #readAll(
    reader: PartitionReader,
    partition: number,
    total: number,
  ): Promise<number | undefined> {
    const { from } = this.#options
    if (total > 1 && from !== undefined && from > 0) {
      const { endOffset } = await this.#probe({ partition, earliest: true })
      if (endOffset < from) return endOffset
    }
    await reader.readToEnd(partition, from, this.#polling)
    return undefined
  }

  async #print({ partition, offset, records, gap }: RecordBatch): Promise<void> {
    const { topic, from, isJson, process } = this.#options
    // The server rejects an offset that has expired or is past the end, but not one that was lost.
    if (gap && from !== undefined) await this.#probe({ partition, offset: gap.from })
    if (gap && gap.to <= gap.from) {
      const message = `partition ${partition} of topic ${excerpt(topic)} was rewound to before offset ${gap.from}, as by a restore: read it again`
      throw new MetastoreError('offset-out-of-range', message)
    }
    for (const [index, record] of records.entries()) {
      const json = isJson && { partition, offset: offset + index, ...dataField('value', record) }
      if (this.#array !== undefined) this.#array.element(json)
      else printLine(process.stdout, json ? JSON.stringify(json) : record)
    }
    this.#array?.flush()
    this.#offsets.set(partition, offset + records.length)
    await drained(process.stdout, this.#stop.signal)
  }

  #probe(position: Partial<ReadRequest>): Promise<ReadResponse> {
    const request = { ...position, topic: this.#options.topic, maxRecords: 1 }
    const { signal } = this.#stop
    return this.#reads.request(signal, () => this.#reads.calls.read(request, signal))
  }

  async #partitions(): Promise<readonly Partition[]> {
    return (await this.#reads.calls.describe(this.#options.topic, this.#stop.signal)).partitions
  }
}

export function isLost({ impaired }: Partition): boolean {
  return impaired.some(({ condition }) => condition === 'lost')
}

export function isWaiting({ impaired }: Partition): boolean {
  return impaired.some(({ condition }) => condition === 'waiting')
}

/** A partition that is offline but not lost ends the command after a timeout. */
function offlineLast(partitions: readonly Partition[]): Partition[] {
  const rankOf = (partition: Partition) => Number(partition.isOffline && !isLost(partition))
  return [...partitions].sort((one, other) => rankOf(one) - rankOf(other))
}
