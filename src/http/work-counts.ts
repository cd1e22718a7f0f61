import { doubled, Histogram } from '../base/histogram.js'
import { abridge, maxQuotedBytes } from '../base/quoting.js'
import type { CallContext } from '../rpc/call-context.js'
import type { ConnectionLimit } from '../rpc/connection-limit.js'
import type { Interceptor } from '../rpc/interceptor.js'
import { TopicCounts } from '../topics/index.js'

/** Clients could fill the memory with versions that they make up. Further ones count as `unknown`. */
const maxClientVersions = 16

/** Seconds, as etcd counts what waits for a disk: from 1 ms, each bound twice the last one. */
const diskSeconds = doubled(0.001, 14)
/** The same for the way to another member and back: from 0.1 ms. */
const networkSeconds = doubled(0.0001, 16)

/** What a member counts of its work while nobody looks. `/metrics` reads it. */
export class WorkCounts {
  leaderChanges = 0
  /** When the newest good backup was made, in milliseconds since 1970. Undefined: there is none that is known here. */
  lastBackupMs: number | undefined
  /** Whether a backup is due, and the last attempt has failed. */
  isBackupFailing = false
  /** How often `/health` said yes, and no. */
  healthy = 0
  unhealthy = 0
  /** How long writes to the log took to be on the disk, in seconds. */
  readonly logSyncs = new Histogram(diskSeconds)
  /** The same of batches of the engine. */
  readonly engineCommits = new Histogram(diskSeconds)
  readonly topics = new TopicCounts()
  readonly clientRequests = new ClientRequests()
  /** By kind of listener: `client`, `peer` or `metrics`. */
  readonly connections = new Map<string, ConnectionLimit>()
  readonly #peers = new Map<bigint, PeerCounts>()

  peer(id: bigint): PeerCounts {
    const known = this.#peers.get(id) ?? new PeerCounts()
    this.#peers.set(id, known)
    return known
  }

  get peers(): Iterable<readonly [bigint, PeerCounts]> {
    return this.#peers
  }
}

export class PeerCounts {
  /** Of messages, in bytes. */
  sentBytes = 0
  receivedBytes = 0
  /** Messages that could not be sent. */
  failures = 0
  /** In seconds. */
  readonly roundTrips = new Histogram(networkSeconds)
}

/** Counts calls by the version of the API that their clients name. */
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
