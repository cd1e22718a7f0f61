import { CancelSource } from '../../base/async/cancel-signal.js'
import { clusterIdOf } from '../../base/ids.js'
import { RateLimitedLogger } from '../../base/logging/logger.js'
import { pause } from '../../base/time/clock.js'
import type { MemberIdentity } from '../data-directory/member-identity.js'
import { OutdatedStart } from '../errors.js'
import type { PeerHost } from '../peers/peer-host.js'
import { logWait, quietMs } from '../start-waits.js'
import { createsCluster, type IdentifiedStartup } from '../startup.js'
import { pollIntervalMs } from './decide.js'
import { peersWithData, selfAt } from './find-members.js'
import { Inquiry, type InquiryExtras } from './inquiry.js'
import { planStart } from './plan-start.js'
import { readDisk, readDiskState } from './read-disk.js'
import { awaitResponses } from './start-plan.js'

/**
 * A directory holds nothing until the identity gate admits it, and the peers may have been unreachable
 * when it was created. Until then, the planner therefore keeps deciding as for an empty member.
 */
export function reviewWhileEmpty(
  startup: IdentifiedStartup,
  peers: PeerHost,
  extras: InquiryExtras,
): void {
  const closing = new CancelSource()
  const done = review(startup, peers, extras, closing).catch(startup.fatalErrors.report)
  startup.cleanup.defer(() => {
    closing.abort(undefined)
    return done
  })
}

async function review(
  startup: IdentifiedStartup,
  peers: PeerHost,
  extras: InquiryExtras,
  closing: CancelSource,
): Promise<void> {
  const { configuration, environment, markers, identity, start } = startup
  const isHeld = start.heldBy !== undefined
  const intervalMs = isHeld ? pollIntervalMs : configuration.electionTimeoutMs
  const warnings = new RateLimitedLogger(environment.logger, environment.clock)
  const isOpen = () => peers.directory.isEmpty && !closing.aborted
  if (isOpen() && start.kind !== 'restart') await pause(environment.clock, intervalMs, closing)
  if (isOpen()) {
    const state = await readDiskState(startup)
    const kind = state.kind === 'data' && state.isFromEtcd ? 'imported-data-lost' : 'empty'
    const { disk } = await readDisk(startup, { kind }, undefined)
    // These two were checked when the directory was created.
    const flags = {
      ...configuration,
      initialClusterProblem: undefined,
      initialClusterState: 'new' as const,
    }
    const inquiry = new Inquiry({ ...startup, configuration: flags }, extras, disk, [], intervalMs)
    closing.addEventListener('abort', inquiry.close)
    let hasMetCluster = start.kind === 'join' || start.kind === 'replace'
    for (; isOpen(); await inquiry.next()) {
      const { facts } = inquiry
      const plan = planStart(facts)
      const found = peersWithData(facts).filter((peer) => selfAt(facts, peer) !== undefined)
      hasMetCluster ||= found.length > 0
      const creation = plan.kind === 'create' && !hasMetCluster ? plan : undefined
      if (plan !== awaitResponses)
        peers.setMayCreate(creation !== undefined && createsCluster(creation))
      if (creation?.heldBy && facts.waitedMs >= quietMs) {
        const { reason, missing, hint } = creation.heldBy
        logWait(warnings, reason, { missing, hint })
      }
      if (plan.kind === 'restore') throw new OutdatedStart(configuration, 'the backup')
      if (hasMetCluster) await markers.write('joining', identity.memberId)
      // Within one cluster, the identity gate decides.
      if (isOpen() && found[0] && !found.some((peer) => isSameCluster(peer, identity))) {
        throw new OutdatedStart(configuration, `the member at ${found[0].url}`)
      }
    }
    inquiry.close()
  }
  if (peers.directory.isEmpty) return
  await markers.clear('joining', 'added-later')
}

type Cluster = Pick<MemberIdentity, 'clusterId' | 'initialMembers'>

/** A restore keeps the cluster ID, but its initial members are the latest voters. */
function isSameCluster(one: Cluster, other: Cluster): boolean {
  const membersOf = ({ initialMembers }: Cluster) => clusterIdOf(initialMembers.map(({ id }) => id))
  return one.clusterId === other.clusterId && membersOf(one) === membersOf(other)
}
