import { lazy } from '../../base/async/lazy.js'
import type { AuditLog } from '../grpc/index.js'
import type { SiteMember } from './site.js'
import type { StatusSources } from './status/status-endpoints.js'
import type { WorkCounts } from './status/work-counts.js'
import { type Fields, Responder } from './transport/exchange.js'

/** The endpoints are loaded by the first request for one. */
export function siteMember(sources: StatusSources, audit: AuditLog | undefined): SiteMember {
  const loadEndpoints = lazy(async () => {
    const { StatusEndpoints } = await import('./status/status-endpoints.js')
    return new StatusEndpoints(sources)
  })
  return {
    serveStatus: async (responder) => (await loadEndpoints()).serve(responder),
    onForbidden: forbiddenRecorder(audit),
  }
}

/** For a member that has no store yet. */
export function waitingSiteMember(work: WorkCounts, audit: AuditLog | undefined): SiteMember {
  const loadPages = lazy(async () =>
    (await import('./status/waiting-site.js')).waitingStatusPages(work),
  )
  return {
    serveStatus: async (responder) => (await loadPages())(responder),
    onForbidden: forbiddenRecorder(audit),
  }
}

function forbiddenRecorder(audit: AuditLog | undefined): SiteMember['onForbidden'] {
  return (address) =>
    audit?.record({ action: 'HTTP.Request', origin: { address }, error: 'permission-denied' })
}

type Response = Parameters<Responder['respond']>

/** A {@link SiteMember} for I/O threads, whose arguments and results must be plain data. */
export interface SiteServices extends Pick<SiteMember, 'onForbidden'> {
  /** Resolves to undefined if the path is unknown. */
  status(method: string, target: string): Promise<Response | undefined>
}

export function siteServices({ serveStatus, onForbidden }: SiteMember): SiteServices {
  return {
    onForbidden,
    async status(method, target) {
      const recorder = new ResponseRecorder(method, target)
      await serveStatus(recorder)
      return recorder.response
    },
  }
}

class ResponseRecorder extends Responder {
  response: Response | undefined

  constructor(
    readonly method: string,
    readonly target: string,
  ) {
    super()
  }

  respond(status: number, fields: Fields, text: string): number {
    this.response = [status, fields, text]
    return Buffer.byteLength(text)
  }
}
