import { type CancelSignal, readCanceledError } from '../../base/async/cancel-signal.js'
import { crc32c } from '../../base/encoding/crc32c.js'
import { MetastoreError } from '../../base/errors/errors.js'
import { type CallStatus, statusCodes } from '../../net/rpc/call-context.js'
import {
  type ClientCall,
  type ClientCallListener,
  ClientConnection,
} from '../../net/rpc/client-connection.js'
import { type PeerSnapshotHeader, PeerSnapshotPiece, PeerSnapshotStatus } from '../../wire/index.js'
import { PeerService } from './generated/services.js'
import { callMetadata } from './handshake.js'
import { dialing, timedOut } from './link.js'
import type { PeerAddress, PeerSettings } from './options.js'
import { errorOf } from './outgoing-request.js'
import type { Peer } from './peer.js'

const maxPieceBytes = 256 * 1024

/**
 * Sends one snapshot to a peer over a dedicated connection, so that neither the transfer nor a slow
 * receiver delays other messages. If none can be opened, it shares the link that works.
 */
export class OutgoingSnapshot implements ClientCallListener {
  readonly #settings: PeerSettings
  readonly #peer: Peer
  #connection: ClientConnection | undefined
  #call: ClientCall | undefined
  readonly #signal: CancelSignal
  readonly #onProgress: (() => void) | undefined
  #status: PeerSnapshotStatus | undefined
  #ended = false
  #failure: unknown
  #wakeUp: PromiseWithResolvers<void> | undefined
  #checksum = 0
  #totalBytes = 0

  /** `onProgress` is called every few seconds while the receiver processes the snapshot. */
  constructor(settings: PeerSettings, peer: Peer, signal: CancelSignal, onProgress?: () => void) {
    this.#settings = settings
    this.#peer = peer
    this.#signal = signal
    this.#onProgress = onProgress
    signal.addEventListener('abort', this)
    if (signal.aborted) this.handleEvent()
  }

  /**
   * Sends the pieces with backpressure and waits for the install. Stops early if the receiver
   * rejects the snapshot or does not need it.
   * @throws MetastoreError the receiver's error, or `no-leader` if the connection failed
   */
  async send(header: PeerSnapshotHeader, pieces: AsyncIterable<Buffer>): Promise<void> {
    try {
      await this.#open()
      await this.#send(PeerSnapshotPiece.create({ header }))
      for await (const piece of pieces) {
        if (this.#ended) break
        await this.#sendData(piece)
      }
      if (!this.#ended) {
        await this.#send(PeerSnapshotPiece.create({ end: { totalBytes: this.#totalBytes } }))
        this.#call?.halfClose()
      }
      while (!this.#ended) await this.#nextEvent()
      this.#throwUnlessInstalled()
    } finally {
      this.#ended = true
      this.#signal.removeEventListener('abort', this)
      if (this.#connection === undefined) this.#call?.cancel()
      else this.#connection.destroy()
    }
  }

  /** Handles the signal's abort event. */
  handleEvent(): void {
    this.#fail(readCanceledError(this.#signal.reason))
  }

  onMessage(bytes: Buffer): void {
    try {
      const status = PeerSnapshotStatus.decode(bytes)
      if (status.inProgress) this.#onProgress?.()
      else this.#status = status
    } catch (thrown) {
      this.#fail(thrown)
    }
  }

  onDrain(): void {
    this.#wakeUp?.resolve()
  }

  onEnd(status: CallStatus): void {
    if (status.code === statusCodes.ok) this.#end()
    else this.#lost(status.message)
  }

  async #open(): Promise<void> {
    const { address, id } = this.#peer
    if (address !== undefined && !this.#ended) await this.#dial(address)
    if (this.#ended) return
    const { path } = PeerService.sendSnapshot
    this.#call =
      this.#connection?.call(path, callMetadata(this.#settings, id), this) ??
      this.#peer.call(path, this)
    if (this.#call === undefined) this.#lost('connection closed before the transfer started')
  }

  /** Resolves when the connection is established, or has failed and is destroyed. */
  async #dial(address: PeerAddress): Promise<void> {
    const { clock, connectTimeoutMs } = this.#settings
    const onLost = (reason: string) => {
      if (this.#call !== undefined) this.#lost(reason)
      this.#connection?.destroy()
      this.#connection = undefined
      this.#wakeUp?.resolve()
    }
    this.#connection = new ClientConnection({
      ...dialing(this.#settings, address),
      onConnected: () => this.#wakeUp?.resolve(),
      onLost,
      onInternalError: (error) => this.#fail(error),
    })
    const timer = clock.schedule(connectTimeoutMs, () => onLost(timedOut))
    await this.#nextEvent()
    timer.cancel()
  }

  async #sendData(piece: Buffer): Promise<void> {
    for (let from = 0; from < piece.length && !this.#ended; from += maxPieceBytes) {
      const data = piece.subarray(from, from + maxPieceBytes)
      this.#checksum = crc32c(data, this.#checksum)
      this.#totalBytes += data.length
      await this.#send(PeerSnapshotPiece.create({ data: { data, checksum: this.#checksum } }))
    }
  }

  async #send(piece: PeerSnapshotPiece): Promise<void> {
    if (this.#ended || this.#call === undefined) return
    if (!this.#call.send(PeerSnapshotPiece.encode(piece))) await this.#nextEvent()
  }

  /** Resolves when the stream drains or the RPC finishes. */
  #nextEvent(): Promise<void> {
    this.#wakeUp = Promise.withResolvers()
    return this.#wakeUp.promise
  }

  #lost(reason: string): void {
    this.#fail(new MetastoreError('no-leader', undefined, { cause: new Error(reason) }))
  }

  #fail(failure: unknown): void {
    if (this.#ended) return
    this.#failure = failure
    this.#end()
  }

  #end(): void {
    this.#ended = true
    this.#wakeUp?.resolve()
  }

  #throwUnlessInstalled(): void {
    if (this.#failure !== undefined) throw this.#failure
    if (this.#status === undefined) throw new MetastoreError('no-leader')
    const { error } = this.#status
    if (error !== undefined) throw errorOf(error)
  }
}

/** @throws MetastoreError `malformed-message` when the first piece is not the header */
export async function readSnapshotHeader(
  pieces: AsyncIterator<PeerSnapshotPiece>,
): Promise<PeerSnapshotHeader> {
  const { done, value } = await pieces.next()
  if (done === true || value.header === undefined) throw malformed('missing snapshot header')
  return value.header
}

/**
 * Yields the data after the header. Normal completion guarantees that it is intact.
 * @throws MetastoreError `data-corrupt` if data is missing or corrupt
 */
export async function* readSnapshotData(
  pieces: AsyncIterator<PeerSnapshotPiece>,
): AsyncGenerator<Buffer> {
  let checksum = 0
  let totalBytes = 0
  for (;;) {
    const { done, value } = await pieces.next()
    if (done === true) throw damaged('unexpected end of stream')
    const { data: piece, end } = value
    if (end !== undefined) {
      if (end.totalBytes !== totalBytes) throw damaged('size mismatch')
      return
    }
    if (piece === undefined) throw malformed('empty snapshot piece')
    checksum = crc32c(piece.data, checksum)
    totalBytes += piece.data.length
    if (checksum !== piece.checksum) throw damaged('checksum mismatch')
    yield piece.data
  }
}

function malformed(what: string): MetastoreError {
  return new MetastoreError('malformed-message', `malformed message: ${what}`)
}

function damaged(how: string): MetastoreError {
  return new MetastoreError('data-corrupt', `snapshot corrupted in transit: ${how}`)
}
