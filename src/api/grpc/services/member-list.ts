import { type Logger, RateLimitedLogger, silentLogger } from '../../../base/logging/logger.js'
import type { Clock } from '../../../base/time/clock.js'
import { advise } from '../../../domain/remedies/advise.js'
import type { CallContext } from '../../../net/rpc/call-context.js'
import { type Route, unary } from '../../../net/rpc/method.js'
import { type Store, wireMember } from '../../../store/index.js'
import { ClusterService } from '../../../wire/generated/services.js'
import { Member, MemberListResponse, ResponseHeader } from '../../../wire/index.js'
import { callOptions } from '../call-options.js'
import { awaitData } from '../interceptors.js'
import { identify } from '../permissions.js'

export interface MemberListOptions {
  readonly store: Store
  readonly clock: Clock
  readonly logger?: Logger
  /** Whether a caller who has not logged in gets the client URLs. Default: false. */
  readonly anonymousClientUrls?: boolean
}

/** etcdserverpb.Cluster/MemberList */
export function memberListRoute(options: MemberListOptions): Route {
  const { store, clock, logger = silentLogger, anonymousClientUrls = false } = options
  const { memberList } = ClusterService
  const warnings = new RateLimitedLogger(logger, clock)

  function authorize(context: CallContext): 'everything' | 'client-urls' {
    try {
      store.auth.require('user', { caller: context.caller })
      return 'everything'
    } catch (error) {
      if (needsWholeList(context)) throw error
      if (anonymousClientUrls) return 'client-urls'
      warnings.warn(
        `denied the member list to a client that is not logged in; ${advise('open-member-list')}`,
        { client: context.peer.address },
      )
      throw error
    }
  }

  return unary(memberList, async ({ linearizable }, context) => {
    if (linearizable && !store.gate.isOpen) {
      await awaitData(store, memberList.path, context)
      // The caller was identified before this member knew any users.
      identify(store.auth, memberList, context)
    }
    const access = authorize(context)
    if (!awaitsFirstLeader(store)) store.gate.requireOpen()
    const members = await store.members({ ...callOptions(context), linearizable })
    if (access === 'client-urls') {
      return MemberListResponse.create({
        // Clients take the presence of a header for granted.
        header: ResponseHeader.create({}),
        members: members.map(({ clientUrls }) => Member.create({ clientUrls: [...clientUrls] })),
      })
    }
    // As in etcd, membership responses carry no revision.
    const header = ResponseHeader.create({ ...store.header(), revision: 0 })
    return MemberListResponse.create({ header, members: members.map(wireMember) })
  })
}

/**
 * Whether the client would misread a list without names and IDs, and is better off with the error.
 * gRPC clients replace a rejected `token`, and metastore's own always sends `hasleader`. Patroni
 * sends its outdated token as `authorization`, and cannot log in again until it has the URLs.
 */
function needsWholeList(context: CallContext): boolean {
  return (context.metadata('token') ?? context.metadata('hasleader')) !== undefined
}

/** Such a member lists its own `--initial-cluster`, from which `status` tells who is missing. */
function awaitsFirstLeader(store: Store): boolean {
  const { applied, leaderId } = store.getRaftStatus()
  return applied === 0 && leaderId === 0n && !store.health.isJoining()
}
