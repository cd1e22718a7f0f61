import { decodeOffer } from '../../../archive/format/index.js'
import { MetastoreError, messageOf } from '../../../base/errors/errors.js'
import { type Addressed, isAt } from '../../../base/network/peer-address.js'
import { describeFailureOf, isPeerUrl } from '../../../consensus/peers/index.js'
import type { MemberConfiguration } from '../../../member/configuration/index.js'
import type { Describer } from '../../../member/environment.js'
import { decodeLineage } from '../../../topics/controller/index.js'
import type { PeerCluster } from '../../../wire/index.js'
import { extentAt } from '../ancestry/infer.js'
import { claimedOffer } from '../ancestry/offers.js'
import { positionOf, reportedHistory } from '../ancestry/peer-history.js'
import {
  type PeerFacts,
  type RecoveryFacts,
  type RunningPeer,
  runningPeers,
  storedClusterIds,
} from './facts.js'

/** Bounds the search, since each peer can name more. */
const maxUrls = 256

/**
 * Asks everyone whom the configuration, the data, the backup or another peer names.
 * @throws MetastoreError `member-mismatch` if one of them runs a release that is too old
 */
export async function queryPeers(
  { initialCluster }: MemberConfiguration,
  stored: Pick<
    RecoveryFacts,
    'local' | 'prepared' | 'backup' | 'named' | 'peerUrls' | 'isStarting'
  >,
  open: (url: string) => Describer,
  signal: AbortSignal | undefined,
): Promise<PeerFacts[]> {
  const { local, prepared, backup, named } = stored
  const clusterIds = storedClusterIds(stored)
  const isForeign = ({ url, clusterId }: RunningPeer) =>
    clusterIds.length > 0 &&
    !clusterIds.includes(clusterId) &&
    !initialCluster.some((each) => isAt(each, [url]))
  const hasRecords = local.kind === 'data' && (local.replicas?.length ?? 0) > 0
  const peers: PeerFacts[] = []
  const asked = new Set<string>(stored.isStarting ? stored.peerUrls : [])
  let members: readonly Addressed[] = [
    ...initialCluster,
    ...(local.kind === 'data' ? local.members : []),
    ...(backup?.members ?? []),
    ...(backup?.claim?.isPending ? [backup.claim] : []),
    ...(backup?.offers ?? []),
    ...(named?.members ?? []),
    ...(prepared?.kind === 'seed' ? prepared.formerMembers : []),
    ...(prepared?.kind === 'join' ? [{ name: '', peerUrls: prepared.peerUrls }] : []),
  ]
  while (members.length > 0) {
    const asking: Promise<PeerFacts>[] = []
    for (const { name, peerUrls } of members) {
      for (const url of peerUrls.filter(isPeerUrl)) {
        if (asked.has(url) || asked.size >= maxUrls) continue
        asked.add(url)
        asking.push(ask(name || url, url, open(url), hasRecords, signal))
      }
    }
    const found = (await Promise.all(asking)).map(
      (peer): PeerFacts =>
        peer.kind === 'data' && isForeign(peer)
          ? { kind: 'foreign', name: peer.name, url: peer.url }
          : peer,
    )
    signal?.throwIfAborted()
    peers.push(...found)
    members = runningPeers({ peers: found }).flatMap((peer) => peer.members)
  }
  // This member's own address is asked only to find a running twin.
  return peers.filter(({ kind, url }) => kind !== 'unreachable' || !isAt(stored, [url]))
}

async function ask(
  name: string,
  url: string,
  describer: Describer,
  wantsLineages: boolean,
  signal: AbortSignal | undefined,
): Promise<PeerFacts> {
  try {
    const cluster = await describer.describe(
      { wantsSeedOffer: true, wantsRecoveryOffer: true, wantsLineages },
      { signal },
    )
    const { clusterId, recovery, recoveryOffer = '' } = cluster
    const offer =
      decodeOffer(recoveryOffer) ??
      (recovery?.isPending &&
        claimedOffer({
          ...recovery,
          name,
          peerUrls: [url],
          clusterId,
          position: positionOf(recovery),
          dateMs: 0,
        }))
    if (offer) return { kind: 'offer', name: offer.name, url, offer }
    if (cluster.seedOffer !== undefined || cluster.isEmpty) return { kind: 'empty', name, url }
    return runningPeer(name, url, cluster)
  } catch (error) {
    const { kind, reason } = describeFailureOf(error)
    // It may be serving, and cannot say what it holds.
    if (kind === 'incompatible') throw new MetastoreError('member-mismatch', messageOf(error))
    if (kind === 'starting') return { kind, name, url }
    // Shortens Node's message for display.
    const problem = reason.replace(/^.*\(caused by: (.*)\)$/, '$1')
    return { kind: 'unreachable', name, url, problem }
  } finally {
    describer.close()
  }
}

function runningPeer(listedName: string, url: string, cluster: PeerCluster): RunningPeer {
  const { clusterId, history, recovery, isServing = false } = cluster
  const { voteFloorIndex: index, voteFloorTerm: term = 0 } = cluster
  const stateOf = (id: bigint) => history?.members.find((each) => each.memberId === id)
  const members = cluster.members.map(({ memberId: id, name, peerUrls }) => ({
    id,
    name,
    peerUrls,
    isLearner: stateOf(id)?.isLearner === true,
    isConnected: stateOf(id)?.isConnected === true,
  }))
  const memberId = history?.memberId ?? members.find((each) => isAt(each, [url]))?.id
  const reported = reportedHistory(cluster)
  const isRecorded = reported?.ancestry?.some(({ id }) => id === recovery?.id)
  return {
    kind: 'data',
    name: members.find(({ id }) => id === memberId)?.name || listedName,
    url,
    clusterId,
    memberId,
    members,
    isServing,
    isAuthEnabled: cluster.isAuthEnabled,
    voteFloor: index === undefined ? undefined : { index, term },
    history: reported,
    lineages:
      cluster.lineages &&
      new Map(
        cluster.lineages.partitions.map((each) => [each.groupId, decodeLineage(each.lineage)]),
      ),
    source: recovery && !isRecorded ? extentAt(clusterId, positionOf(recovery)) : undefined,
  }
}
