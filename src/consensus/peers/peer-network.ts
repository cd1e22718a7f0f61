import {
  type CancelSignal,
  type CancelSource,
  withLinkedSource,
} from '../../base/async/cancel-signal.js'
import { Job } from '../../base/async/jobs.js'
import { FairBudget } from '../../base/budgets/fair-budget.js'
import type { ClientId } from '../../base/budgets/fair-queue.js'
import { quote } from '../../base/encoding/quoting.js'
import { invariant, MetastoreError } from '../../base/errors/errors.js'
import { parseSocketUrl, serverNameOf } from '../../base/network/socket-url.js'
import { parseUrl } from '../../base/network/url.js'
import type { Peer as Connection } from '../../net/rpc/call-context.js'
import type { Route } from '../../net/rpc/method.js'
import type { PeerMessage, PeerReceiver, SnapshotRequest, Transport } from '../driver/index.js'
import type { MemberId } from '../raft/index.js'
import { PeerHandlers } from './handlers.js'
import { snapshotHeaderOf } from './message-codec.js'
import {
  type PeerAddress,
  type PeerNetworkOptions,
  type PeerSettings,
  type PeerUrls,
  settingsOf,
} from './options.js'
import { OutgoingRequest } from './outgoing-request.js'
import { Peer, type PeerListener } from './peer.js'
import { OutgoingSnapshot } from './snapshot-transfer.js'

/** Maximum number of unknown members admitted while this member lags. */
const maxIntroduced = 16

/**
 * Connects this process to its peers. All Raft groups share one connection per peer, so the socket
 * count is independent of the number of groups. Incoming RPCs arrive through a host that serves
 * {@link PeerNetwork.routes}.
 */
export class PeerNetwork {
  readonly #settings: PeerSettings
  readonly #peers = new Map<MemberId, Peer>()
  /** Unlisted peers that supplied their own URLs, and the connection on which they did. */
  readonly #introduced = new Map<MemberId, Connection>()
  readonly #groups = new Map<bigint, GroupTransport>()
  readonly #handlers: PeerHandlers
  readonly #rechecks: Job | undefined
  #closed = false

