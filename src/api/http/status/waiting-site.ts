import type { SiteMember } from '../site.js'
import { HealthEndpoints, type HealthSource } from './health.js'
import type { WorkCounts } from './work-counts.js'

const noStore: HealthSource = {
  gate: { isOpen: false },
  storageStatus: () => ({ alarms: [] }),
  getRaftStatus: () => ({ leaderId: 0n, state: 'unknown' }),
  range: async () => {},
  health: { read: async () => {}, write: async () => {}, isJoining: () => false },
}

/** The status pages of a member that is still deciding how to start: it is live, but not ready. */
export function waitingStatusPages(work: WorkCounts): SiteMember['serveStatus'] {
  const health = new HealthEndpoints(noStore, work)
  return async (responder) => {
    if (responder.target.split('?', 1)[0] !== '/metrics') return health.serve(responder)
    // A scrape must fail, or the alert for a cluster that is down would stop firing.
    responder.respondText(503, "waiting for the cluster's data\n")
    return true
  }
}
