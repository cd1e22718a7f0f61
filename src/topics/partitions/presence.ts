import type { PeerMessage, Transport } from '../../consensus/driver/index.js'
import type { MemberId } from '../../consensus/raft/index.js'

/** Reserved group ID for process heartbeats. */
export const heartbeatGroupId = 1n

const heartbeatTicks = 2
/** Ticks of silence before a process is considered down. */
const silentTicks = 10

interface PresenceOptions {
  readonly memberId: MemberId
  readonly transport: Transport
  /** A random number that identifies this process incarnation. */
  readonly run: number
  /** Called when a peer starts or restarts. */
  readonly onAppeared: (peer: MemberId) => void
  /** Called when a peer times out, refuses connections or restarts. */
  readonly onGone: (peer: MemberId) => void
}

interface Peer {
  readonly run: number
  silentTicks: number
}

/** Tracks peer liveness with one heartbeat per process, replacing per-group heartbeats. */
export class Presence {
  readonly #options: PresenceOptions
  /** Live peers. */
  readonly #peers = new Map<MemberId, Peer>()
  #ticks = 0

  constructor(options: PresenceOptions) {
    this.#options = options
    options.transport.start({
      receive: (message) => this.#receive(message),
      connected: (peer) => this.#send([peer]),
      refused: (peer) => this.#forget(peer),
      receiveSnapshot: () =>
        Promise.reject(new Error('the heartbeat group does not accept snapshots')),
      handleRequest: () =>
        Promise.reject(new Error('the heartbeat group does not accept requests')),
    })
  }

  has(peer: MemberId): boolean {
    return peer === this.#options.memberId || this.#peers.has(peer)
  }

  /** `peers` are the members that share a group with this one. */
  tick(peers: ReadonlySet<MemberId>): void {
    this.#ticks += 1
    if (this.#ticks % heartbeatTicks === 0) this.#send(peers)
    for (const [id, peer] of this.#peers) {
      peer.silentTicks += 1
      if (peer.silentTicks >= silentTicks) this.#forget(id)
    }
  }

  close(): Promise<void> {
    return this.#options.transport.close()
  }

  #forget(peer: MemberId): void {
    if (this.#peers.delete(peer)) this.#options.onGone(peer)
  }

  #send(peers: Iterable<MemberId>): void {
    const { memberId: from, run, transport } = this.#options
    const messages: PeerMessage[] = []
    for (const to of peers) messages.push({ type: 'process-heartbeat', from, to, run })
    transport.send(messages)
  }

  #receive(message: PeerMessage): void {
    if (message.type !== 'process-heartbeat') return
    const { from, run } = message
    const known = this.#peers.get(from)
    if (known?.run === run) {
      known.silentTicks = 0
      return
    }
    this.#forget(from)
    this.#peers.set(from, { run, silentTicks: 0 })
    this.#options.onAppeared(from)
  }
}