  /**
   * Starts connecting to the peers.
   * @throws MetastoreError `configuration-invalid` if a URL is invalid
   */
  constructor(options: PeerNetworkOptions) {
    this.#settings = settingsOf(options)
    this.#handlers = new PeerHandlers({
      settings: this.#settings,
      callers: {
        isRemoved: this.#settings.isRemoved,
        rejectionOf: this.#settings.rejectionOf,
        admits: (id, urls, caller) => this.#peers.has(id) || this.#introduce(id, urls, caller),
      },
      receiverOf: (groupId) => this.#groups.get(groupId)?.receiver,
      peerOf: (id) => this.#peers.get(id),
    })
    this.setPeers(options.peers)
    if (this.#settings.usesTls && options.rejectionOf !== undefined) {
      const run = () => this.#dropRejected()
      this.#rechecks = new Job('rechecking the certificates of peers', {
        clock: options.clock,
        run,
      })
    }
  }

  /** The largest message that the host must accept. */
  get maxReceiveBytes(): number {
    return this.#settings.maxMessageBytes
  }

  routes(): Route[] {
    return this.#handlers.routes()
  }

  /** Creates the transport for one group. Closing it does not affect other groups. */
  transport(groupId: bigint): Transport {
    invariant(!this.#closed && !this.#groups.has(groupId), 'each group has one transport')
    const group = new GroupTransport({
      groupId,
      settings: this.#settings,
      peers: this.#peers,
      onClose: () => {
        this.#groups.delete(groupId)
        this.#handlers.abort((call) => call.groupId === groupId)
      },
    })
    this.#groups.set(groupId, group)
    return group
  }

  /**
   * Replaces the peer list. Dropped members are disconnected; peers that were never listed are
   * kept, since they may be new.
   * @throws MetastoreError `configuration-invalid` if a URL is invalid, leaving the list unchanged
   */
  setPeers(peers: PeerUrls): void {
    const wanted = [...peers]
      .filter(([id]) => id !== this.#settings.memberId)
      .map(([id, urls]) => [id, urls.map(parsePeerUrl)] as const)
    if (this.#closed) return
    const ids = new Set(wanted.map(([id]) => id))
    for (const id of ids) this.#introduced.delete(id)
    for (const [id, peer] of this.#peers) {
      const mayBeNew = this.#introduced.has(id) && !this.#settings.isRemoved(id)
      if (!ids.has(id) && !mayBeNew) this.#remove(id, peer)
    }
    for (const [id, addresses] of wanted) {
      const known = this.#peers.get(id)
      if (known !== undefined) known.setAddresses(addresses)
      else this.#peers.set(id, new Peer(this.#settings, id, addresses, this.#listener))
    }
    this.#dropRejected()
  }

  /** An introduced peer chose the URL that this member dials, and could call back through the tunnel. */
  #dropRejected(): void {
    for (const [id, peer] of this.#peers) {
      const caller = this.#introduced.get(id)
      if (caller && this.#settings.rejectionOf(caller) !== undefined) this.#remove(id, peer)
    }
    this.#handlers.abortRejected()
  }

  /** Whether the member is connected, in either direction. A lost connection may not have been detected yet. */
  isConnected(id: MemberId): boolean {
    return this.#peers.get(id)?.isConnected ?? false
  }

  /** The member's metastore version. Undefined until it acknowledges a connection, or if it is too old to send one. */
  versionOf(id: MemberId): string | undefined {
    return this.#peers.get(id)?.version
  }

  /** Closes all transports and connections, but not the host. Idempotent. */
  async close(): Promise<void> {
    this.#closed = true
    void this.#rechecks?.close()
    for (const group of [...this.#groups.values()]) await group.close()
    for (const peer of this.#peers.values()) peer.close()
    this.#handlers.close()
    this.#settings.resolver.close()
  }

  readonly #listener: PeerListener = {
    connected: (peer) => {
      for (const group of this.#groups.values()) group.receiver?.connected(peer)
    },
    refused: (peer) => {
      for (const group of this.#groups.values()) group.receiver?.refused?.(peer)
    },
    tunnelRoutes: (peer) => this.#handlers.groupRoutes(peer),
  }

  /**
   * Admits an unknown cluster member, which may be the leader and thus the only source of its own
   * addition. Returns false if its URLs are invalid or the limit is reached.
   */
  #introduce(id: MemberId, urls: readonly string[], caller: Connection): boolean {
    if (id === this.#settings.memberId || this.#introduced.size >= maxIntroduced) return false
    if (urls.length === 0 || !urls.every(isPeerUrl)) return false
    this.#introduced.set(id, caller)
    this.#peers.set(id, new Peer(this.#settings, id, urls.map(parsePeerUrl), this.#listener))
    return true
  }

  #remove(id: MemberId, peer: Peer): void {
    this.#introduced.delete(id)
    this.#peers.delete(id)
    peer.close()
    this.#handlers.abort(({ from }) => from === id)
  }
}

interface GroupTransportOptions {
  readonly groupId: bigint
  readonly settings: PeerSettings
  readonly peers: ReadonlyMap<MemberId, Peer>
  readonly onClose: () => void
}

/** One Raft group's transport over the shared connections. */
class GroupTransport implements Transport {
  readonly #options: GroupTransportOptions
  /** Cancels the requests and snapshots that are being sent. */
  readonly #pending = new Set<CancelSource>()
  /**
   * Outstanding requests by peer, counted per group so that a busy group cannot starve the others.
   */
  readonly #requestSlots = new Map<MemberId, FairBudget>()
  #receiver: PeerReceiver | undefined
  #closed = false

  constructor(options: GroupTransportOptions) {
    this.#options = options
  }

  /** Undefined before {@link start} and after {@link close}. */
  get receiver(): PeerReceiver | undefined {
    return this.#receiver
  }

  start(receiver: PeerReceiver): void {
    invariant(this.#receiver === undefined && !this.#closed, 'a transport is started once')
    this.#receiver = receiver
    const { peers, settings } = this.#options
    settings.defer(() => {
      for (const peer of peers.values()) if (peer.isConnected) this.#receiver?.connected(peer.id)
    })
  }

  send(messages: readonly PeerMessage[]): void {
    if (this.#closed) return
    const { groupId, peers } = this.#options
    for (const message of messages) peers.get(message.to)?.send(groupId, message)
  }

  async sendSnapshot(
    request: SnapshotRequest,
    pieces: AsyncIterable<Buffer>,
    signal: CancelSignal,
    onProgress?: () => void,
  ): Promise<void> {
    const { groupId, settings } = this.#options
    const peer = this.#peer(request.to)
    if (!peer.isConnected) throw new MetastoreError('no-leader')
    await this.#untilClosed(signal, (source) =>
      new OutgoingSnapshot(settings, peer, source, onProgress).send(
        snapshotHeaderOf(request, groupId),
        pieces,
      ),
    )
  }

  async sendRequest(
    to: MemberId,
    payload: Buffer,
    signal: CancelSignal,
    client?: ClientId,
  ): Promise<Buffer> {
    const { groupId, settings } = this.#options
    if (payload.length >= settings.maxMessageBytes) throw new MetastoreError('request-too-large')
    const slots = this.#requestSlots.getOrInsertComputed(
      to,
      () => new FairBudget(settings.maxPendingRequests),
    )
    return this.#untilClosed(signal, (source) =>
      slots.run(1, { signal: source, client }, () => {
        if (source.aborted) throw source.reason
        return new OutgoingRequest(this.#peer(to), groupId, payload, source).response
      }),
    )
  }

  close(): Promise<void> {
    if (!this.#closed) {
      this.#closed = true
      this.#receiver = undefined
      for (const source of this.#pending) source.abort(new MetastoreError('server-stopped'))
      this.#options.onClose()
    }
    return Promise.resolve()
  }

  /** @throws MetastoreError `server-stopped`, or `no-leader` for an unknown member */
  #peer(id: MemberId): Peer {
    if (this.#closed) throw new MetastoreError('server-stopped')
    const peer = this.#options.peers.get(id)
    if (peer === undefined) throw new MetastoreError('no-leader')
    return peer
  }

  /** Calls `run` with a signal that aborts when `signal` does or this transport closes. */
  #untilClosed<T>(signal: CancelSignal, run: (source: CancelSource) => Promise<T>): Promise<T> {
    return withLinkedSource(signal, async (source) => {
      this.#pending.add(source)
      try {
        return await run(source)
      } finally {
        this.#pending.delete(source)
      }
    })
  }
}

/**
 * @throws MetastoreError `configuration-invalid` unless `url` has the form `http://host:port` or
 * `https://host:port`, or names a Unix socket
 */
export function parsePeerUrl(url: string): PeerAddress {
  if (!isPeerUrl(url)) {
    throw new MetastoreError(
      'configuration-invalid',
      `invalid peer URL ${quote(url)}: expected http://host:port or https://host:port`,
    )
  }
  const socket = parseSocketUrl(url)
  if (socket !== undefined) {
    return { host: serverNameOf(socket), port: 0, path: socket.path, isSecure: socket.isSecure }
  }
  const parsed = new URL(url.replace(zonePattern, ''))
  const zone = zonePattern.exec(url)?.[1]
  const isSecure = parsed.protocol === 'https:'
  const host = parsed.hostname.replace(/^\[(.*)\]$/, '$1') + (zone ? `%${zone}` : '')
  const defaultPort = isSecure ? 443 : 80
  return { host, port: parsed.port === '' ? defaultPort : Number(parsed.port), isSecure }
}

/** The zone of an IPv6 address, as in `[fe80::1%25eth0]`, which Go accepts and `URL` does not. */
const zonePattern = /%25([\w.~-]{1,64})(?=\])/

export function isPeerUrl(url: string): boolean {
  if (parseSocketUrl(url) !== undefined) return true
  const parsed = parseUrl(url.replace(zonePattern, ''))
  return parsed !== undefined && /^https?:$/.test(parsed.protocol) && parsed.hostname !== ''
}
