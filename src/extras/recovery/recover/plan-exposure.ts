import { ExposedPeerError } from '../../../domain/problems/exposed-peers.js'
import { exposedPeerUrl, type MemberConfiguration } from '../../../member/configuration/index.js'
import { type RecoveryFacts, runningPeers } from './facts.js'
import type { JoinPlan, SeedPlan } from './plan.js'

/**
 * Rejects a plan after which the member could not start, before anything moves. The access of a
 * backup is not always read by now, and is then checked only by the start.
 */
export function checkPlanExposure(
  configuration: MemberConfiguration,
  facts: RecoveryFacts,
  plan: SeedPlan | JoinPlan,
): void {
  const url = hasAuth(facts, plan) && exposedPeerUrl(configuration, configuration.initialCluster)
  if (url) throw new ExposedPeerError(url)
}

function hasAuth(facts: RecoveryFacts, plan: SeedPlan | JoinPlan): boolean {
  if (plan.action === 'join') {
    return runningPeers(facts).some(
      (peer) => peer.clusterId === plan.clusterId && peer.isAuthEnabled,
    )
  }
  const { local } = facts
  const own = plan.source === 'local' && local.kind === 'data' ? local.auth : undefined
  return (plan.keptAccess ?? own)?.isEnabled === true
}
