import { setTimeout as pause } from 'node:timers/promises'
import { CompactionRequest } from '../../../src/wire/index.js'
import { waitFor } from '../../support/wait-for.js'
import { type CallAccess, FrameConnection } from './frame-connection.js'
import type { EverydayJob, LoadResult } from './job.js'
import { Latencies } from './latencies.js'
import { MessageReader } from './message-reader.js'
import { getMessage, listMessage, objectKinds, updateMessage, watchMessage } from './objects.js'
import { pace, type Schedule } from './pacer.js'
import { scanWatchResponse } from './watch-messages.js'
import { WorstLatencies } from './worst-latencies.js'

const minuteMs = 60_000
const keptHistorySeconds = 5
const warmUpCompactions = 3
/** Lists and compactions are slow without any stall. */
const stallIndicators = new Set(['update', 'get', 'watch'])
/** Gets drift against updates, so that they meet them in every phase. */
const getPeriodRatio = 1.03
const methods = { update: 'Txn', get: 'Range', list: 'Range', compaction: 'Compact' }

type RequestKind = keyof typeof methods

/**
 * Sends the traffic of one Kubernetes API server per member, at fixed rates, until `stopped`.
 * Latency counts from when a request was due. The result's own latencies are those of updates.
 * @throws Error if a response or a watch event is still missing a minute later
 */
export async function everyday(job: EverydayJob, stopped: Promise<void>): Promise<LoadResult> {
  const traffic = new Traffic(job)
  try {
    return await traffic.run(stopped)
  } finally {
    traffic.close()
  }
}

class Traffic {
  readonly #job: EverydayJob
  readonly #connections: FrameConnection[] = []
  readonly #inFlight = new Map<string, { kind: RequestKind; dueMs: number }>()
  readonly #latencies = {
    update: new Latencies(),
    get: new Latencies(),
    list: new Latencies(),
    compaction: new Latencies(),
    watch: new Latencies(),
    send: new Latencies(),
  }
  readonly #worst: WorstLatencies
  #compactedRevision: number
  #measureFrom = Number.POSITIVE_INFINITY
  #watches = 0
  #events = 0
  #updates = 0
  #failed = 0

  constructor(job: EverydayJob) {
    this.#job = job
    this.#compactedRevision = job.revision
    this.#worst = new WorstLatencies(job.measureMs)
  }

  async run(stopped: Promise<void>): Promise<LoadResult> {
    const { ports, warmUpMs, measureMs } = this.#job
    for (const port of ports) this.#connections.push(await this.#open(port, this.#job))
    await waitFor('all watches', () => this.#watches === ports.length * objectKinds, minuteMs)
    const pacer = await pace(this.#schedules())
    this.#measureFrom = pacer.startMs + warmUpMs
    await Promise.all([pause(warmUpMs + measureMs), stopped])
    pacer.stop()
    const elapsedMs = performance.now() - this.#measureFrom
    const complete = () => this.#inFlight.size === 0 && this.#events >= this.#updates * ports.length
    await waitFor('all responses and watch events', complete, minuteMs)
    const { count: calls, recorded: latencies } = this.#latencies.update
    const series = Object.fromEntries(
      Object.entries(this.#latencies).map(([name, each]) => [name, each.summary()]),
    )
    const warmUpCalls = this.#updates - calls
    const worstMs = this.#worst.perSecondMs
    return { calls, warmUpCalls, failed: this.#failed, elapsedMs, latencies, series, worstMs }
  }

  close(): void {
    for (const connection of this.#connections) connection.close()
  }

  #schedules(): Schedule[] {
    const { objects, updatesPerSecond } = this.#job
    const periodMs = 1000 / updatesPerSecond
    const anyObject = () => Math.floor(Math.random() * objects)
    return [
      this.#every('update', periodMs, (dueMs) => updateMessage(anyObject(), dueMs)),
      this.#every('get', periodMs * getPeriodRatio, () => getMessage(anyObject())),
      this.#every('list', 1000, () => listMessage(anyObject())),
      ...this.#compactions(),
    ]
  }

  /** Spreads some compactions over the warm-up, and then sends one per minute. */
  #compactions(): Schedule[] {
    const { warmUpMs, measureMs } = this.#job
    const sender = this.#every('compaction', minuteMs, () => this.#nextCompaction())
    // In a very short warm-up, a compaction could overtake the previous one, which would then fail.
    const run = (dueMs: number) => {
      if (this.#compactedRevision >= this.#revision) return
      if (![...this.#inFlight.values()].some(({ kind }) => kind === 'compaction')) sender.run(dueMs)
    }
    const warmUps = Array.from({ length: warmUpCompactions }, (_unused, index) => ({
      firstMs: (warmUpMs * (index + 1)) / (warmUpCompactions + 1),
      periodMs: Number.MAX_SAFE_INTEGER,
      run,
    }))
    return [...warmUps, { ...sender, firstMs: warmUpMs + Math.min(measureMs, minuteMs) / 2, run }]
  }

  get #revision(): number {
    return this.#job.revision + this.#updates
  }

  #nextCompaction(): Buffer {
    const oldestKept = this.#revision - keptHistorySeconds * this.#job.updatesPerSecond
    this.#compactedRevision = Math.max(oldestKept, this.#compactedRevision + 1)
    return CompactionRequest.encode(CompactionRequest.create({ revision: this.#compactedRevision }))
  }

  /** Sends to the members in turn. */
  #every(kind: RequestKind, periodMs: number, messageAt: (dueMs: number) => Buffer): Schedule {
    const path = `/etcdserverpb.KV/${methods[kind]}`
    let sent = 0
    const run = (dueMs: number) => {
      const member = sent++ % this.#connections.length
      const streamId = this.#connections[member]?.call(path, messageAt(dueMs), true)
      this.#inFlight.set(`${this.#job.ports[member]}:${streamId}`, { kind, dueMs })
      this.#record('send', dueMs)
    }
    return { firstMs: periodMs / 2, periodMs, run }
  }

  /** Opens a connection whose first stream watches every kind of object. */
  async #open(port: number, access: CallAccess): Promise<FrameConnection> {
    const watcher = {
      created: () => void this.#watches++,
      event: (value: Buffer) => {
        this.#events++
        this.#record('watch', value.readDoubleLE(0))
      },
    }
    const responses = new MessageReader((bytes) => scanWatchResponse(bytes, watcher))
    const listener = {
      ended: (streamId: number, answered: boolean) => {
        if (streamId === watchStream) throw new Error('a watch stream closed unexpectedly')
        this.#ended(`${port}:${streamId}`, answered)
      },
      data: (streamId: number, bytes: Buffer) => {
        if (streamId === watchStream) responses.take(bytes)
      },
    }
    const connection = await FrameConnection.open(port, listener, access)
    const watchStream = connection.call('/etcdserverpb.Watch/Watch', watchMessage(0), false)
    for (let kind = 1; kind < objectKinds; kind++) {
      connection.send(watchStream, watchMessage(kind), false)
    }
    return connection
  }

  #ended(id: string, answered: boolean): void {
    const request = this.#inFlight.get(id)
    if (request === undefined) return
    this.#inFlight.delete(id)
    if (!answered) this.#failed++
    else {
      if (request.kind === 'update') this.#updates++
      this.#record(request.kind, request.dueMs)
    }
  }

  #record(name: RequestKind | 'watch' | 'send', dueMs: number): void {
    if (dueMs < this.#measureFrom) return
    const latencyMs = performance.now() - dueMs
    this.#latencies[name].record(latencyMs)
    if (stallIndicators.has(name)) this.#worst.record(dueMs - this.#measureFrom, latencyMs)
  }
}
