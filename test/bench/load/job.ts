import type { Calls } from './calls.js'
import type { CallAccess } from './frame-connection.js'
import type { LatencySummary, RecordedLatencies } from './latencies.js'

/** The warm-up and measurement times of a row. */
export interface Duration {
  readonly warmUpMs: number
  readonly measureMs: number
}

export interface Shape {
  readonly connections: number
  /** The number of in-flight requests per connection. */
  readonly streams: number
}

/** A serializable job for one worker process. */
export type LoadJob =
  /** Keeps a fixed number of requests in flight: each response triggers the next request. */
  | ({ readonly kind: 'closed loop'; readonly calls: Calls } & Shape & Duration & Part)
  /** Sends `count` requests, retrying failures, without a warm-up. */
  | ({ readonly kind: 'fill'; readonly calls: Calls; readonly count: number } & Shape &
      Part &
      CallAccess)
  /** Sends requests at a fixed rate, regardless of responses, until stopped. */
  | ({
      readonly kind: 'open loop'
      readonly calls: Calls
      readonly connections: number
      readonly warmUpMs: number
      readonly measureMs?: number
    } & Rate &
      CallAccess &
      Part)
  | EverydayJob
  /** Keeps a fixed number of operations in flight until stopped, or with `once` until each has completed. */
  | {
      readonly kind: 'flood'
      readonly flood: Flood
      readonly inFlight: number
      readonly once?: boolean
    }
  /** Opens many watches on one key, writes it and counts the events. */
  | ({
      readonly kind: 'fan out'
      readonly connections: number
      readonly watchersPerConnection: number
      readonly inFlight: number
    } & Duration)
  /** Renews leases 1 to `leases` round-robin, at a fixed rate or in a closed loop per stream. */
  | ({
      readonly kind: 'keep alive'
      readonly leases: number
      readonly connections: number
    } & Duration &
      Partial<Rate>)

/** Sends a mix of requests to a cluster, which holds `objects` objects, until stopped. */
export interface EverydayJob extends Duration, CallAccess {
  readonly kind: 'everyday'
  readonly ports: readonly number[]
  readonly objects: number
  /** A revision that the cluster has reached, and beyond which it is not compacted. */
  readonly revision: number
  readonly updatesPerSecond: number
}

/** The latencies of a mixed load, by name. */
export type Series = Readonly<Record<string, LatencySummary>>

/** What a noisy neighbour repeats. */
export type Flood =
  | { readonly kind: 'requests'; readonly path: string; readonly message: Uint8Array }
  /** Watches the keys from 0 to `keys` until each has had an event. `watchers` must divide `keys`. */
  | { readonly kind: 'replays'; readonly keys: number; readonly watchers: number }
  | { readonly kind: 'handshakes' }

interface Rate {
  readonly callsPerSecond: number
}

/** A worker's share of the load: every `of`th request, starting at `index`. */
export interface Part {
  readonly index: number
  readonly of: number
}

export interface LoadResult {
  /** The number of requests or events measured. */
  readonly calls: number
  /** The number of those that preceded the measurement in a closed loop. */
  readonly warmUpCalls?: number
  readonly failed: number
  /** The duration of the measurement. */
  readonly elapsedMs: number
  readonly latencies: RecordedLatencies
  readonly series?: Series
  /** The worst latency of an update, a get or a watch event in each second of a mixed load. */
  readonly worstMs?: readonly number[]
}
