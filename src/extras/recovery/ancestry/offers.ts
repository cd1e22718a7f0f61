// What a machine tells the others between `metastore recover` and its return to a cluster.

import {
  encodeOffer,
  type History,
  type Offer,
  type RecoveryClaim,
} from '../../../archive/format/index.js'
import { MetastoreError } from '../../../base/errors/errors.js'
import {
  advertisedPeerUrls,
  type MemberConfiguration,
} from '../../../member/configuration/index.js'
import {
  forkOf,
  type RecoveryRecord,
  type SeedRecord,
} from '../../../member/data-directory/recovery-record.js'
import { PeerCluster, type PeerClusterRequest, type PeerRecovery } from '../../../wire/index.js'
import { extentAt } from './infer.js'

export type Machine = Pick<Offer, 'name' | 'peerUrls'>

export function machineOf(configuration: MemberConfiguration): Machine {
  return { name: configuration.name, peerUrls: advertisedPeerUrls(configuration) }
}

/** @param own describes the member's own data, wherever that is by now */
export function offerOf(
  { name, peerUrls }: Machine,
  record: RecoveryRecord | undefined,
  own: History | undefined,
  isStarting = false,
): Offer {
  if (record?.kind === 'seed' && record.isReady)
    return seedOffer({ name, peerUrls }, record, own, isStarting)
  const isGivenUp = record?.kind === 'join' && record.isDeliberate
  return { name, peerUrls, history: isGivenUp ? undefined : own }
}

function seedOffer(
  machine: Machine,
  seed: SeedRecord,
  own: History | undefined,
  isStarting: boolean,
): Offer {
  const {
    ancestry,
    isDeliberate: isNamed,
    highest: { term },
  } = seed
  const fork = forkOf(seed)
  // A fork without members says only where its source ends. Local data can say the rest.
  const isBare = seed.source === 'local' && fork.parent.memberIds.length === 0
  const history = isBare ? own : { ...fork.parent, ancestry: ancestry.slice(0, -1) }
  return { ...machine, history, seed: { fork, isNamed, isStarting, term } }
}

/** Stands in for the offer of a seed that has left only its claim. Nothing shows whether it has started. */
export function claimedOffer(claim: Omit<RecoveryClaim, 'replaces'>, isStarting = true): Offer {
  const { id, name, peerUrls, dateMs, term, position, isDeliberate: isNamed } = claim
  const history = extentAt(claim.clusterId, position)
  const fork = {
    id,
    dateMs,
    revision: position.revision,
    parent: history,
    givenUp: [],
    replaces: [],
  }
  return { name, peerUrls, history, seed: { fork, isNamed, isStarting, term } }
}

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
