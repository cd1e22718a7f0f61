import { Histogram } from '../../base/collections/histogram.js'

/** Latency buckets in seconds, matching Go's gRPC metrics library. */
const callSeconds: readonly number[] = [0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10]

/** Per-method counters. They are plain numbers because they are updated on every call. */
export class CallCounts {
  started = 0
  receivedMessages = 0
  receivedBytes = 0
  sentMessages = 0
  sentBytes = 0
  /** Completed calls by status code. */
  readonly ended: number[] = new Array(17).fill(0)
  /** Call latency, if timing is enabled. */
  readonly seconds: Histogram | undefined

  constructor(isTimed: boolean) {
    this.seconds = isTimed ? new Histogram(callSeconds) : undefined
  }

  received(bytes: number): void {
    this.receivedMessages++
    this.receivedBytes += bytes
  }

  sent(bytes: number): void {
    this.sentMessages++
    this.sentBytes += bytes
  }
}
