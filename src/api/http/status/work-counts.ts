import { doubled, Histogram } from '../../../base/collections/histogram.js'
import { SlowSyncs } from '../../../base/disk/slow-syncs.js'
import { abridge, maxQuotedBytes } from '../../../base/encoding/quoting.js'
import type { CallContext } from '../../../net/rpc/call-context.js'
import type { ConnectionLimit } from '../../../net/rpc/connection-limit.js'
import type { Interceptor } from '../../../net/rpc/interceptor.js'
import { TopicCounts } from '../../../topics/controller/index.js'

/** Bounds the label values that clients can create. Further versions are counted as `unknown`. */
const maxClientVersions = 16

/** etcd's disk latency buckets in seconds, doubling from 1 ms. */
const diskSeconds = doubled(0.001, 14)
/** Peer round-trip buckets in seconds, doubling from 0.1 ms. */
const networkSeconds = doubled(0.0001, 16)

/** A member's counters, exposed by `/metrics`. */
export class WorkCounts {
  leaderChanges = 0
  /** Successful and failed `/health` checks. */
  healthy = 0
  unhealthy = 0
  /** WAL fsync latency in seconds. */
  readonly logSyncs = new Histogram(diskSeconds)
  readonly slowSyncs = new SlowSyncs()
  /** Storage engine commit latency in seconds. */
  readonly engineCommits = new Histogram(diskSeconds)
  readonly topics = new TopicCounts()
  readonly clientRequests = new ClientRequests()
  /** Keyed by listener type: `client`, `peer` or `metrics`. */
  readonly connections = new Map<string, ConnectionLimit>()
  readonly #peers = new Map<bigint, PeerCounts>()

  peer(id: bigint): PeerCounts {
    return this.#peers.getOrInsertComputed(id, () => new PeerCounts())
  }

  get peers(): Iterable<readonly [bigint, PeerCounts]> {
    return this.#peers
  }
}

export class PeerCounts {
  sentBytes = 0
  receivedBytes = 0
  /** Messages that could not be sent. */
  failures = 0
  /** In seconds. */
  readonly roundTrips = new Histogram(networkSeconds)
}

/** Counts requests by client API version. */
class ClientRequests {
  readonly unary = new Map<string, number>()
  readonly stream = new Map<string, number>()

  readonly interceptor: Interceptor = ({ kind }) => {
    const counts = kind === 'unary' ? this.unary : this.stream
    return { onCall: (context) => count(counts, context) }
  }
}

function count(counts: Map<string, number>, context: CallContext): void {
  const named = abridge(context.metadata('client-api-version') ?? 'unknown', maxQuotedBytes)
  const isCounted = counts.has(named) || counts.size < maxClientVersions
  const version = isCounted ? named : 'unknown'
  counts.set(version, (counts.get(version) ?? 0) + 1)
}
