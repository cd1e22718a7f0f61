import { type Route, unary } from '../../../net/rpc/method.js'
import { type Store, wireMember } from '../../../store/index.js'
import { ClusterService } from '../../../wire/generated/services.js'
import { MemberListResponse, ResponseHeader } from '../../../wire/index.js'
import { callOptions, storeRoute } from '../call-options.js'
import { awaitData } from '../interceptors.js'
import { identify } from '../permissions.js'

/** Such a member lists its own `--initial-cluster`, from which `status` tells who is missing. */
function awaitsFirstLeader(store: Store): boolean {
  const { applied, leaderId } = store.getRaftStatus()
  return applied === 0 && leaderId === 0n && !store.health.isJoining()
}

/** etcdserverpb.Cluster */
export function clusterRoutes(store: Store): Route[] {
  const { memberList, memberAdd, memberRemove, memberUpdate, memberPromote } = ClusterService
  const { cluster } = store
  return [
    unary(memberList, async ({ linearizable }, context) => {
      if (linearizable && !store.gate.isOpen) {
        await awaitData(store, memberList.path, context)
        // The interceptors admitted the caller before this member knew any users.
        identify(store.auth, memberList, context)
        store.auth.require('user', { caller: context.caller })
      }
      if (!awaitsFirstLeader(store)) store.gate.requireOpen()
      const members = await store.members({ ...callOptions(context), linearizable })
      // As in etcd, membership responses carry no revision.
      const header = ResponseHeader.create({ ...store.header(), revision: 0 })
      return MemberListResponse.create({ header, members: members.map(wireMember) })
    }),
    storeRoute(memberAdd, (request, options) => cluster.addMember(request, options)),
    storeRoute(memberRemove, (request, options) => cluster.removeMember(request, options)),
    storeRoute(memberUpdate, (request, options) => cluster.updateMember(request, options)),
    storeRoute(memberPromote, (request, options) => cluster.promoteMember(request, options)),
  ]
}
