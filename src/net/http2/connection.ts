import type { Socket } from 'node:net'
import { TransferProgress } from '../../base/budgets/progress.js'
import { FrameHandler } from './frame-handler.js'
import { FrameDecoder, FrameParser } from './frame-parser.js'
import { type FlushScheduler, FrameWriter, WriteBuffer } from './frame-writer.js'
import type { RequestHeaders } from './headers.js'
import { Keepalive, type KeepaliveTicks, PingPolicy } from './keepalive.js'
import {
  ConnectionError,
  defaultWindowBytes,
  encodeSettings,
  errorCodes,
  type OwnSettings,
  PeerSettings,
} from './protocol.js'
import { narrowWindowBytes, ReceiveWindow, WindowGrants } from './receive-windows.js'
import type { Http2Stream } from './stream.js'
import { Streams } from './streams.js'

export interface ConnectionOptions {
  readonly settings: OwnSettings
  /** See {@link StreamsOptions.hasMemoryBudget}. */
  readonly hasMemoryBudget?: boolean | undefined
  /** These two are shared by all connections of a server. */
  readonly grants?: WindowGrants
  readonly flushScheduler: FlushScheduler
  /** Clients that keep pinging at shorter intervals are disconnected. Default: 0, for no limit. */
  readonly minPingIntervalMs?: number | undefined
  /** Monotonic time in milliseconds. */
  readonly nowMs: () => number
  /**
   * Called for each new request. Set the stream's listener to receive its body. Identical requests
   * usually share a headers object, so values derived from it can be cached.
   */
  readonly onStream: (stream: Http2Stream, headers: RequestHeaders) => void
  /** Called once, when the connection has closed. */
  readonly onClose: (connection: Http2Connection) => void
  /** Called before the connection is closed because the client is not using HTTP/2. */
  readonly onWrongProtocol?: ((reason: string) => void) | undefined
  /** Called when a listener throws, which indicates a bug. The connection is closed. */
  readonly onInternalError: (error: unknown) => void
}

/** The largest connection window, unless a stream's is larger. */
const connectionWindowBytes = 4 * 1024 * 1024

/** Narrows a connection well before its limit on unconsumed requests would reset a stream. */
const maxExcessBytes = 16 * 1024 * 1024

const pingPayload = Buffer.alloc(8)

/** The server side of an HTTP/2 connection (RFC 9113). Owns the socket. */
export class Http2Connection {
  readonly #socket: Socket
  readonly #options: ConnectionOptions
  readonly #writeBuffer: WriteBuffer
  readonly #writer: FrameWriter
  readonly #streams: Streams
  readonly #grants: WindowGrants
  readonly #window: ReceiveWindow
  readonly #decoder: FrameDecoder
  readonly #parser: FrameParser
  readonly #keepalive = new Keepalive()
  readonly #pingPolicy: PingPolicy
  /** Set while the server waits for the client. */
  #progress: TransferProgress | undefined
  #checkedBytes = 0
  #goAwayReceived = false
  /** In `closing`, we have finished sending and are waiting for the client to close. */
  #state: 'open' | 'draining' | 'closing' | 'closed' = 'open'

  constructor(socket: Socket, options: ConnectionOptions) {
    const { settings, grants = new WindowGrants() } = options
    const peerSettings = new PeerSettings()
    this.#socket = socket
    this.#options = options
    this.#pingPolicy = new PingPolicy(options.minPingIntervalMs ?? 0)
    const writeBuffer = new WriteBuffer(socket, options.flushScheduler, () => this.#onDrain())
    const writer = new FrameWriter(writeBuffer)
    const streams = new Streams({
      hasMemoryBudget: options.hasMemoryBudget,
      writeBuffer,
      writer,
      peerSettings,
      settings,
      onExcess: (bytes) => {
        grants.excessBytes += bytes
      },
      onIdle: () => this.#closeIfDone(),
      onInternalError: options.onInternalError,
    })
    this.#writeBuffer = writeBuffer
    this.#writer = writer
    this.#streams = streams
    this.#grants = grants
    this.#window = new ReceiveWindow(grants, {
      maxBytes: Math.max(connectionWindowBytes, settings.initialWindowBytes),
      nowMs: options.nowMs,
      hasWaitingStreams: () =>
        streams.table.all().some((each) => each.unconsumedBytes >= narrowWindowBytes),
      setWide: (isWide) => this.#sendSettings(isWide),
      credit: (bytes) => writer.windowUpdate(0, bytes),
    })
    this.#sendSettings(this.#window.isWide)
    writer.windowUpdate(0, this.#window.sizeBytes - defaultWindowBytes)
    const handler = new FrameHandler({
      streams,
      writer,
      peerSettings,
      maxHeaderListBytes: settings.maxHeaderListBytes,
      window: this.#window,
      onStream: options.onStream,
      onPing: () => this.#onPing(),
      onGoAway: () => this.#onGoAway(),
      isDraining: () => this.#state !== 'open',
    })
    this.#decoder = new FrameDecoder(handler, options.nowMs, settings.maxHeaderListBytes)
    this.#parser = new FrameParser(this.#decoder)
    this.#listen()
  }

