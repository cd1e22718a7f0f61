import { MetastoreError } from '../../../src/base/errors/errors.js'
import { pause } from '../../../src/base/time/clock.js'
import { ProcessRef } from '../../../src/base/time/process-ref.js'
import { nextTurn } from '../../../src/base/time/timers.js'
import { textClient } from '../../../src/client/index.js'
import { Producers } from '../../../src/topics/partitions/records/producers.js'
import {
  type AppendManyRequest,
  AppendManyResponse,
  type AppendRequest,
  AppendResult,
  Partition,
  type ReadRequest,
  Topic,
  type WaitRequest,
} from '../../../src/wire/index.js'
import { FakeClock } from '../../support/fake-clock.js'

/** A topic in memory with the server's own deduplication, and a client of it. */
export class FakeTopic {
  readonly clock = new FakeClock()
  readonly logs: Buffer[][]
  producers: Producers[]
  firstOffset = 0
  /** Batches, whichever request they came in. */
  appends = 0
  /** The number of batches in each AppendMany. */
  readonly combined: number[] = []
  reads = 0
  losesResponses = false
  /** Like the server, which looks for a leader for 10 s. */
  holdsAppends = false
  /** Each one makes the connection resend the waits in flight. */
  restarts = 0
  readBytes = 0
  open = 0
  mostOpen = 0
  requests = 0
  stored: { value: Buffer; modRevision?: number } | undefined
  revision = 1
  /** By partition. */
  epochs: { id: string; offset: number }[][] = []
  readonly offline = new Set<number>()
  /** Their appends get no result until they are removed from here. */
  readonly slow = new Set<number>()
  /** By partition, thrown by its next append. */
  readonly appendErrors = new Map<number, MetastoreError>()
  /** Thrown by the next requests of any kind. */
  readonly errors: MetastoreError[] = []
  readonly readErrors: MetastoreError[] = []
  readonly client = textClient({
    clock: this.clock,
    timeoutMs: 10_000,
    processRef: new ProcessRef(),
    calls: {
      watch: () => ({ create() {}, close() {} }),
      range: async () => ({ kvs: this.stored ? [this.stored] : [] }),
      txn: async ({ compare, success }) => {
        if (this.errors.length > 0) throw this.errors.shift()
        const prevKv = this.stored
        if (compare[0].modRevision !== (prevKv?.modRevision ?? 0))
          return {
            succeeded: false,
            responses: [{ responseRange: { kvs: prevKv ? [prevKv] : [] } }],
          }
        const revision = ++this.revision
        this.stored = { value: success[0].requestPut.value, modRevision: revision }
        if (this.losesResponses) throw new MetastoreError('leader-failed')
        return { succeeded: true, header: { revision }, responses: [{ responsePut: { prevKv } }] }
      },
    },
    rpc: {
      call: async ({ path }, request, { signal, onRetry, onMessage }) => {
        this.requests++
        this.mostOpen = Math.max(this.mostOpen, ++this.open)
        try {
          if (this.errors.length > 0) throw this.errors.shift()
          return await this[path.split('/').at(-1)](request, signal, onRetry, onMessage)
        } finally {
          this.open--
        }
      },
    },
  } as never)

  constructor(...logs: string[][]) {
    this.logs = logs.map((log) => log.map((text) => Buffer.from(text)))
    this.producers = logs.map(() => new Producers())
  }

  get texts(): string[][] {
    return this.logs.map((log) => log.map(String))
  }

  /** Lets time pass in steps, between which the client sends its waits. */
  async run(durationMs: number): Promise<void> {
    for (let ms = 0; ms < durationMs; ms += 50) {
      await turns(3)
      await this.clock.advance(50)
    }
  }

  DescribeTopic() {
    const partitions = this.logs.map((_, partition) =>
      Partition.create({ partition, isOffline: this.offline.has(partition) }),
    )
    return { topic: Topic.create({ topicId: 7, partitionCount: this.logs.length, partitions }) }
  }

  DescribeQuorum() {
    const { firstOffset } = this
    const replicas = this.logs.map(({ length }, partition) => {
      const state = this.offline.has(partition) ? 'candidate' : 'leader'
      return { partition, state, firstOffset, endOffset: length }
    })
    return { replicas, failures: [] }
  }

  async Wait({ partitions }: WaitRequest, signal, onRetry) {
    let { restarts } = this
    while (!signal.aborted) {
      if (this.restarts > restarts) onRetry()
      restarts = this.restarts
      const ready = partitions.flatMap(({ partition, offset }, index) =>
        this.offline.has(partition) || this.logs[partition].length === offset ? [] : [index],
      )
      if (ready.length > 0) return { ready }
      await pause(this.clock, 50, signal)
    }
    throw new MetastoreError('context-canceled')
  }

  async Append({ partition, records, producerId, sequence }: AppendRequest, signal) {
    this.appends++
    if (this.holdsAppends && this.offline.has(partition)) await pause(this.clock, 10_000, signal)
    if (this.offline.has(partition)) throw new MetastoreError('partition-leaderless')
    while (this.slow.has(partition) && !signal.aborted) await pause(this.clock, 50, signal)
    if (signal.aborted) throw new MetastoreError('request-canceled')
    const error = this.appendErrors.get(partition)
    if (this.appendErrors.delete(partition)) throw error
    const log = this.logs[partition]
    const header = { producerId, sequence, dateMs: 0 }
    const baseOffset = this.producers[partition].add(header as never, log.length)
    if (typeof baseOffset !== 'number') throw baseOffset
    if (baseOffset === log.length) log.push(...records)
    if (this.losesResponses) throw new MetastoreError('leader-failed')
    return { baseOffset }
  }

  async AppendMany({ batches }: AppendManyRequest, signal, _onRetry, onMessage) {
    this.combined.push(batches.length)
    const append = async (request) => {
      if (this.offline.has(request.partition)) throw new MetastoreError('partition-leaderless')
      return this.Append(request, signal)
    }
    const failure = ({ code, message }) => ({ errorCode: code, errorMessage: message })
    await Promise.all(
      batches.map(async (request, batch) => {
        const result = AppendResult.create({ batch, ...(await append(request).catch(failure)) })
        if (!signal.aborted) onMessage(AppendManyResponse.encode({ results: [result] }))
      }),
    )
    if (signal.aborted) throw new MetastoreError('request-canceled')
  }

  Read({ partition, offset = 0, maxRecords, maxBytes }: ReadRequest) {
    this.reads++
    if (this.readErrors.length > 0) throw this.readErrors.shift()
    const { firstOffset, logs } = this
    const endOffset = logs[partition].length
    if (offset > endOffset) throw new MetastoreError('offset-out-of-range')
    if (this.offline.has(partition)) return new Promise(() => {})
    const start = Math.max(offset, firstOffset)
    let bytes = 0
    const records = logs[partition].slice(start, start + maxRecords).filter(({ length }, index) => {
      bytes += length
      return index === 0 || bytes <= maxBytes
    })
    for (const { length } of records) this.readBytes += length
    const lineage = { epochs: this.epochs[partition] ?? [] }
    return { records, nextOffset: start + records.length, endOffset, firstOffset, lineage }
  }
}

export const numbers = (count: number): string[] =>
  Array.from({ length: count }, (_, n) => String(n))

export async function turns(count: number): Promise<void> {
  for (let turn = 0; turn < count; turn++) await nextTurn()
}
