import type { ConnectionOptions } from 'node:tls'
import type { Logger } from '../../base/logging/logger.js'
import type { Address } from '../../base/network/address.js'
import type { Random } from '../../base/random.js'
import type { Clock } from '../../base/time/clock.js'
import { queueMicrotask } from '../../base/time/timers.js'
import { NameResolver, type NameSources } from '../../net/dns/index.js'
import type { Peer as Connection } from '../../net/rpc/call-context.js'
import type { DialOptions } from '../../net/rpc/client-connection.js'
import type { PeerCluster, PeerClusterRequest } from '../../wire/index.js'
import type { MemberId } from '../raft/index.js'

/** Where a peer listens. */
export interface PeerAddress extends Address {
  /** A Unix socket to connect to. If set, `host` is only the TLS server name. */
  readonly path?: string
  /** Whether the URL scheme is https or unixs. */
  readonly isSecure: boolean
}

/** The URLs of each peer, which are tried in turn. */
export type PeerUrls = ReadonlyMap<MemberId, readonly string[]>

export interface PeerNetworkOptions {
  readonly memberId: MemberId
  readonly clusterId: bigint
  /** May include this member, which is ignored. */
  readonly peers: PeerUrls
  readonly clock: Clock
  readonly random: Random
  readonly logger: Logger
  /** Returns the TLS options for new connections. When it returns another object, links are renewed. */
  readonly tls?: (() => ConnectionOptions) | undefined
  /** Is kept up to date with why TLS keeps a working link to a peer from being renewed. */
  readonly tlsFailures?: Map<bigint, string>
  /** Defaults to the system's. */
  readonly nameSources?: NameSources | undefined
  readonly limits?: Partial<PeerLimits>
  /** This member's peer URLs, advertised to peers that may not know it yet. Defaults to none. */
  readonly ownUrls?: () => readonly string[]
  /** Whether the member was removed, in which case it is rejected. Defaults to false. */
  readonly isRemoved?: (id: MemberId) => boolean
  /**
   * Returns why every call but Describe is rejected on a connection with a certificate, if it is. Open
   * calls are checked again every second.
   */
  readonly rejectionOf?: (caller: Connection) => string | undefined
  /**
   * Whether to reject the caller's requests and proposals. Its Raft messages are still delivered,
   * because it may be a leader unknown to this member. By default, all callers are trusted.
   */
  readonly isUntrusted?: (id: MemberId) => boolean
  /** The 64-bit ID of this member's data directory, presented to peers. Defaults to 0n, for none. */
  readonly directoryId?: () => bigint
  /**
   * Whether to deliver a batch of messages, a request or a snapshot to a group. `directoryId` is the
   * one that the sender presented on the connection that carried it, or 0n. Otherwise messages are
   * dropped, and requests and snapshots are rejected with `no-leader`. Defaults to true.
   */
  readonly accepts?: (from: MemberId, directoryId: bigint, groupId: bigint) => boolean
  /** Called when a peer reports that this member was removed. A stranger is not the member that was dialed. */
  readonly onRemoved?: (dialed: MemberId, isStranger: boolean) => void
  /**
   * Describes the cluster to a joining member. Resolves with undefined (the default) if it is not
   * yet known.
   */
  readonly describeCluster?: (
    request: PeerClusterRequest,
    caller?: Connection,
  ) => Promise<PeerCluster | undefined>
  /** Called periodically with the round-trip time to a peer. */
  readonly onRoundTrip?: (peer: MemberId, durationMs: number) => void
  /** Called when a message for a peer was dropped, or the connection to it failed. */
  readonly onSendFailed?: (peer: MemberId) => void
  /** Called with the size of each message batch sent to or received from a peer. */
  readonly onSent?: (peer: MemberId, bytes: number) => void
  readonly onReceived?: (peer: MemberId, bytes: number) => void
  /**
   * Defers flushing until the current code has queued all its messages. Default `queueMicrotask`.
   */
  readonly defer?: (callback: () => void) => void
}

