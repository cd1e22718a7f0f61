import { type Calls, messageAt, pathOf } from './calls.js'
import { type CallAccess, FrameConnection } from './frame-connection.js'
import type { LoadResult, Part, Shape } from './job.js'
import { Latencies } from './latencies.js'

export interface FillOptions extends Shape, Part, CallAccess {
  readonly port: number
  readonly calls: Calls
  /** The total across all workers. */
  readonly count: number
}

/**
 * Sends `count` requests and retries failures, because a server may briefly reject a fast writer.
 * @throws Error if more than `count` requests fail
 */
export async function fill(options: FillOptions): Promise<LoadResult> {
  const work = new Work(options)
  const connections: FrameConnection[] = []
  const from = performance.now()
  try {
    const opened = Array.from({ length: options.connections }, async () => {
      const { connection, start } = await openConnection(options, work)
      connections.push(connection)
      start()
    })
    await Promise.all([...opened, work.done])
  } finally {
    for (const connection of connections) connection.close()
  }
  const { count: calls, recorded } = work.latencies
  return { calls, failed: work.failed, elapsedMs: performance.now() - from, latencies: recorded }
}

/** Tracks the remaining requests. */
class Work {
  readonly latencies = new Latencies()
  readonly done: Promise<void>
  failed = 0
  readonly #options: FillOptions
  readonly #again: number[] = []
  readonly #share: number
  #next = 0
  #settle: (error?: Error) => void = () => {}

  constructor(options: FillOptions) {
    this.#options = options
    this.#share = Math.ceil((options.count - options.index) / options.of)
    this.done = new Promise((resolve, reject) => {
      this.#settle = (error) => (error === undefined ? resolve() : reject(error))
    })
    if (this.#share <= 0) this.#settle()
  }

  /** Returns the index of the next request, or undefined if none remain. */
  take(): number | undefined {
    const again = this.#again.pop()
    if (again !== undefined) return again
    if (this.#next >= this.#share) return undefined
    return this.#options.index + this.#options.of * this.#next++
  }

  ended(index: number, latencyMs: number, answered: boolean): void {
    if (answered) this.latencies.record(latencyMs)
    else {
      this.failed++
      this.#again.push(index)
    }
    if (this.latencies.count >= this.#share) this.#settle()
    if (this.failed > this.#options.count) this.#settle(new Error(`${this.failed} requests failed`))
  }
}

async function openConnection(
  options: FillOptions,
  work: Work,
): Promise<{ connection: FrameConnection; start(): void }> {
  const path = pathOf(options.calls)
  const inFlight = new Map<number, { index: number; startedAt: number }>()
  const connection = await FrameConnection.open(
    options.port,
    {
      ended: (streamId, answered) => {
        const call = inFlight.get(streamId)
        if (call === undefined) return
        inFlight.delete(streamId)
        work.ended(call.index, performance.now() - call.startedAt, answered)
        next()
      },
    },
    options,
  )
  const next = (): void => {
    const index = work.take()
    if (index === undefined) return
    const streamId = connection.call(path, messageAt(options.calls, index), true)
    inFlight.set(streamId, { index, startedAt: performance.now() })
  }
  return {
    connection,
    start: () => {
      for (let index = 0; index < options.streams; index++) next()
    },
  }
}
