import type { Socket } from 'node:net'
import { Duplex } from 'node:stream'
import { nextTick } from '../../../base/time/timers.js'

type Callback = (error?: Error | null) => void

/**
 * The socket that the WebSocket library sees. The library can only send a frame that is in memory as
 * a whole, so this class sends text frames in pieces. Meanwhile it holds back what the library
 * writes, such as a pong, which would otherwise land inside the text.
 */
export class FrameSocket extends Duplex {
  readonly #socket: Socket
  #missingBytes = 0
  #heldWrite: (() => void) | undefined

  constructor(socket: Socket) {
    super()
    this.#socket = socket.setNoDelay().setTimeout(0).pause()
    socket.on('data', (chunk: Buffer) => this.push(chunk))
    socket.on('end', () => this.push(null))
    socket.on('error', () => this.destroy())
    socket.on('close', () => this.destroy())
    // Pausing both at once keeps input that no budget counts out of this stream's buffer.
    const follow = () => (this.isPaused() ? socket.pause() : socket.resume())
    this.on('pause', follow).on('resume', follow)
    if (!socket.readable || !socket.writable) this.destroy()
  }

  get isInFrame(): boolean {
    return this.#missingBytes > 0
  }

  /** Sends the next piece of a text frame of `frameBytes`. Calls `onSent` even if it fails. */
  writeText(piece: Buffer, frameBytes: number, onSent: () => void): void {
    const pieces = this.isInFrame ? [piece] : [textHeader(frameBytes), piece]
    this.#missingBytes = (this.#missingBytes || frameBytes) - piece.length
    this.#send(pieces, onSent)
    this.#releaseWrite()
  }

  override _read(): void {}

  override _writev(writes: { chunk: Buffer }[], callback: Callback): void {
    const pieces = writes.map(({ chunk }) => chunk)
    this.#heldWrite = () => this.#send(pieces, callback)
    this.#releaseWrite()
  }

  override _final(callback: Callback): void {
    this.#socket.end(() => callback())
  }

  override _destroy(_error: Error | null, callback: Callback): void {
    this.#socket.destroy()
    callback()
  }

  #releaseWrite(): void {
    if (this.isInFrame) return
    const write = this.#heldWrite
    this.#heldWrite = undefined
    write?.()
  }

  #send(pieces: readonly Buffer[], callback: Callback): void {
    const socket = this.#socket
    if (!socket.writable) {
      nextTick(() => callback())
      return
    }
    socket.cork()
    for (const [at, piece] of pieces.entries()) {
      socket.write(piece, at === pieces.length - 1 ? callback : undefined)
    }
    socket.uncork()
  }
}

/** From RFC 6455, section 5.2. */
function textHeader(payloadBytes: number): Buffer {
  const finalText = 0x81
  if (payloadBytes < 126) return Buffer.of(finalText, payloadBytes)
  if (payloadBytes < 65_536)
    return Buffer.of(finalText, 126, payloadBytes >> 8, payloadBytes & 0xff)
  const header = Buffer.alloc(10)
  header.set([finalText, 127])
  header.writeBigUInt64BE(BigInt(payloadBytes), 2)
  return header
}
