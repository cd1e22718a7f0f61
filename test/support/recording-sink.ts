import type { WatchSink } from '../../src/store/watch/watch-stream.js'
import { type Event, EventType, type WatchResponse } from '../../src/wire/index.js'

/** Records all responses. Like a slow client, it accepts at most `capacity` of them. */
export class RecordingSink implements WatchSink {
  readonly responses: WatchResponse[] = []
  /** Responses with events that were sent although the sink was full. Further fragments of a response are allowed. */
  readonly sentWhileFull: string[] = []
  capacity = Number.POSITIVE_INFINITY
  private shown = 0
  private isFull = false

  send(response: WatchResponse): boolean {
    const isRest = this.responses.at(-1)?.fragment === true
    if (this.isFull && response.events.length > 0 && !isRest) {
      this.sentWhileFull.push(describeResponse(response))
    }
    this.isFull = this.responses.length + 1 >= this.capacity
    this.responses.push(response)
    return !this.isFull
  }

  /** Lets the sink accept `count` more responses. */
  makeRoom(count: number): void {
    this.isFull = false
    this.capacity = this.responses.length + count
  }

  /** Returns the responses since the last call, one line each. */
  news(): string[] {
    const fresh = this.responses.slice(this.shown)
    this.shown = this.responses.length
    return fresh.map(describeResponse)
  }

  eventsOf(watchId: bigint): string[] {
    return this.responses
      .filter((response) => response.watchId === watchId)
      .flatMap(({ events }) => events.map(describeEvent))
  }
}

/** For example `0 @4: put a=3 at 4 (was 1), delete b at 4`, where 0 is the watch id and 4 the revision. */
export function describeResponse(response: WatchResponse): string {
  const parts = [`${response.watchId} @${response.header?.revision}`]
  if (response.created) parts.push('created')
  if (response.canceled) parts.push('canceled')
  if (response.compactRevision !== 0) parts.push(`compacted ${response.compactRevision}`)
  if (response.cancelReason !== '') parts.push(`because ${response.cancelReason}`)
  if (response.fragment) parts.push('fragment')
  const head = parts.join(' ')
  if (response.events.length > 0) return `${head}: ${response.events.map(describeEvent).join(', ')}`
  return parts.length === 1 ? `${head} progress` : head
}

export function describeEvent({ type, kv, prevKv }: Event): string {
  const what =
    type === EventType.PUT ? `put ${kv.byteKey}=${short(kv.value)}` : `delete ${kv.byteKey}`
  const before = prevKv === undefined ? '' : ` (was ${short(prevKv.value)})`
  return `${what} at ${kv.modRevision}${before}`
}

function short(value: Buffer): string {
  return value.length > 12 ? `${value.length} bytes` : value.toString()
}
