import { lazy } from '../../base/async/lazy.js'
import type { Logger } from '../../base/logging/logger.js'
import type { CallSink } from '../../net/rpc/call-transport.js'
import { statusNumbers } from '../grpc/error-mapping.js'
import { type AccessRules, rejectIfForbidden } from './access.js'
import { errorBody } from './json-errors.js'
import type { Exchange, Responder } from './transport/exchange.js'

export interface SiteSettings {
  readonly access: AccessRules
  /** Whether to serve the JSON gateway. */
  readonly hasGateway: boolean
  /** Whether to serve the web UI, which requires the gateway. */
  readonly hasWebUi: boolean
  readonly maxReceiveBytes: number
}

/** The parts of a site that need the member's state, and so run on the main thread. */
export interface SiteMember {
  /** Serves health, metrics and versions. Resolves to false if the path is unknown. */
  serveStatus(responder: Responder): Promise<boolean>
  /** Records a request that the access rules have rejected. */
  onForbidden(address: string): void
}

export interface SiteOptions extends SiteSettings {
  readonly member: SiteMember
  readonly logger: Pick<Logger, 'error'>
}

const gatewayPath = /^\/v3(?:beta)?\/(.*)$/

/** Routes a member's HTTP requests, independent of the HTTP version. */
export class Site {
  readonly #options: SiteOptions
  readonly #calls: CallSink
  readonly #loadWebUi = lazy(async () => (await import('./web-ui-files.js')).WebUiFiles.read())
  /** Loads the protobuf JSON library on first use, to keep startup fast. */
  readonly #loadGateway = lazy(async () => {
    const { Gateway } = await import('./gateway/gateway.js')
    return new Gateway({ calls: this.#calls, maxReceiveBytes: this.#options.maxReceiveBytes })
  })

  constructor(options: SiteOptions, calls: CallSink) {
    this.#options = options
    this.#calls = calls
  }

  /** Never rejects. An error affects only this exchange. */
  async serve(exchange: Exchange): Promise<void> {
    try {
      await this.#serve(exchange)
    } catch (error) {
      this.#options.logger.error('failed to handle HTTP request', { error })
      try {
        const message = 'internal error; see the server log for details'
        exchange.respondJson(500, errorBody({ code: statusNumbers.Internal, message }))
      } catch {
        // The response has already started.
        exchange.abort()
      }
    }
  }

  async #serve(exchange: Exchange): Promise<void> {
    const [path = '', search] = exchange.target.split('?', 2)
    if (rejectIfForbidden(exchange, path, this.#options.access)) {
      this.#options.member.onForbidden(exchange.peer.address)
      return
    }
    // Only the gateway's requests pass the interceptors, which demand a login.
    if (exchange.peer.lacksCertificate && !(this.#options.hasGateway && gatewayPath.test(path))) {
      exchange.respondText(403, 'this path requires a client certificate\n')
      return
    }
    if (exchange.method === 'OPTIONS') {
      exchange.respond(200, {}, '')
      return
    }
    const query = new URLSearchParams(search)
    if (this.#options.hasGateway && (await this.#serveClients(exchange, path, query))) return
    if (await this.#options.member.serveStatus(exchange)) return
    exchange.respondText(404, '404 page not found\n')
  }

  /** Returns false if the path is unknown. */
  async #serveClients(exchange: Exchange, path: string, query: URLSearchParams): Promise<boolean> {
    if (path === '/' || path.startsWith('/ui/')) return this.#serveWebUi(exchange, path)
    if (path === '/v3') {
      const type = { 'content-type': 'text/html; charset=utf-8', location: '/v3/' }
      exchange.respond(307, type, '<a href="/v3/">Temporary Redirect</a>.\n\n')
      return true
    }
    const call = gatewayPath.exec(path)?.[1]
    if (call === undefined) return false
    const gateway = await this.#loadGateway()
    await gateway.serve(exchange, call, query)
    return true
  }

  async #serveWebUi(exchange: Exchange, path: string): Promise<boolean> {
    if (!this.#options.hasWebUi) return false
    if (exchange.method !== 'HEAD' && !exchange.requireGet()) return true
    const files = await this.#loadWebUi()
    const isServed = await files.serve(exchange, path)
    // Preload the gateway, which the script calls as soon as it runs.
    if (path.endsWith('.js')) this.#loadGateway().catch(() => {})
    return isServed
  }
}