  /** Stops accepting requests and closes the connection once those in flight have finished. */
  drain(): void {
    if (this.#state !== 'open') return
    this.#state = 'draining'
    this.#writer.goAway(this.#streams.table.lastId, errorCodes.noError, '')
    this.#streams.resetHalfClosed()
    this.#closeIfDone()
  }

  /**
   * Call periodically. Disconnects a client that stalls on its preface, on closing or on reading,
   * whatever it sends.
   */
  checkProgress(): void {
    if (!this.#isWaitingForClient) {
      this.#progress = undefined
      return
    }
    const { unsentBytes, sentBytes } = this.#writeBuffer
    this.#progress?.advance(sentBytes - this.#checkedBytes)
    this.#progress ??= new TransferProgress(this.#options)
    this.#checkedBytes = sentBytes
    const hasOutput = this.#isBehind || unsentBytes > 0
    if (hasOutput ? this.#progress.isGone : this.#progress.isStalled) this.#socket.destroy()
  }

  #sendSettings(isWide: boolean): void {
    const { settings } = this.#options
    const initialWindowBytes = isWide ? settings.initialWindowBytes : narrowWindowBytes
    this.#writer.settings(encodeSettings({ ...settings, initialWindowBytes }))
    this.#streams.setReceiveWindow(initialWindowBytes)
  }

  /** Call periodically. Pings an idle client, and disconnects it if it does not respond. */
  checkKeepalive(ticks: KeepaliveTicks): void {
    if (this.#isWaitingForClient) return
    const action = this.#keepalive.tick(ticks)
    if (action === 'close') this.#socket.destroy()
    if (action === 'ping') this.#writer.ping(pingPayload, false)
  }

  get #isBehind(): boolean {
    return this.#writeBuffer.isCongested || this.#streams.hasBacklog
  }

  /** Whether a ping could not be exchanged now. */
  get #isWaitingForClient(): boolean {
    return this.#state === 'closing' || !this.#decoder.prefaceReceived || this.#isBehind
  }

  #onPing(): void {
    const hasStreams = this.#streams.table.size > 0
    if (this.#pingPolicy.allows(this.#options.nowMs(), hasStreams, this.#writer.takeHasResponded()))
      return
    // gRPC clients recognize this text and ping less often afterwards.
    throw new ConnectionError(errorCodes.enhanceYourCalm, 'too_many_pings')
  }

  #listen(): void {
    this.#socket.on('data', (chunk: Buffer) => this.#onData(chunk))
    this.#socket.on('end', () => this.#onEnd())
    this.#socket.on('error', () => {})
    this.#socket.once('close', () => this.#onClose())
  }

  #onData(chunk: Buffer): void {
    this.#keepalive.onReceived()
    if (this.#state === 'closing' || this.#state === 'closed') return
    try {
      this.#parser.push(chunk)
    } catch (thrown) {
      this.#fail(thrown)
      return
    }
    if (this.#streams.excessBytes > (this.#grants.isShort ? 0 : maxExcessBytes))
      this.#window.narrow()
    // Stop reading from a client that is not reading responses, or they would pile up.
    if (this.#writeBuffer.isCongested) this.#socket.pause()
  }

  #fail(thrown: unknown): void {
    const isOfClient = thrown instanceof ConnectionError
    if (!isOfClient) this.#options.onInternalError(thrown)
    const code = isOfClient ? thrown.code : errorCodes.internalError
    const reason = isOfClient ? thrown.message : 'internal error'
    if (isOfClient && !this.#parser.isHttp2) this.#options.onWrongProtocol?.(reason)
    this.#writer.goAway(this.#streams.table.lastId, code, reason)
    this.#close()
    this.#streams.closeAll()
  }

  #onGoAway(): void {
    this.#goAwayReceived = true
    this.#closeIfDone()
  }

  /** Closes the connection if either side has sent GOAWAY and no stream is open. */
  #closeIfDone(): void {
    const isGoing = this.#state === 'draining' || (this.#goAwayReceived && this.#state === 'open')
    if (isGoing && this.#streams.table.size === 0) this.#close()
  }

  #close(): void {
    this.#state = 'closing'
    this.#writeBuffer.flush()
    this.#socket.end()
    // The client's FIN is only detected while the socket is being read.
    this.#socket.resume()
  }

  /**
   * The client has half-closed the socket. Responses cannot finish without its WINDOW_UPDATE
   * frames.
   */
  #onEnd(): void {
    this.#close()
    this.#streams.closeAll()
  }

  #onClose(): void {
    if (this.#state === 'closed') return
    this.#state = 'closed'
    this.#streams.closeAll()
    this.#grants.release(this.#window)
    this.#options.onClose(this)
  }

  /** Called after a flush and when the socket drains. */
  #onDrain(): void {
    if (this.#writeBuffer.isOverLimit) this.#socket.destroy()
    if (this.#writeBuffer.isCongested) return
    this.#socket.resume()
    if (this.#state === 'closing' || this.#state === 'closed') return
    try {
      this.#streams.sendPending()
    } catch (thrown) {
      this.#fail(thrown)
    }
  }
}
