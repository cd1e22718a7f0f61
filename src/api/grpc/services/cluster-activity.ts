import type { CancelSignal } from '../../../base/async/cancel-signal.js'
import { type Clock, withDeadline } from '../../../base/time/clock.js'
import type { Route } from '../../../net/rpc/method.js'
import type { Store } from '../../../store/store.js'
import { AdminService } from '../../../wire/generated/services.js'
import type {
  GetClientActivityRequest,
  GetClientActivityResponse,
  MissingMember,
} from '../../../wire/index.js'
import { type ActivityLog, mergeReports } from '../../activity/index.js'
import { storeRoute } from '../call-options.js'

/** Provides the client activity of each member. */
export interface MemberActivities {
  readonly activity: ActivityLog
  /** @throws MetastoreError if the member does not respond */
  askActivity(
    memberId: bigint,
    request: GetClientActivityRequest,
    signal: CancelSignal,
  ): Promise<GetClientActivityResponse>
}

/** Timeout for another member's report. */
const reportTimeoutMs = 1000

/** Admin.GetClientActivity. It needs no leader. */
export function activityRoute(store: Store, clock: Clock, members: MemberActivities): Route {
  return storeRoute(AdminService.getClientActivity, async (request, { signal, ...call }) => {
    const { nodeId } = store.getRaftStatus()
    const others = (await store.members(call)).filter(({ id }) => id !== nodeId)
    const own = members.activity.report(request)
    const missing: MissingMember[] = []
    const reports = await withDeadline({ clock, timeoutMs: reportTimeoutMs, signal }, (source) => {
      const asked = others.map(({ id: memberId, name }) =>
        members.askActivity(memberId, request, source).catch(() => {
          missing.push({ memberId, name, reason: 'unreachable' })
          return []
        }),
      )
      return Promise.all(asked)
    })
    return { ...mergeReports([own, ...reports.flat()], request), missing }
  })
}
