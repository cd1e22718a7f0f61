// What a machine tells the others between `metastore recover` and its return to a cluster.

import type { History, Offer, RecoveryClaim } from '../../archive/format/index.js'
import { advertisedPeerUrls, type MemberConfiguration } from '../configuration/index.js'
import type { RecoveryRecord, SeedRecord } from '../data-directory/recovery-record.js'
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
    ancestry = [],
    isDeliberate: isNamed,
    highest: { term },
  } = seed
  const fork = ancestry.at(-1)
  if (fork === undefined) {
    const offer = claimedOffer({ ...machine, ...seed, term, dateMs: 0 }, isStarting)
    return seed.source === 'local' ? { ...offer, history: own } : offer
  }
  const history = { ...fork.parent, ancestry: ancestry.slice(0, -1) }
  return { ...machine, history, seed: { fork, isNamed, isStarting, term } }
}

/** Stands in for the offer of a seed that has made none, as those of 0.8.0. Nothing shows whether it has started. */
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
