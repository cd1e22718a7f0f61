import { setMaxListeners } from 'node:events'
import { TopicsService } from '../../api/grpc/index.js'
import { MetastoreError, messageOf } from '../../base/errors/errors.js'
import { pause, systemClock } from '../../base/time/clock.js'
import { pollPartitions, type RemoteStore, SharedReads } from '../../client/index.js'
import type { Partition, ReadRequest, ReadResponse } from '../../wire/index.js'
import { dataField, KeyOutput } from '../output/key-output.js'
import { counted, drained, printLine, printProblem } from '../output/printing.js'
import type { CommandProcess } from '../serve/serve.js'

/** Keeps a wait that ends without cause from becoming a busy loop. */
const emptyReadDelayMs = 100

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

interface Cursor {
  readonly partition: number
  offset: number
  /** Where the partition ended at the last read. */
  endOffset: number
  /** Whether the partition may still be shorter than `--from`. */
  mayBeShort: boolean
}

/** Prints a topic's records for `metastore topic read`, in order within each partition. */
export class TopicReader {
  readonly #options: TopicReaderOptions
  readonly #stop = new AbortController()
  /** Set while a JSON array is being printed. */
  #array: KeyOutput | undefined

  constructor(options: TopicReaderOptions) {
    this.#options = options
    setMaxListeners(0, this.#stop.signal)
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
    if (only !== undefined) return this.#readAll(only, 1).then(() => 0)
    const partitions = offlineLast(await this.#partitions())
    let lost = 0
    for (const each of partitions) {
      try {
        await this.#readAll(each.partition, partitions.length)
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
    const cursors = new Map<number, Cursor>()
    const reads = SharedReads.of(store, systemClock)
    let total = 1
    try {
      const { topicId } = await reads.calls.describe(topic, signal)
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
          const cursor = cursors.get(partition) ?? this.#cursorOf(partition, total)
          cursors.set(partition, cursor)
          const { offset: before } = cursor
          if (await reads.request(stop, () => this.#advance(cursor))) return
          if (cursor.offset === before) await pause(systemClock, emptyReadDelayMs, stop)
          await reads.untilReadable({ topic, topicId, partition, offset: cursor.endOffset }, stop)
        },
      })
    } catch (error) {
      if (!signal.aborted) throw error
    } finally {
      this.#stop.abort()
    }
  }

  async #readAll(partition: number, total: number): Promise<void> {
    const cursor = this.#cursorOf(partition, total)
    while (await this.#advance(cursor));
  }

  #cursorOf(partition: number, total: number): Cursor {
    const offset = this.#options.from ?? 0
    return { partition, offset, endOffset: 0, mayBeShort: total > 1 && offset > 0 }
  }

  /** Prints the next batch. Returns whether the partition has more records. */
  async #advance(cursor: Cursor): Promise<boolean> {
    const { from, process } = this.#options
    const { partition, offset } = cursor
    if (cursor.mayBeShort) {
      const { endOffset } = await this.#read({ partition, earliest: true, maxRecords: 1 })
      cursor.endOffset = endOffset
      if (endOffset < offset) return false
      cursor.mayBeShort = false
    }
    const found = await this.#read({ partition, offset, earliest: from === undefined })
    this.#print(partition, found)
    await drained(process.stdout, this.#stop.signal)
    cursor.offset = found.nextOffset
    cursor.endOffset = found.endOffset
    return found.nextOffset < found.endOffset
  }

  #print(partition: number, { records, nextOffset }: ReadResponse): void {
    const { isJson, process } = this.#options
    let offset = nextOffset - records.length
    for (const record of records) {
      const json = isJson && { partition, offset: offset++, ...dataField('value', record) }
      if (this.#array !== undefined) this.#array.element(json)
      else printLine(process.stdout, json ? JSON.stringify(json) : record)
    }
    this.#array?.flush()
  }

  #read(request: Partial<ReadRequest>): Promise<ReadResponse> {
    const { store, topic } = this.#options
    const options = { signal: this.#stop.signal, repeatable: true }
    return store.call(TopicsService.read, { ...request, topic }, options)
  }

  async #partitions(): Promise<readonly Partition[]> {
    const { store, topic: name } = this.#options
    const options = { signal: this.#stop.signal, repeatable: true }
    const request = { name, linearizable: true }
    const { topic } = await store.call(TopicsService.describeTopic, request, options)
    return topic?.partitions ?? []
  }
}

export function isLost({ impaired }: Partition): boolean {
  return impaired.some(({ condition }) => condition === 'lost')
}

/** A partition that is offline but not lost ends the command after a timeout. */
function offlineLast(partitions: readonly Partition[]): Partition[] {
  const rankOf = (partition: Partition) => Number(partition.isOffline && !isLost(partition))
  return [...partitions].sort((one, other) => rankOf(one) - rankOf(other))
}
