// What a member tells, and does for, the peers on which `metastore recover` has run.

import { encodeOffer, isAt, type Offer } from '../../archive/format/index.js'
import { asProgram } from '../../base/caller.js'
import { MetastoreError } from '../../base/errors/errors.js'
import type { ReplicatedStore } from '../../store/index.js'
import { PeerCluster, type PeerClusterRequest, type PeerRecovery } from '../../wire/index.js'
import type { RecoveryRecord, SeedRecord } from '../data-directory/recovery-record.js'
import type { ConnectedStartup } from '../startup.js'
import { hasOpenPeerPort } from './peer-connections.js'

const needsMemberAdd =
  'authentication is enabled and peers have no certificates, so only a member that the recovery removed can join, at its known peer URL'

export function describeSeed({ id, stage, position, isDeliberate }: SeedRecord): PeerRecovery {
  const { index: lastIndex, ...end } = position
  return { id, isPending: stage !== 'done', lastIndex, ...end, isDeliberate }
}

/**
 * Describes a member that is not part of a cluster yet. To a caller that cannot read an offer, one that is
 * to join looks down: it is neither empty nor about to serve.
 */
export function describeWaiting(
  { wantsRecoveryOffer }: PeerClusterRequest,
  record: RecoveryRecord | undefined,
  offer: Offer,
): PeerCluster {
  const recovery = record?.kind === 'seed' ? describeSeed(record) : undefined
  if (record === undefined || !(recovery || wantsRecoveryOffer)) {
    throw new MetastoreError('no-leader', 'is waiting for the recovered cluster')
  }
  return PeerCluster.create({
    clusterId: record.clusterId,
    recovery,
    recoveryOffer: encodeOffer(offer),
  })
}

/**
 * Adds a member that has no predecessor left to replace, and returns its ID. As for a replacement, the
 * only credential of a peer without a certificate is a URL that the operator has chosen.
 * @throws MetastoreError `permission-denied`, or the error of the addition
 */
export async function readmit(
  { configuration, recovery, audit }: ConnectedStartup,
  store: ReplicatedStore,
  { peerUrls, membershipId }: PeerClusterRequest,
): Promise<bigint | undefined> {
  const members = await store.members({ linearizable: true })
  const former = recovery?.seed?.formerMembers ?? []
  const isKnown = [...former, ...members].some((each) =>
    peerUrls.every((url) => each.peerUrls.includes(url)),
  )
  const add = () => {
    if (!isKnown && hasOpenPeerPort(configuration) && store.auth.status(asProgram).enabled) {
      throw new MetastoreError('permission-denied', needsMemberAdd)
    }
    return store.cluster.readmitMember(peerUrls, membershipId)
  }
  const call = { action: 'Cluster.MemberReadmit', request: { peerUrls } }
  const { member } = await (audit ? audit.recordOutcome(call, add) : add())
  // Otherwise the URL could come back after a later `member remove`.
  await recovery?.updateSeed(({ formerMembers }) => ({
    formerMembers: formerMembers.filter((each) => !isAt(each, peerUrls)),
  }))
  return member?.id
}
