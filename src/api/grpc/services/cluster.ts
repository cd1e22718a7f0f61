import type { Route } from '../../../net/rpc/method.js'
import { ClusterService } from '../../../wire/generated/services.js'
import { storeRoute } from '../call-options.js'
import { type MemberListOptions, memberListRoute } from './member-list.js'

/** etcdserverpb.Cluster */
export function clusterRoutes(options: MemberListOptions): Route[] {
  const { memberAdd, memberRemove, memberUpdate, memberPromote } = ClusterService
  const { cluster } = options.store
  return [
    memberListRoute(options),
    storeRoute(memberAdd, (request, call) => cluster.addMember(request, call)),
    storeRoute(memberRemove, (request, call) => cluster.removeMember(request, call)),
    storeRoute(memberUpdate, (request, call) => cluster.updateMember(request, call)),
    storeRoute(memberPromote, (request, call) => cluster.promoteMember(request, call)),
  ]
}
