// Members that `cert member` has listed before the cluster's first start.

import type { PeerWithData, StartFacts } from './facts.js'
import type { StartPlan } from './start-plan.js'

/** A script may start the member just before its `member add`, which must still succeed. */
const memberAddGraceMs = 5000

function isAddedLater({ disk }: StartFacts, name: string): boolean {
  return disk.kind === 'empty' && disk.addedLater?.includes(name) === true
}

/** The initial members bootstrap without the later ones. */
export function bootstrapFlags(facts: StartFacts): StartFacts['flags'] {
  const { flags } = facts
  const initialCluster = flags.initialCluster.filter(({ name }) => !isAddedLater(facts, name))
  return { ...flags, initialCluster }
}

/** A later member never creates a cluster. With the state `existing`, it exits unless one is forming. */
export function awaitBootstrap(facts: StartFacts): StartPlan | undefined {
  const { flags, peers } = facts
  if (!isAddedLater(facts, flags.name)) return undefined
  const isForming = [...peers.values()].some(({ kind }) => kind === 'empty')
  if (flags.initialClusterState === 'existing' && !isForming) return undefined
  const missing = bootstrapFlags(facts).initialCluster.map(({ name }) => name)
  return { kind: 'wait', reason: 'waiting for the initial members to create the cluster', missing }
}

/** A later member that nobody has added asks for that itself. It never takes another member's place. */
export function planLaterJoin(
  facts: StartFacts,
  peers: readonly PeerWithData[],
): StartPlan | undefined {
  const { name, initialAdvertisePeerUrls: peerUrls } = facts.flags
  const isTaken = peers.some(({ members }) => members.some((each) => each.name === name))
  if (isTaken || !isAddedLater(facts, name)) return undefined
  if (facts.waitedMs < memberAddGraceMs)
    return { kind: 'wait', reason: 'waiting to be added', missing: [] }
  const reason = 'the cluster has started without this member'
  return {
    kind: 'replace',
    reason,
    peers,
    replaces: name,
    peerUrls,
    silentMs: 0,
    mayBeRemoved: true,
  }
}
