import { MemoryBudget } from '../../base/budgets/memory-budget.js'
import type { HostOptions } from '../../net/rpc/host.js'
import type { Route } from '../../net/rpc/method.js'
import type { Topics } from '../../topics/controller/index.js'
import { clientAccounting } from './activity.js'
import { type MemberInterceptorsOptions, memberInterceptors } from './interceptors.js'
import { type RequestLimitOptions, withRequestLimits } from './request-limits.js'
import { adminRoutes, type MemberStatuses } from './services/admin.js'
import { authRoutes } from './services/auth.js'
import { clusterRoutes } from './services/cluster.js'
import { activityRoute, type MemberActivities } from './services/cluster-activity.js'
import { healthRoutes, isServing } from './services/health.js'
import { historyRoutes } from './services/history.js'
import { keysRoutes } from './services/keys.js'
import { kvRoutes } from './services/kv.js'
import { leaseRoutes } from './services/lease.js'
import { lockRoutes } from './services/lock.js'
import { maintenanceRoutes, type Versions } from './services/maintenance.js'
import type { MemberListOptions } from './services/member-list.js'
import { reflectionRoutes } from './services/reflection.js'
import { rulesRoutes } from './services/rules.js'
import { topicsRoutes } from './services/topics.js'
import { usersRoutes } from './services/users.js'
import { watchRoutes } from './services/watch.js'

export { ActivityLog } from '../activity/index.js'
export { withAudit } from './audit/audit-calls.js'
export { AuditLog } from './audit/audit-log.js'
export { auditedSetup, auditStep } from './audit/audit-store.js'
export { callCosts } from './call-costs.js'
export { errorMapping, statusNumbers } from './error-mapping.js'
export { lacksLeader } from './interceptors.js'
export { clusterStatus, type MemberStatuses, statusTimeoutMs } from './services/admin.js'
export type { MemberActivities } from './services/cluster-activity.js'
export {
  alarmNames,
  alarmText,
  reportedSizes,
  statusOf,
  type Versions,
} from './services/maintenance.js'
export { loadTracing } from './tracing.js'
export { type WaitingState, waitingRoutes } from './waiting-services.js'

export interface MemberServicesOptions
  extends MemberInterceptorsOptions,
    MemberListOptions,
    Omit<RequestLimitOptions, 'store'> {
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
  const { statuses, clock, budget = new MemoryBudget(clock) } = options
  const routes = withRequestLimits(memberRoutes(options), { ...options, budget })
  const accounting = statuses === undefined ? [] : [clientAccounting(statuses.activity, clock)]
  return { routes, interceptors: [...memberInterceptors(options, budget), ...accounting] }
}

function memberRoutes(options: MemberServicesOptions): Route[] {
  const { store, versions, clock, topics, statuses } = options
  const routes = [
    ...kvRoutes(store),
    ...keysRoutes(store),
    ...historyRoutes(store),
    ...rulesRoutes(store),
    ...watchRoutes(store),
    ...leaseRoutes(store),
    ...maintenanceRoutes(store, versions),
    ...clusterRoutes(options),
    ...lockRoutes(store),
    ...authRoutes(store),
    ...usersRoutes(store),
    ...healthRoutes(() => isServing(store), clock),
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
