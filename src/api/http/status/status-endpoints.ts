import { lazy } from '../../../base/async/lazy.js'
import type { CallStarter } from '../../../net/rpc/host.js'
import type { ReplicatedStore } from '../../../store/index.js'
import type { MemberStatuses } from '../../grpc/index.js'
import type { MemberBackups } from '../member-backups.js'
import type { Responder } from '../transport/exchange.js'
import { debugVariables } from './debug-variables.js'
import { HealthEndpoints } from './health.js'
import type { WorkCounts } from './work-counts.js'

export interface StatusSources {
  readonly store: ReplicatedStore
  readonly work: WorkCounts
  readonly statuses: MemberStatuses & MemberBackups
  readonly calls: CallStarter
  /** Reported by `/version`. */
  readonly versions: { readonly api: string; readonly storage: string }
  /** Which endpoints to serve. `monitoring` serves only metrics and health. */
  readonly pages: 'all' | 'monitoring'
}

/** Routes the HTTP requests that report a member's state. */
export class StatusEndpoints {
  readonly #sources: StatusSources
  readonly #health: HealthEndpoints
  readonly #loadMetrics = lazy(async () => {
    const { MetricsEndpoint } = await import('./metrics.js')
    return new MetricsEndpoint(this.#sources)
  })

  constructor(sources: StatusSources) {
    this.#sources = sources
    this.#health = new HealthEndpoints(sources.store, sources.work)
  }

  /** Returns false if the path is unknown. */
  async serve(responder: Responder): Promise<boolean> {
    const [path = ''] = responder.target.split('?', 1)
    const json = this.#sources.pages === 'all' ? this.#jsonAt(path) : undefined
    if (json !== undefined) {
      if (responder.requireGet()) responder.respondJson(200, json)
      return true
    }
    if (path === '/metrics') {
      const metrics = await this.#loadMetrics()
      await metrics.serve(responder)
      return true
    }
    return this.#health.serve(responder)
  }

  #jsonAt(path: string): unknown {
    const { store, versions } = this.#sources
    if (path === '/debug/vars') return debugVariables(store.getRaftStatus())
    if (path !== '/version') return undefined
    return {
      etcdserver: versions.api,
      etcdcluster: store.clusterVersion() ?? 'not_decided',
      storage: versions.storage,
    }
  }
}
