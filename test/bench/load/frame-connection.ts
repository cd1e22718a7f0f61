import { readFileSync } from 'node:fs'
import { connect, type Socket } from 'node:net'
import { connect as connectTls } from 'node:tls'
import type { CertificateFiles } from '../../support/member-process.js'

const preface = Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n')
const frameHeaderBytes = 9
const maxFrameBytes = 16_384
const endStream = 0x1
const endHeaders = 0x4
const frame = { data: 0, headers: 1, reset: 3, settings: 4, ping: 6, goAway: 7, windowUpdate: 8 }
const initialWindowBytes = 65_535
const largeWindowBytes = 0x7fff_0000
const windowStepBytes = 2 ** 28

export interface FrameListener {
  /** Called if the server closes the connection. */
  lost?(error: Error): void
  /**
   * Called when a stream closes. `answered` is true if a message preceded the trailers, which means
   * success.
   */
  ended(streamId: number, answered: boolean): void
  /** Receives a stream's raw data, including the 5-byte gRPC message prefixes. */
  data?(streamId: number, bytes: Buffer): void
}

/** Transport security and credentials for requests. */
export interface CallAccess {
  /** Whether to use TLS. The server certificate is not verified. */
  readonly tls?: boolean
  /** The client certificate. */
  readonly identity?: CertificateFiles
  /** An auth token. */
  readonly token?: string
}

/**
 * A minimal HTTP/2 client for load generation, which sends precomputed headers and counts incoming
 * frames. It respects the server's connection window and keeps its own receive window open. If the
 * server closes the connection, an uncaught exception terminates the worker process, unless the
 * listener has `lost`.
 */
export class FrameConnection {
  readonly #socket: Socket
  readonly #listener: FrameListener
  readonly #headers = new Map<string, Buffer>()
  readonly #answered = new Set<number>()
  readonly #authority: string
  readonly #token: string | undefined
  #rest: Buffer = Buffer.alloc(0)
  #outgoing: Buffer[] = []
  #flushScheduled = false
  #nextStream = 1
  #sendWindow = initialWindowBytes
  #takenBytes = 0
  #closed = false
  #waiting: (() => void)[] = []

  private constructor(
    socket: Socket,
    authority: string,
    token: string | undefined,
    listener: FrameListener,
  ) {
    this.#socket = socket
    this.#token = token
    this.#authority = authority
    this.#listener = listener
    socket.on('data', (bytes: Buffer) => this.#receive(bytes))
    socket.on('close', () => {
      if (this.#closed) return
      const error = new Error('the server closed a connection')
      if (listener.lost === undefined) throw error
      listener.lost(error)
    })
  }

  static async open(
    port: number,
    listener: FrameListener,
    { tls = false, identity, token }: CallAccess = {},
  ): Promise<FrameConnection> {
    const address = { host: '127.0.0.1', port, noDelay: true }
    const client = identity && {
      cert: readFileSync(identity.cert),
      key: readFileSync(identity.key),
    }
    const socket = tls
      ? connectTls({ ...address, ...client, ALPNProtocols: ['h2'], rejectUnauthorized: false })
      : connect(address)
    await new Promise<void>((resolve, reject) => {
      socket.once(tls ? 'secureConnect' : 'connect', resolve)
      socket.once('error', reject)
    })
    const connection = new FrameConnection(socket, `127.0.0.1:${port}`, token, listener)
    const settings = Buffer.alloc(6)
    settings.writeUInt16BE(4, 0)
    settings.writeUInt32BE(largeWindowBytes, 2)
    socket.write(Buffer.concat([preface, frameOf(frame.settings, 0, 0, settings)]))
    socket.write(windowUpdate(largeWindowBytes - initialWindowBytes))
    return connection
  }

  /** Starts a call with one message, half-closing it if `end` is set. Returns the stream ID. */
  call(path: string, message: Buffer, end: boolean): number {
    const streamId = this.#nextStream
    this.#nextStream += 2
    this.#write(frameOf(frame.headers, endHeaders, streamId, this.#headersOf(path)))
    this.send(streamId, message, end)
    return streamId
  }

  /** Sends another message on a stream. */
  send(streamId: number, message: Buffer, end: boolean): void {
    const body = Buffer.allocUnsafe(5 + message.length)
    body[0] = 0
    body.writeUInt32BE(message.length, 1)
    body.set(message, 5)
    const bytes = dataFrames(streamId, body, end)
    if (this.#sendWindow >= body.length && this.#waiting.length === 0) {
      this.#sendWindow -= body.length
      this.#write(bytes)
      return
    }
    this.#waiting.push(() => {
      this.#sendWindow -= body.length
      this.#write(bytes)
    })
  }

