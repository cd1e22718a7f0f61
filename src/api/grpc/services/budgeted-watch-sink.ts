import { Reservation, type ResponseMemory } from '../../../base/budgets/response-memory.js'
import type { CallContext } from '../../../net/rpc/call-context.js'
import { clientOf } from '../../../net/rpc/client-id.js'
import type { ResponseSink } from '../../../net/rpc/method.js'
import type { Event, WatchResponse } from '../../../wire/index.js'
import { callOptions } from '../call-options.js'

/** A smaller response is sent at once, and pauses its stream if it is not read. */
const freeBytes = 16 * 1024

/** The events that wait for memory. Streams that wait with the same events count them once. */
export class WaitingEvents {
  bytes = 0
  readonly #streamCounts = new Map<Event, number>()

  /** Adds 1 or -1 streams. */
  count(events: readonly Event[], streams: number): void {
    for (const event of events) {
      const before = this.#streamCounts.get(event) ?? 0
      const after = before + streams
      if (after === 0) this.#streamCounts.delete(event)
      else this.#streamCounts.set(event, after)
      if (before === 0 || after === 0) this.bytes += streams * event.encoded.length
    }
  }
}

/**
 * Encodes a watch stream's responses only when there is memory for them, because one event may go
 * to thousands of streams. The stream is paused meanwhile.
 */
export class BudgetedWatchSink implements ResponseSink<WatchResponse> {
  readonly #sink: ResponseSink<WatchResponse>
  readonly #context: CallContext
  readonly #memory: ResponseMemory
  readonly #events: WaitingEvents
  readonly #waiting: WatchResponse[] = []
  #isFull = false
  #drainListener: () => void = () => {}

  constructor(
    sink: ResponseSink<WatchResponse>,
    context: CallContext,
    memory: ResponseMemory,
    events: WaitingEvents,
  ) {
    this.#sink = sink
    this.#context = context
    this.#memory = memory
    this.#events = events
    sink.onDrain(() => {
      this.#isFull = false
      if (this.#waiting.length === 0) this.#drainListener()
    })
  }

  send(response: WatchResponse): boolean {
    const isFirst = this.#waiting.length === 0
    if (isFirst && (this.#hasRoom || sizeOf(response) <= freeBytes)) {
      this.#isFull = !this.#sink.send(response)
      return !this.#isFull
    }
    this.#waiting.push(response)
    this.#events.count(response.events, 1)
    if (isFirst) void this.#sendWaiting()
    return false
  }

  onDrain(listener: () => void): void {
    this.#drainListener = listener
  }

  get #hasRoom(): boolean {
    const { events } = this.#memory
    if (!this.#context.sendsWithoutCopy) return !this.#memory.isScarce
    return events.waitingCount === 0 && events.used < events.capacity / 2
  }

  #reset(): void {
    const { signal, peer, caller } = this.#context
    if (signal.aborted) return
    this.#memory.reportReset(clientOf(peer, caller))
    this.#context.discard()
  }

  async #sendWaiting(): Promise<void> {
    const pool = this.#context.sendsWithoutCopy ? this.#memory.events : undefined
    const reservation = new Reservation(this.#memory, callOptions(this.#context), pool)
    try {
      for (let next = this.#waiting[0]; next !== undefined; next = this.#waiting[0]) {
        const waiting = reservation.reserve(Math.min(sizeOf(next), this.#memory.maxResponseBytes))
        // Waiting events are memory too. A client resumes a watch whose stream was reset.
        if (waiting !== undefined && this.#events.bytes > this.#memory.capacity) {
          this.#reset()
        }
        await waiting
        this.#isFull = !this.#sink.send(next)
        this.#waiting.shift()
        this.#events.count(next.events, -1)
      }
    } catch {
      for (const { events } of this.#waiting.splice(0)) this.#events.count(events, -1)
      this.#reset()
      return
    } finally {
      reservation.release()
    }
    if (!this.#isFull) this.#drainListener()
  }
}

function sizeOf({ events }: WatchResponse): number {
  let bytes = 0
  for (const event of events) bytes += event.encoded.length
  return bytes
}
