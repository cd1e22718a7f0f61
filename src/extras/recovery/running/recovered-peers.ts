// What a member tells, and does for, the peers on which `metastore recover` has run.

import { asProgram } from '../../../base/caller.js'
import { MetastoreError } from '../../../base/errors/errors.js'
import { isAt } from '../../../base/network/peer-address.js'
import { acceptsAnonymousPeers } from '../../../member/peers/peer-connections.js'
import type { PeerExtras } from '../../../member/peers/peer-extras.js'
import type { ConnectedStartup } from '../../../member/startup.js'
import type { ReplicatedStore } from '../../../store/index.js'
import type { PeerClusterRequest } from '../../../wire/index.js'
import { describeSeed, describeWaiting, machineOf, offerOf } from '../ancestry/offers.js'
import { describeHistory, describeLineages } from '../ancestry/peer-history.js'

const needsMemberAdd =
  'authentication is enabled and peers have no certificates, so only a member that the recovery removed can join, at its known peer URL'

export const describeIfWaiting: PeerExtras['describeWaiting'] = (
  { configuration, recovery },
  request,
  isListed,
) => {
  const record = recovery?.record
  const isWaiting =
    record?.kind === 'seed'
      ? describeSeed(record).isPending
      : record !== undefined && !isListed && request.wantsRecoveryOffer
  if (!isWaiting) return undefined
  const offer = offerOf(machineOf(configuration), record, record?.own?.history, true)
  return describeWaiting(request, record, offer)
}

export const describeData: PeerExtras['describeData'] = async (
  { identity, recovery },
  request,
  store,
  members,
) => ({
  recovery: recovery?.seed && describeSeed(recovery.seed),
  history: describeHistory(store, identity, members),
  lineages: request.wantsLineages && store.gate.isOpen ? await describeLineages(store) : undefined,
})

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
    if (!isKnown && acceptsAnonymousPeers(configuration) && store.auth.status(asProgram).enabled) {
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
