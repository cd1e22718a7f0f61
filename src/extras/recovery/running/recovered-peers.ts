// What a member tells the peers on which `metastore recover` has run.

import type { PeerExtras } from '../../../member/peers/peer-extras.js'
import { describeSeed, describeWaiting, machineOf, offerOf } from '../ancestry/offers.js'
import { describeHistory, describeLineages } from '../ancestry/peer-history.js'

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
