import { ExposedPeerError } from '../../domain/problems/exposed-peers.js'
import { exposedPeerUrl } from '../configuration/index.js'
import type { Startup } from '../startup.js'
import type { Inquiry } from './inquiry.js'
import type { StartPlan } from './start-plan.js'

/**
 * Keeps a member with an exposed peer address from creating or joining a cluster with authentication,
 * before it installs anything or replaces a member. One that has data is checked when its store is open.
 */
export function checkExposure(
  { configuration, environment }: Startup,
  { disk, peers }: Inquiry['facts'],
  plan: StartPlan,
): void {
  const enablesAuth = configuration.initialAuth || environment.enablesAuth
  const running = [...peers.values()].filter((peer) => peer.kind === 'data')
  let members: Parameters<typeof exposedPeerUrl>[1] | undefined
  if ('peers' in plan) {
    members = plan.peers.find(({ isAuthEnabled }) => isAuthEnabled)?.members
  } else if (plan.kind === 'join') {
    const { clusterId } = plan.identity
    members = running.find((peer) => peer.clusterId === clusterId && peer.isAuthEnabled)?.members
  }
  const mayCreate = plan.kind === 'wait' && disk.kind === 'empty' && running.length === 0
  if (enablesAuth && (plan.kind === 'create' || mayCreate)) members = configuration.initialCluster
  // The member that is replaced may be the only one.
  const url = members && exposedPeerUrl(configuration, members, 'peers' in plan)
  if (url) throw new ExposedPeerError(url)
}