export interface PeerLimits {
  /** Maximum size of a sent or received message. Default 16 MiB. */
  readonly maxMessageBytes: number
  /**
   * Maximum queued bytes of appends and proposals per peer. The excess is dropped. Default 64 MiB.
   */
  readonly maxQueuedDataBytes: number
  /** Maximum queued bytes of all other messages per peer. Default 4 MiB. */
  readonly maxQueuedControlBytes: number
  /** Maximum batch size. A single message may be larger. Default 256 KiB. */
  readonly maxBatchBytes: number
  /**
   * Maximum unacknowledged bytes of appends and proposals, behind which heartbeats may queue in the
   * sockets. Must be at least 64 KiB, the acknowledgement interval. Default 1 MiB.
   */
  readonly dataWindowBytes: number
  /** Maximum outstanding requests per group and peer. Further ones wait. Default 1,000. */
  readonly maxPendingRequests: number
  /** How long a peer may take to accept a connection, before backoff. Default 2,000. */
  readonly connectTimeoutMs: number
  /** Initial reconnect delay, doubled after each failure. Default 50. */
  readonly minReconnectDelayMs: number
  /** Default 2,000. */
  readonly maxReconnectDelayMs: number
  /** A peer that misses pings for two to three intervals is disconnected. Default 2,000. */
  readonly pingIntervalMs: number
}

const defaultPeerLimits: PeerLimits = {
  maxMessageBytes: 16 * 1024 * 1024,
  maxQueuedDataBytes: 64 * 1024 * 1024,
  maxQueuedControlBytes: 4 * 1024 * 1024,
  maxBatchBytes: 256 * 1024,
  dataWindowBytes: 1024 * 1024,
  maxPendingRequests: 1000,
  connectTimeoutMs: 2000,
  minReconnectDelayMs: 50,
  maxReconnectDelayMs: 2000,
  pingIntervalMs: 2000,
}

/** The options with all defaults filled in. */
export interface PeerSettings
  extends PeerLimits,
    Required<Omit<PeerNetworkOptions, 'peers' | 'limits' | 'tls' | 'nameSources'>> {
  readonly resolver: NameResolver
  readonly tls: () => ConnectionOptions
  readonly usesTls: boolean
}

export function settingsOf(options: PeerNetworkOptions): PeerSettings {
  const { memberId, clusterId, clock, random, logger, limits, defer = queueMicrotask } = options
  const { tls = () => ({}), onRoundTrip = () => {}, onSendFailed = () => {} } = options
  const { onSent = () => {}, onReceived = () => {}, onRemoved = () => {} } = options
  const { ownUrls = () => [], isRemoved = () => false, isUntrusted = () => false } = options
  const { describeCluster = () => Promise.resolve(undefined) } = options
  const { directoryId = () => 0n, accepts = () => true, rejectionOf = () => undefined } = options
  const resolver = new NameResolver(clock, options.nameSources)
  const { tlsFailures = new Map<bigint, string>() } = options
  const usesTls = options.tls !== undefined
  const base = {
    memberId,
    clusterId,
    clock,
    random,
    logger,
    tls,
    tlsFailures,
    usesTls,
    defer,
    resolver,
  }
  const listeners = { onRoundTrip, onSendFailed, onSent, onReceived }
  const membership = { ownUrls, isRemoved, isUntrusted, onRemoved, describeCluster }
  return {
    ...defaultPeerLimits,
    ...limits,
    ...base,
    ...listeners,
    ...membership,
    directoryId,
    accepts,
    rejectionOf,
  }
}

/** The time per address does not back off, so that a longer attempt reaches more addresses. */
export function dialOptions(resolver: NameResolver, connectTimeoutMs: number): DialOptions {
  return {
    lookup: resolver.lookup,
    autoSelectFamilyAttemptTimeout: Math.ceil(connectTimeoutMs / 2),
  }
}
