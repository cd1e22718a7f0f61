import type { CancelSignal } from '../../base/async/cancel-signal.js'
import type { ClientId } from '../../base/budgets/fair-queue.js'
import type {
  PeerMessage,
  PeerReceiver,
  SnapshotRequest,
  Transport,
} from '../../consensus/driver/index.js'

/** Decides which peers the Raft groups may talk to. */
export interface Gate {
  isOpenTo(peer: bigint): boolean
  mayCarry(message: PeerMessage): boolean
  /** @throws MetastoreError `no-leader` unless the gate is open once the peer has been asked */
  openTo(peer: bigint, signal: CancelSignal): Promise<void>
  /** Calls `listener` when the gate opens to a peer. Returns its removal. */
  onOpened(listener: (peer: bigint) => void): () => void
}

/** A group's transport, to which a peer is unreachable while the gate is closed. */
export class GatedTransport implements Transport {
  readonly #inner: Transport
  readonly #gate: Gate
  #unsubscribe: (() => void) | undefined

  constructor(inner: Transport, gate: Gate) {
    this.#inner = inner
    this.#gate = gate
  }

  start(receiver: PeerReceiver): void {
    const gate = this.#gate
    this.#unsubscribe = gate.onOpened((peer) => receiver.connected(peer))
    this.#inner.start({
      receive: (message) => receiver.receive(message),
      connected: (peer) => {
        if (gate.isOpenTo(peer)) receiver.connected(peer)
      },
      refused: (peer) => receiver.refused?.(peer),
      receiveSnapshot: (...given) => receiver.receiveSnapshot(...given),
      handleRequest: (...given) => receiver.handleRequest(...given),
    })
  }

  send(messages: readonly PeerMessage[]): void {
    const passes = this.#passes
    this.#inner.send(messages.every(passes) ? messages : messages.filter(passes))
  }

  async sendSnapshot(
    request: SnapshotRequest,
    chunks: AsyncIterable<Buffer>,
    signal: CancelSignal,
    onProgress?: () => void,
  ): Promise<void> {
    if (!this.#gate.isOpenTo(request.to)) await this.#gate.openTo(request.to, signal)
    return this.#inner.sendSnapshot(request, chunks, signal, onProgress)
  }

  sendRequest(
    to: bigint,
    request: Buffer,
    signal: CancelSignal,
    client?: ClientId,
  ): Promise<Buffer> {
    const send = (): Promise<Buffer> => this.#inner.sendRequest(to, request, signal, client)
    return this.#gate.isOpenTo(to) ? send() : this.#gate.openTo(to, signal).then(send)
  }

  close(): Promise<void> {
    this.#unsubscribe?.()
    return this.#inner.close()
  }

  readonly #passes = (message: PeerMessage): boolean => this.#gate.mayCarry(message)
}
