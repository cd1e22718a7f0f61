// A tunnel is an RPC that carries a whole HTTP/2 connection in the opposite direction. Through it, a
// member that cannot connect to a peer makes its usual RPCs, which pass the usual checks.
import type { Socket } from 'node:net'
import { Duplex } from 'node:stream'
import { messageOf } from '../../base/errors/errors.js'
import { statusCodes } from '../../net/rpc/call-context.js'
import type { ClientCall, ClientCallListener } from '../../net/rpc/client-connection.js'
import { Http2Host } from '../../net/rpc/http2-host.js'
import type { ResponseSink, Route } from '../../net/rpc/method.js'
import { PeerTunnelData } from '../../wire/index.js'
import type { PeerSettings } from './options.js'

/** A peer connection carries a few long-lived streams plus its requests. */
export const maxPeerStreams = 10_000

const maxPieceBytes = 64 * 1024
/** Well above the inner client's window, so that the two ends never both wait for the other to read. */
const maxUnreadBytes = 1024 * 1024

/** One end of a tunnel, with as much of a socket's interface as HTTP/2 needs. */
class TunnelSocket extends Duplex {
  readonly remoteAddress = 'tunnel'
  /** Called when the reader wants more, after `push` returned false. */
  onRead: () => void = () => {}
  readonly #send: (piece: PeerTunnelData) => boolean
  readonly #pieceBytes: number
  #written: (() => void) | undefined

  /** After `send` returns false, writing waits for {@link drained}. */
  constructor(settings: PeerSettings, send: (piece: PeerTunnelData) => boolean) {
    super({ readableHighWaterMark: maxUnreadBytes, allowHalfOpen: false })
    this.#send = send
    this.#pieceBytes = Math.min(maxPieceBytes, settings.maxMessageBytes >> 1)
  }

  asSocket(): Socket {
    return this as unknown as Socket
  }

  unref(): void {}

  drained(): void {
    const written = this.#written
    this.#written = undefined
    written?.()
  }

  override _read(): void {
    this.onRead()
  }

  override _write(bytes: Buffer, _encoding: string, written: () => void): void {
    let hasRoom = true
    for (let at = 0; at < bytes.length; at += this.#pieceBytes) {
      hasRoom = this.#send({ data: bytes.subarray(at, at + this.#pieceBytes) })
    }
    if (hasRoom) written()
    else this.#written = written
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    // An HTTP/2 session does not close until its last write has completed.
    this.drained()
    this.onRead()
    done(error)
  }
}

/** Hands a peer's tunnel to `use` as a socket. Returns when either end closes it. */
export async function acceptTunnel(
  settings: PeerSettings,
  pieces: AsyncIterable<PeerTunnelData>,
  sink: ResponseSink<PeerTunnelData>,
  use: (socket: Socket) => void,
): Promise<void> {
  const socket = new TunnelSocket(settings, (piece) => sink.send(piece))
  sink.onDrain(() => socket.drained())
  try {
    use(socket.asSocket())
    for await (const { data } of pieces) {
      if (socket.push(data) || socket.destroyed) continue
      await new Promise<void>((resolve) => {
        socket.onRead = resolve
      })
    }
  } finally {
    socket.destroy()
  }
}

export interface OfferedTunnelOptions {
  readonly settings: PeerSettings
  /** Starts the Tunnel RPC. */
  readonly open: (listener: ClientCallListener) => ClientCall | undefined
  /** The handlers for the peer's RPCs. */
  readonly routes: () => readonly Route[]
  /** Called once when the tunnel ends, unless by {@link OfferedTunnel.close}. */
  readonly onEnd: () => void
  readonly onInternalError: (error: unknown) => void
}

/** The end of a tunnel at the member that connected. It is idle until the peer sends something. */
export class OfferedTunnel implements ClientCallListener {
  readonly #options: OfferedTunnelOptions
  readonly #call: ClientCall | undefined
  #socket: TunnelSocket | undefined
  #host: Http2Host | undefined
  #closed = false

  constructor(options: OfferedTunnelOptions) {
    this.#options = options
    this.#call = options.open(this)
  }

  onMessage(bytes: Buffer): void {
    this.#socket ??= this.#serve()
    if (!this.#socket.push(PeerTunnelData.decode(bytes).data)) this.#call?.pause()
  }

  onDrain(): void {
    this.#socket?.drained()
  }

  onEnd(): void {
    if (this.#closed) return
    this.close()
    this.#options.onEnd()
  }

  /** Idempotent. */
  close(): void {
    this.#closed = true
    this.#call?.cancel()
    void this.#host?.destroy()
  }

  #serve(): TunnelSocket {
    const { settings, routes, onInternalError } = this.#options
    const send = (piece: PeerTunnelData) => this.#call?.send(PeerTunnelData.encode(piece)) ?? true
    const socket = new TunnelSocket(settings, send)
    socket.onRead = () => this.#call?.resume()
    socket.once('close', () => this.onEnd())
    this.#host = new Http2Host({
      routes: routes(),
      // Peers recognize a rejection by its message.
      errorToStatus: (thrown) => ({ code: statusCodes.unavailable, message: messageOf(thrown) }),
      maxReceiveBytes: settings.maxMessageBytes,
      maxConcurrentStreams: maxPeerStreams,
      clock: settings.clock,
      onInternalError,
    })
    this.#host.accept(socket.asSocket())
    return socket
  }
}
