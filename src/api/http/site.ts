import type { Logger } from '../../base/logging/logger.js'
import type { CallStarter } from '../../net/rpc/host.js'
import type { ReplicatedStore } from '../../store/index.js'
import { type AuditLog, statusNumbers } from '../grpc/index.js'
import { type AccessRules, rejectIfForbidden } from './access.js'
import { debugVariables } from './debug-variables.js'
import type { Exchange } from './exchange.js'
import type { Gateway } from './gateway.js'
import { HealthEndpoints } from './health.js'
import type { MetricsEndpoint } from './metrics.js'
import type { WebUiFiles } from './web-ui-files.js'
import type { WorkCounts } from './work-counts.js'

export interface SiteOptions {
  readonly store: ReplicatedStore
  readonly work: WorkCounts
  /** Reported by `/version`. */
  readonly versions: { readonly api: string; readonly storage: string }
  readonly access: AccessRules
  /** Which endpoints to serve. `monitoring` serves only metrics and health. */
  readonly pages: 'all' | 'monitoring'
  /** Whether to serve the JSON gateway. */
  readonly hasGateway: boolean
  /** Whether to serve the web UI, which requires the gateway. */
  readonly hasWebUi: boolean
  readonly maxReceiveBytes: number
  readonly logger: Logger
  readonly audit?: AuditLog | undefined
}

/** Routes a member's HTTP requests, independent of the HTTP version. */
export class Site {
  readonly #options: SiteOptions
  readonly #calls: CallStarter
  readonly #health: HealthEndpoints
  #gateway: Promise<Gateway> | undefined
  #metrics: Promise<MetricsEndpoint> | undefined
  #webUi: Promise<WebUiFiles> | undefined

  constructor(options: SiteOptions, calls: CallStarter) {
    this.#options = options
    this.#calls = calls
    this.#health = new HealthEndpoints(options.store, options.work)
  }

  /** Never rejects. An error affects only this exchange. */
  async serve(exchange: Exchange): Promise<void> {
    try {
      await this.#serve(exchange)
    } catch (error) {
      this.#options.logger.error('failed to handle HTTP request', { error })
      try {
        exchange.respondJson(500, {
          code: statusNumbers.Internal,
          message: 'internal error; see the server log for details',
        })
      } catch {
        // The response has already started.
        exchange.abort()
      }
    }
  }

  async #serve(exchange: Exchange): Promise<void> {
    if (rejectIfForbidden(exchange, this.#options.access)) {
      const origin = { address: exchange.peer.address }
      this.#options.audit?.record({ action: 'HTTP.Request', origin, error: 'permission-denied' })
      return
    }
    if (exchange.method === 'OPTIONS') {
      exchange.respond(200, {}, '')
      return
    }
    const [path = '', search] = exchange.target.split('?', 2)
    const query = new URLSearchParams(search)
    if (this.#options.pages === 'all' && (await this.#serveClients(exchange, path, query))) return
    if (await this.#serveMonitoring(exchange, path, query)) return
    exchange.respondText(404, '404 page not found\n')
  }

  /** Returns false if the path is unknown. */
  async #serveClients(exchange: Exchange, path: string, query: URLSearchParams): Promise<boolean> {
    if (path === '/version') {
      if (isGet(exchange)) this.#respondVersion(exchange)
      return true
    }
    if (path === '/debug/vars') {
      if (isGet(exchange))
        exchange.respondJson(200, debugVariables(this.#options.store.getRaftStatus()))
      return true
    }
    if (!this.#options.hasGateway) return false
    if (path === '/' || path.startsWith('/ui/')) return this.#serveWebUi(exchange, path)
    if (path === '/v3') {
      const type = { 'content-type': 'text/html; charset=utf-8', location: '/v3/' }
      exchange.respond(307, type, '<a href="/v3/">Temporary Redirect</a>.\n\n')
      return true
    }
    const call = /^\/v3(?:beta)?\/(.*)$/.exec(path)?.[1]
    if (call === undefined) return false
    const gateway = await this.#loadGateway()
    await gateway.serve(exchange, call, query)
    return true
  }

  async #serveWebUi(exchange: Exchange, path: string): Promise<boolean> {
    if (!this.#options.hasWebUi) return false
    if (exchange.method !== 'HEAD' && !isGet(exchange)) return true
    const files = await this.#loadWebUi()
    const isServed = await files.serve(exchange, path)
    // Preload the gateway, which the script calls as soon as it runs.
    if (path.endsWith('.js')) this.#loadGateway().catch(() => {})
    return isServed
  }

  async #serveMonitoring(
    exchange: Exchange,
    path: string,
    query: URLSearchParams,
  ): Promise<boolean> {
    if (path === '/health') {
      if (isGet(exchange)) await this.#health.health(exchange, query)
      return true
    }
    if (path === '/metrics') {
      const metrics = await this.#loadMetrics()
      await metrics.serve(exchange)
      return true
    }
    const [, page, check] = /^\/(livez|readyz)(?:\/(\w+))?$/.exec(path) ?? []
    if (page !== 'livez' && page !== 'readyz') return false
    return !isGet(exchange) || this.#health.checks(exchange, page, check, query)
  }

  #respondVersion(exchange: Exchange): void {
    const { store, versions } = this.#options
    exchange.respondJson(200, {
      etcdserver: versions.api,
      etcdcluster: store.clusterVersion() ?? 'not_decided',
      storage: versions.storage,
    })
  }

  #loadMetrics(): Promise<MetricsEndpoint> {
    const { store, versions, work } = this.#options
    this.#metrics ??= import('./metrics.js')
      .then(
        ({ MetricsEndpoint }) => new MetricsEndpoint({ store, versions, work, calls: this.#calls }),
      )
      .catch((error: unknown) => {
        // Retry on the next scrape. The cause may be temporary, such as running out of file
        // descriptors.
        this.#metrics = undefined
        throw error
      })
    return this.#metrics
  }

  #loadWebUi(): Promise<WebUiFiles> {
    this.#webUi ??= import('./web-ui-files.js')
      .then(({ WebUiFiles }) => WebUiFiles.read())
      .catch((error: unknown) => {
        this.#webUi = undefined
        throw error
      })
    return this.#webUi
  }

  /** Loads the protobuf JSON library on first use, to keep startup fast. */
  #loadGateway(): Promise<Gateway> {
    const { maxReceiveBytes } = this.#options
    this.#gateway ??= import('./gateway.js')
      .then(({ Gateway }) => new Gateway({ calls: this.#calls, maxReceiveBytes }))
      .catch((error: unknown) => {
        this.#gateway = undefined
        throw error
      })
    return this.#gateway
  }
}

/** Responds with 405 and returns false unless the method is GET. */
function isGet(exchange: Exchange): boolean {
  if (exchange.method === 'GET') return true
  exchange.respondText(405, 'Method Not Allowed\n', { allow: 'GET' })
  return false
}