  close(): void {
    this.#closed = true
    this.#socket.destroy()
  }

  #headersOf(path: string): Buffer {
    let block = this.#headers.get(path)
    if (block === undefined) {
      block = headerBlock(path, this.#authority, this.#token)
      this.#headers.set(path, block)
    }
    return block
  }

  #write(bytes: Buffer): void {
    this.#outgoing.push(bytes)
    if (this.#flushScheduled) return
    this.#flushScheduled = true
    setImmediate(() => {
      this.#flushScheduled = false
      const outgoing = this.#outgoing
      this.#outgoing = []
      if (this.#closed) return
      this.#socket.write(Buffer.concat(outgoing))
    })
  }

  #receive(bytes: Buffer): void {
    const all = this.#rest.length === 0 ? bytes : Buffer.concat([this.#rest, bytes])
    let at = 0
    while (all.length - at >= frameHeaderBytes) {
      const length = all.readUIntBE(at, 3)
      const end = at + frameHeaderBytes + length
      if (end > all.length) break
      this.#frame(all, at, end)
      at = end
    }
    this.#rest = all.subarray(at)
  }

  #frame(all: Buffer, at: number, end: number): void {
    const flags = all[at + 4] as number
    const streamId = all.readUInt32BE(at + 5) & 0x7fff_ffff
    const payload = all.subarray(at + frameHeaderBytes, end)
    switch (all[at + 3]) {
      case frame.data:
        this.#answered.add(streamId)
        this.#take(payload.length)
        this.#listener.data?.(streamId, payload)
        break
      case frame.headers:
        if ((flags & endStream) !== 0)
          this.#listener.ended(streamId, this.#answered.delete(streamId))
        break
      case frame.reset:
        this.#listener.ended(streamId, false)
        break
      case frame.settings:
        if ((flags & 1) === 0) this.#write(frameOf(frame.settings, 1, 0, Buffer.alloc(0)))
        break
      case frame.ping:
        if ((flags & 1) === 0) this.#write(frameOf(frame.ping, 1, 0, Buffer.from(payload)))
        break
      case frame.windowUpdate:
        if (streamId === 0) this.#grow(payload.readUInt32BE(0))
        break
      case frame.goAway:
        throw new Error(`the server sent GOAWAY: ${payload.subarray(8).toString()}`)
    }
  }

  #take(bytes: number): void {
    this.#takenBytes += bytes
    if (this.#takenBytes < windowStepBytes) return
    this.#write(windowUpdate(this.#takenBytes))
    this.#takenBytes = 0
  }

  #grow(bytes: number): void {
    this.#sendWindow += bytes
    const waiting = this.#waiting
    this.#waiting = []
    // Messages are smaller than half a window, so the next one always fits.
    while (waiting.length > 0 && this.#sendWindow > initialWindowBytes / 2) waiting.shift()?.()
    this.#waiting = waiting
  }
}

function frameOf(type: number, flags: number, streamId: number, payload: Buffer): Buffer {
  const bytes = Buffer.allocUnsafe(frameHeaderBytes + payload.length)
  bytes.writeUIntBE(payload.length, 0, 3)
  bytes[3] = type
  bytes[4] = flags
  bytes.writeUInt32BE(streamId, 5)
  bytes.set(payload, frameHeaderBytes)
  return bytes
}

function dataFrames(streamId: number, body: Buffer, end: boolean): Buffer {
  if (body.length <= maxFrameBytes) return frameOf(frame.data, end ? endStream : 0, streamId, body)
  return Buffer.concat([
    frameOf(frame.data, 0, streamId, body.subarray(0, maxFrameBytes)),
    dataFrames(streamId, body.subarray(maxFrameBytes), end),
  ])
}

function windowUpdate(bytes: number): Buffer {
  const payload = Buffer.alloc(4)
  payload.writeUInt32BE(bytes)
  return frameOf(frame.windowUpdate, 0, 0, payload)
}

/** HPACK without dynamic table: indexed method and scheme, the rest as literals (RFC 7541, 6.2.2). */
function headerBlock(path: string, authority: string, token: string | undefined): Buffer {
  return Buffer.concat([
    Buffer.from([0x83, 0x86, 0x04]),
    literal(path),
    Buffer.from([0x01]),
    literal(authority),
    Buffer.from([0x0f, 0x10]),
    literal('application/grpc'),
    Buffer.from([0x00]),
    literal('te'),
    literal('trailers'),
    ...(token === undefined ? [] : [Buffer.from([0x00]), literal('token'), literal(token)]),
  ])
}

/** `text` must be shorter than 127 bytes. */
function literal(text: string): Buffer {
  return Buffer.concat([Buffer.from([text.length]), Buffer.from(text)])
}
