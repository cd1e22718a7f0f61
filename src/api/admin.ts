import { type CancelSignal, withLinkedSource } from '../base/cancel-signal.js'
import type { Clock } from '../base/clock.js'
import { MetastoreError } from '../base/errors.js'
import { type Route, unary } from '../rpc/method.js'
import type { CallOptions, Store } from '../store/store.js'
import { GetClusterStatusResponse, MemberStatus } from '../wire/index.js'
import { storeRoute } from './call-options.js'
import { AdminService } from './generated/services.js'

/** How the members are. Each speaks for itself. */
export interface MemberStatuses {
  own(): MemberStatus
  /** Asks another member. @throws MetastoreError when it does not answer */
  ask(memberId: bigint, signal: CancelSignal): Promise<MemberStatus>
}

export interface AdminOptions {
  readonly store: Store
  readonly clock: Clock
  /** Undefined: no member says how it is. */
  readonly statuses?: MemberStatuses | undefined
}

/** So long may another member take to say how it is. */
const answerTimeoutMs = 1000

/** metastore.v1.Admin. */
export function adminRoutes(options: AdminOptions): Route[] {
  return [
    unary(AdminService.getRaftStatus, () => options.store.getRaftStatus()),
    storeRoute(AdminService.getClusterStatus, (_request, call) => clusterStatus(options, call)),
  ]
}

/** Asks all members how they are. One that does not answer in time has no `status`. */
export async function clusterStatus(
  { store, clock, statuses }: AdminOptions,
  { signal, ...call }: CallOptions,
): Promise<GetClusterStatusResponse> {
  if (statuses === undefined) throw new MetastoreError('unimplemented')
  const own = statuses.own()
  const all = await store.members(call)
  const members = await withLinkedSource(signal, async (source) => {
    const timer = clock.schedule(answerTimeoutMs, () => source.abort(undefined))
    const asked = all.map(({ id: memberId }) =>
      memberId === own.memberId
        ? own
        : statuses.ask(memberId, source).catch(() => MemberStatus.create({ memberId })),
    )
    const answers = await Promise.all(asked)
    timer.cancel()
    return answers
  })
  return GetClusterStatusResponse.create({ members })
}
