import type { Socket } from 'node:net'
import { lazy } from '../../base/async/lazy.js'
import type { Http2Stream, RequestHeaders } from '../../net/http2/index.js'
import type { SocketPeer } from '../../net/rpc/call-context.js'
import type { CallSink } from '../../net/rpc/call-transport.js'
import type { WebHandler } from '../../net/rpc/connections.js'
import type { Site, SiteOptions } from './site.js'
import { Http2Exchange } from './transport/exchange.js'
import type { Http1Server } from './transport/http1.js'

interface Loaded {
  readonly site: Site
  readonly http1: Http1Server
}

/** Serves a host's non-gRPC requests. The implementation is loaded on the first request. */
export class WebServer implements WebHandler {
  readonly #options: SiteOptions
  readonly #calls: CallSink
  readonly #loaded = lazy(() => this.#load())
  #isUsed = false
  #isDraining = false

  constructor(options: SiteOptions, calls: CallSink) {
    this.#options = options
    this.#calls = calls
  }

  accept(socket: Socket): void {
    this.#use(
      ({ http1 }) => http1.accept(socket),
      () => socket.destroy(),
    )
  }

  serve(stream: Http2Stream, headers: RequestHeaders, peer: SocketPeer): void {
    const exchange = new Http2Exchange(stream, headers, peer)
    exchange.onInternalError = this.#onInternalError
    this.#use(
      ({ site }) => site.serve(exchange),
      () => exchange.abort(),
    )
  }

  drain(): void {
    this.#isDraining = true
    if (this.#isUsed) this.#use(({ http1 }) => http1.drain())
  }

  /** `abort` frees the connection or stream if it cannot be served. */
  #use(answer: (loaded: Loaded) => unknown, abort?: () => void): void {
    this.#isUsed = true
    this.#loaded()
      .then(answer)
      .catch((error: unknown) => {
        this.#onInternalError(error)
        abort?.()
      })
      .catch(this.#onInternalError)
  }

  readonly #onInternalError = (error: unknown): void => {
    this.#options.logger.error('failed to serve HTTP', { error })
  }

  async #load(): Promise<Loaded> {
    const [{ Site }, { Http1Server }] = await Promise.all([
      import('./site.js'),
      import('./transport/http1.js'),
    ])
    const site = new Site(this.#options, this.#calls)
    const http1 = new Http1Server((exchange) => site.serve(exchange), this.#onInternalError)
    if (this.#isDraining) http1.drain()
    return { site, http1 }
  }
}
