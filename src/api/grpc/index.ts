import type { HostOptions } from '../../net/rpc/host.js'
import type { Route } from '../../net/rpc/method.js'
import type { Topics } from '../../topics/controller/index.js'
import { clientAccounting } from './activity.js'
import { adminRoutes, type MemberStatuses } from './admin.js'
import { authRoutes } from './auth.js'
import { clusterRoutes } from './cluster.js'
import { activityRoute, type MemberActivities } from './cluster-activity.js'
import { healthRoutes } from './health.js'
import { historyRoutes } from './history.js'
import { type MemberInterceptorsOptions, memberInterceptors } from './interceptors.js'
import { keysRoutes } from './keys.js'
import { kvRoutes } from './kv.js'
import { leaseRoutes } from './lease.js'
import { lockRoutes } from './lock.js'
import { maintenanceRoutes, type Versions } from './maintenance.js'
import { reflectionRoutes } from './reflection.js'
import { type RequestLimitOptions, withRequestLimits } from './request-limits.js'
import { topicsRoutes } from './topics.js'
import { watchRoutes } from './watch.js'

export { ActivityLog } from '../activity/index.js'
export { clusterStatus, type MemberStatuses } from './admin.js'
export { withAudit } from './audit-calls.js'
export { AuditLog } from './audit-log.js'
export { auditedStore } from './audit-store.js'
export { callCosts } from './call-costs.js'
export type { MemberActivities } from './cluster-activity.js'
export { errorMapping, statusNumbers } from './error-mapping.js'
export { TopicsService } from './generated/services.js'
export { lacksLeader } from './interceptors.js'
export { alarmNames, alarmText, reportedSizes, statusOf, type Versions } from './maintenance.js'
export { loadTracing } from './tracing.js'

export interface MemberServicesOptions extends MemberInterceptorsOptions, RequestLimitOptions {
  readonly versions: Versions
  /** Required for Admin.GetClusterStatus and GetClientActivity. */
  readonly statuses?: (MemberStatuses & MemberActivities) | undefined
  /** If undefined, the Topics service is not served. */
  readonly topics?: Topics | undefined
}

/** Returns the routes and interceptors of all client-facing services. */
export function memberServices(
  options: MemberServicesOptions,
): Pick<HostOptions, 'routes' | 'interceptors'> {
  const routes = withRequestLimits(memberRoutes(options), options)
  const { statuses, clock } = options
  const accounting = statuses === undefined ? [] : [clientAccounting(statuses.activity, clock)]
  return { routes, interceptors: [...memberInterceptors(options), ...accounting] }
}

function memberRoutes(options: MemberServicesOptions): Route[] {
  const { store, versions, clock, topics, statuses } = options
  const routes = [
    ...kvRoutes(store),
    ...keysRoutes(store),
    ...historyRoutes(store),
    ...watchRoutes(store),
    ...leaseRoutes(store),
    ...maintenanceRoutes(store, versions),
    ...clusterRoutes(store),
    ...lockRoutes(store),
    ...authRoutes(store),
    ...healthRoutes(store, clock),
    ...adminRoutes(options),
    ...(statuses === undefined ? [] : [activityRoute(store, clock, statuses)]),
    ...(topics === undefined ? [] : topicsRoutes(topics)),
  ]
  return [...routes, ...reflectionRoutes(serviceNames(routes))]
}

function serviceNames(routes: readonly Route[]): string[] {
  const names = routes.map(({ method }) => method.path.slice(1, method.path.lastIndexOf('/')))
  return [...new Set(names)]
}
