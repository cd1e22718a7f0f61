import { setTimeout as pause } from 'node:timers/promises'
import { waitFor } from '../../support/wait-for.js'
import { type Calls, messageAt, pathOf } from './calls.js'
import { type CallAccess, FrameConnection, type FrameListener } from './frame-connection.js'
import type { LoadResult, Part } from './job.js'
import { Latencies } from './latencies.js'
import { pace } from './pacer.js'

const maxInFlight = 100_000
const lastAnswerTimeoutMs = 60_000

export interface OpenLoopOptions extends Part, CallAccess {
  readonly port: number
  readonly calls: Calls
  readonly connections: number
  readonly callsPerSecond: number
  /** Requests sent during the warm-up are not counted. */
  readonly warmUpMs: number
  /** The least time to measure for, however long it takes to connect. */
  readonly measureMs?: number
}

/**
 * Sends requests round-robin at a fixed rate until `stopped`, without waiting for responses, so
 * that a server stall shows in every delayed request. Latency counts from when a request was due.
 * Then waits up to a minute for outstanding responses and counts the missing ones as failures.
 */
export async function openLoop(
  options: OpenLoopOptions,
  stopped: Promise<void>,
): Promise<LoadResult> {
  const loop = new OpenLoop(options)
  try {
    return await loop.run(stopped)
  } finally {
    loop.close()
  }
}

class OpenLoop {
  readonly #options: OpenLoopOptions
  readonly #connections: FrameConnection[] = []
  readonly #latencies = new Latencies()
  #measureFrom = 0
  #started = 0
  #ended = 0
  #failed = 0
  #whenAllAnswered: () => void = () => {}

  constructor(options: OpenLoopOptions) {
    this.#options = options
  }

  async run(stopped: Promise<void>): Promise<LoadResult> {
    const starters: ((dueMs: number) => void)[] = []
    for (let index = 0; index < this.#options.connections; index++)
      starters.push(await this.#open())
    this.#measureFrom = performance.now() + this.#options.warmUpMs
    let lastDueMs = 0
    const run = (dueMs: number) => {
      lastDueMs = dueMs
      starters[this.#started % starters.length]?.(dueMs)
    }
    const pacer = await pace([{ firstMs: 0, periodMs: 1000 / this.#options.callsPerSecond, run }])
    const { warmUpMs, measureMs } = this.#options
    if (measureMs !== undefined) await pause(warmUpMs + measureMs)
    await stopped
    await waitFor('a request after the warm-up', () => lastDueMs >= this.#measureFrom)
    pacer.stop()
    const elapsedMs = performance.now() - this.#measureFrom
    await this.#lastAnswers()
    const failed = this.#failed + this.#inFlight
    return {
      calls: this.#latencies.count,
      failed,
      elapsedMs,
      latencies: this.#latencies.recorded,
    }
  }

  close(): void {
    for (const connection of this.#connections) connection.close()
  }

  get #inFlight(): number {
    return this.#started - this.#ended
  }

  /** Opens a connection and returns a function that sends one request on it. */
  async #open(): Promise<(dueMs: number) => void> {
    const { port, calls, index, of } = this.#options
    const path = pathOf(calls)
    const startedAt = new Map<number, number>()
    const listener: FrameListener = {
      ended: (streamId, answered) => {
        const started = startedAt.get(streamId) ?? 0
        startedAt.delete(streamId)
        this.#ended++
        if (!answered) this.#failed++
        else if (started >= this.#measureFrom) this.#latencies.record(performance.now() - started)
        if (this.#inFlight === 0) this.#whenAllAnswered()
      },
    }
    const connection = await FrameConnection.open(port, listener, this.#options)
    this.#connections.push(connection)
    return (dueMs) => {
      if (this.#inFlight >= maxInFlight)
        throw new Error(`too many outstanding requests (${maxInFlight})`)
      const message = messageAt(calls, index + of * this.#started++)
      startedAt.set(connection.call(path, message, true), dueMs)
    }
  }

  #lastAnswers(): Promise<void> {
    return new Promise((resolve) => {
      const timer = setTimeout(resolve, lastAnswerTimeoutMs)
      this.#whenAllAnswered = () => {
        clearTimeout(timer)
        resolve()
      }
      if (this.#inFlight === 0) this.#whenAllAnswered()
    })
  }
}
