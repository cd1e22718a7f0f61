import { EventEmitter, once } from 'node:events'
import { WatchCreateRequest, WatchRequest } from '../../../src/wire/index.js'
import { durationMs } from '../measurement.js'
import { FrameConnection } from './frame-connection.js'
import { MessageReader } from './message-reader.js'
import { distinctKey, putMessage, rangeMessage } from './messages.js'
import { scanWatchResponse } from './watch-messages.js'

const timeoutMs = 60_000
const messages = { put: putMessage(0), watchedPut: putMessage(1), get: rangeMessage(false) }

/**
 * A client for one request at a time. Each request resolves to its latency in ms. A gRPC library
 * would add its own overhead to every server's result, and so bring their ratios closer to 1.
 */
export class SingleRequests implements Disposable {
  readonly #connection: FrameConnection
  readonly #events: EventEmitter

  private constructor(connection: FrameConnection, events: EventEmitter) {
    this.#connection = connection
    // If the connection is lost between requests, the next one times out.
    this.#events = events.on('error', () => {})
  }

  static async open(port: number): Promise<SingleRequests> {
    const events = new EventEmitter()
    const connection = await FrameConnection.open(port, {
      lost: (error) => void events.emit('error', error),
      ended: (streamId, succeeded) => void events.emit(`end ${streamId}`, succeeded),
      data: (streamId, bytes) => void events.emit(`data ${streamId}`, bytes),
    })
    return new SingleRequests(connection, events)
  }

  put(): Promise<number> {
    return this.#call('Put', messages.put)
  }

  /** Sends a linearizable range. */
  get(): Promise<number> {
    return this.#call('Range', messages.get)
  }

  /** Creates the watch that {@link watchDelay} needs. It does not cover the key of {@link put}. */
  async watch(): Promise<void> {
    const watcher = {
      created: () => void this.#events.emit('watch creation'),
      event: () => void this.#events.emit('watch event'),
    }
    const responses = new MessageReader((bytes) => scanWatchResponse(bytes, watcher))
    const createRequest = WatchCreateRequest.create({ key: distinctKey(1) })
    const message = WatchRequest.encode(WatchRequest.create({ createRequest }))
    const streamId = this.#connection.call('/etcdserverpb.Watch/Watch', message, false)
    this.#events.on(`data ${streamId}`, (bytes: Buffer) => responses.take(bytes))
    await this.#next('watch creation')
  }

  /** Measures the time from sending a put through `writer` until its event arrives here. */
  async watchDelay(writer: SingleRequests): Promise<number> {
    const [delayMs] = await Promise.all([
      durationMs(() => this.#next('watch event')),
      writer.#call('Put', messages.watchedPut),
    ])
    return delayMs
  }

  [Symbol.dispose](): void {
    this.#connection.close()
  }

  #call(method: string, message: Buffer): Promise<number> {
    return durationMs(async () => {
      const streamId = this.#connection.call(`/etcdserverpb.KV/${method}`, message, true)
      const [succeeded] = await this.#next(`end ${streamId}`)
      if (!succeeded) throw new Error(`a ${method} request failed`)
    })
  }

  async #next(event: string): Promise<unknown[]> {
    const expire = () => this.#events.emit('error', new Error(`no response in ${timeoutMs} ms`))
    const timer = setTimeout(expire, timeoutMs).unref()
    try {
      return await once(this.#events, event)
    } finally {
      clearTimeout(timer)
    }
  }
}
