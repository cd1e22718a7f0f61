import type { Route } from '../../net/rpc/method.js'
import { type CallOptions, type Store, wireMember } from '../../store/index.js'
import { type MemberListRequest, MemberListResponse, ResponseHeader } from '../../wire/index.js'
import { storeRoute } from './call-options.js'
import { ClusterService } from './generated/services.js'

/** etcdserverpb.Cluster */
export function clusterRoutes(store: Store): Route[] {
  const { memberAdd, memberRemove, memberUpdate, memberPromote } = ClusterService
  const { cluster } = store
  return [
    storeRoute(ClusterService.memberList, (request, options) =>
      memberList(store, request, options),
    ),
    storeRoute(memberAdd, (request, options) => cluster.addMember(request, options)),
    storeRoute(memberRemove, (request, options) => cluster.removeMember(request, options)),
    storeRoute(memberUpdate, (request, options) => cluster.updateMember(request, options)),
    storeRoute(memberPromote, (request, options) => cluster.promoteMember(request, options)),
  ]
}

async function memberList(
  store: Store,
  { linearizable }: MemberListRequest,
  options: CallOptions,
): Promise<MemberListResponse> {
  const members = await store.members({ ...options, linearizable })
  return MemberListResponse.create({
    // As in etcd, membership responses carry no revision.
    header: ResponseHeader.create({ ...store.header(), revision: 0 }),
    members: members.map(wireMember),
  })
}
