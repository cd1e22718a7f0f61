import type { CancelSignal } from '../../../base/async/cancel-signal.js'
import { FairBudget } from '../../../base/budgets/fair-budget.js'
import { prefixEnd, toByteString } from '../../../base/encoding/bytes.js'
import { MetastoreError } from '../../../base/errors/errors.js'
import { type Clock, withDeadline } from '../../../base/time/clock.js'
import { topicsFolder } from '../../../domain/keys/topic-names.js'
import { type Reader, withoutHiddenNames } from '../../../domain/problems/hidden-names.js'
import { type Route, unary } from '../../../net/rpc/method.js'
import type { CallerOptions, Store } from '../../../store/store.js'
import { AdminService } from '../../../wire/generated/services.js'
import {
  Finding,
  GetClusterStatusResponse,
  MemberStatus,
  type Problems,
} from '../../../wire/index.js'
import { callOptions, storeRoute } from '../call-options.js'
import { credentialsOf } from '../permissions.js'

/** Provides member statuses. Each member reports its own. */
export interface MemberStatuses {
  own(): MemberStatus
  /**
   * Queries another member.
   * @throws MetastoreError if it does not respond
   */
  ask(memberId: bigint, signal: CancelSignal): Promise<MemberStatus>
  /** The statuses of all members, and the cluster's problems. */
  survey(signal?: CancelSignal): Promise<GetClusterStatusResponse>
}

export interface AdminOptions {
  readonly store: Store
  readonly clock: Clock
  /** If undefined, GetClusterStatus is unimplemented. */
  readonly statuses?: MemberStatuses | undefined
}

/** Timeout for another member's status. */
export const statusTimeoutMs = 1000

/** A survey sends requests to every member, which must leave room for forwarded renewals. */
const maxSurveys = 64

/** metastore.v1.Admin. */
export function adminRoutes(options: AdminOptions): Route[] {
  const surveys = new FairBudget(maxSurveys)
  return [
    unary(AdminService.getRaftStatus, () => options.store.getRaftStatus()),
    storeRoute(AdminService.getClusterStatus, async (_request, call) => {
      const { statuses } = options
      if (statuses === undefined) throw new MetastoreError('unimplemented')
      const reader = readerOf(options.store, call)
      if (options.store.gate.isOpen)
        return shownTo(reader, await surveys.run(1, call, () => statuses.survey(call.signal)))
      const own = statuses.own()
      return shownTo(reader, { members: [own], problems: own.problems })
    }),
    storeRoute(AdminService.getPrefixSizes, (request, call) => {
      options.store.auth.require({ ownerOf: toByteString(request.prefix), strictly: false }, call)
      return options.store.prefixSizes(request, call)
    }),
    storeRoute(AdminService.getLeaseUsage, (request, call) =>
      options.store.auth.leases.usage(request, call),
    ),
    storeRoute(AdminService.revokeUserLeases, (request, call) =>
      options.store.auth.leases.revoke(request, call),
    ),
    storeRoute(AdminService.whoAmI, (_request, call) => options.store.auth.whoAmI(call)),
    unary(AdminService.logOut, (_request, context) =>
      options.store.auth.logOut(credentialsOf(context).token, callOptions(context)),
    ),
    storeRoute(AdminService.checkUserName, ({ name }, call) => {
      options.store.auth.require({ ownerOf: toByteString(Buffer.from(name)), strictly: true }, call)
      return options.store.auth.checkUserName(name)
    }),
  ]
}

/** The local users decide, because the status must work without a quorum. */
function readerOf({ auth, gate }: Store, call: CallerOptions): Reader {
  const has = (permission: Parameters<typeof auth.require>[0]): boolean => {
    // A member without its data takes authentication for disabled.
    if (!gate.isOpen) return false
    try {
      auth.require(permission, call)
      return true
    } catch {
      return false
    }
  }
  const keys = { start: topicsFolder, end: prefixEnd(topicsFolder) }
  return {
    user: call.caller.user,
    mayListTopics: has({ access: 'read', keys }),
    mayListUsers: has('root'),
    mayReadPrefix: (start) => has({ access: 'read', keys: { start, end: prefixEnd(start) } }),
  }
}

function shownTo(reader: Reader, status: GetClusterStatusResponse): GetClusterStatusResponse {
  const shown = (problems: Problems | undefined): Problems | undefined =>
    problems && {
      ...problems,
      findings: withoutHiddenNames(problems.findings, reader).map(Finding.create),
    }
  return GetClusterStatusResponse.create({
    members: status.members.map((each) => ({ ...each, problems: shown(each.problems) })),
    problems: shown(status.problems),
  })
}

/** Queries all members. A member that does not respond in time has no `status`. */
export async function clusterStatus(
  { store, clock, statuses }: AdminOptions & { readonly statuses: MemberStatuses },
  { signal, ...call }: CallerOptions,
): Promise<GetClusterStatusResponse> {
  const own = statuses.own()
  const all = await store.members(call)
  const members = await withDeadline({ clock, timeoutMs: statusTimeoutMs, signal }, (source) => {
    const requests = all.map(({ id: memberId }) =>
      memberId === own.memberId
        ? own
        : statuses.ask(memberId, source).catch(() => MemberStatus.create({ memberId })),
    )
    return Promise.all(requests)
  })
  return GetClusterStatusResponse.create({ members })
}
