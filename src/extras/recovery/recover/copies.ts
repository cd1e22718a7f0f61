// The copies of the cluster's data that a run has found, and the seeds among them.

import {
  type Fork,
  type History,
  isReplaced,
  type Offer,
  type OfferedSeed,
  offerKey,
} from '../../../archive/format/index.js'
import { covers, isGivenUp } from '../ancestry/compare.js'
import { claimedOffer, offerOf } from '../ancestry/offers.js'
import { type Claim, type PeerFacts, type RecoveryFacts, runningPeers } from './facts.js'

export interface Copy {
  readonly kind: 'local' | 'offer' | 'peer' | 'backup'
  readonly label: string
  readonly history: History
  readonly offer?: Offer
}

/** A machine that is prepared to start the recovered cluster. */
export interface Seed extends OfferedSeed, Pick<Offer, 'name' | 'peerUrls'> {
  readonly history: History
  readonly isOwn: boolean
  /** Whether its member is running. This machine counts as running. */
  readonly isPresent: boolean
}

/** In order of preference: a member's data needs no restore. */
export function copiesOf(facts: RecoveryFacts): Copy[] {
  const { local, backup } = facts
  const copies: Copy[] = []
  if (local.kind === 'data')
    copies.push({ kind: 'local', label: 'the local data', history: local.history })
  for (const { name, history } of runningPeers(facts)) {
    if (history) copies.push({ kind: 'peer', label: `member ${name}`, history })
  }
  for (const offer of otherOffers(facts)) {
    const { name, history } = offer
    if (history) copies.push({ kind: 'offer', label: `member ${name}`, history, offer })
  }
  if (backup?.kind === 'data') {
    const label = backup.abandoned ? 'the abandoned backup' : 'the backup'
    copies.push({ kind: 'backup', label, history: backup.history })
  }
  return copies
}

/** The names of the members whose last write is unknown. */
export function unreadPeers({ peers, name }: RecoveryFacts): string[] {
  const unread = peers.filter((peer) =>
    peer.kind === 'data' ? !peer.history : peer.kind === 'unreachable' && peer.name !== name,
  )
  return [...new Set(unread.map((peer) => peer.name))]
}

export function ownOffer(facts: RecoveryFacts): Offer {
  const { local, prepared } = facts
  return offerOf(facts, prepared, local.kind === 'data' ? local.history : undefined)
}

/** Whether the operator has chosen the cluster's data over this member's. */
export function waivesLocal({ from, prepared }: RecoveryFacts): boolean {
  return from === 'cluster' || (prepared?.kind === 'join' && prepared.isDeliberate)
}

/** What this member has offered from former addresses, if the operator is giving that data up. */
export function waivedOffers(facts: RecoveryFacts): Offer[] {
  const { local, name } = facts
  if (local.kind !== 'data' || !waivesLocal(facts)) return []
  return otherOffers(facts).filter(
    (each) =>
      each.name === name && !each.seed && each.history && covers(local.history, each.history),
  )
}

/** What a running member says replaces what its machine has left in the backup. */
function otherOffers(facts: RecoveryFacts): Offer[] {
  const { peers, backup } = facts
  const answered = peers.filter(({ kind }) => ['offer', 'data', 'empty'].includes(kind))
  const stored = (backup?.offers ?? []).filter(({ peerUrls }) =>
    answered.every(({ url }) => !peerUrls.includes(url)),
  )
  const all = new Map([...presentOffers(facts), ...stored].map((each) => [offerKey(each), each]))
  all.delete(offerKey(facts))
  // A data directory that has moved to a new address meets its own offer.
  const ownId = facts.prepared?.kind === 'seed' ? facts.prepared.id : ''
  return [...all.values()].filter(({ seed }) => seed?.fork.id !== ownId)
}

/**
 * A waiting member remembers writes that only a peer has. The operator stops that peer to run `recover` there,
 * and until that run has stored an offer, nothing else shows them.
 */
export function withStoppedPeers(
  facts: RecoveryFacts,
  earlier: readonly PeerFacts[],
): RecoveryFacts {
  const own = seedsOf(facts).find(({ isOwn }) => isOwn)
  const copies = copiesOf(facts)
  const isKept = (history: History) =>
    (own !== undefined && isAccepted(own, history)) ||
    copies.some((copy) => covers(copy.history, history))
  const peers = facts.peers.map((peer): PeerFacts => {
    const { kind, name, url } = peer
    const isOffered = facts.backup?.offers?.some(({ peerUrls }) => peerUrls.includes(url))
    const last = earlier.find((each) => each.url === url)
    if (kind !== 'unreachable' || isOffered || last === undefined) return peer
    const history =
      last.kind === 'data' ? last.history : last.kind === 'offer' ? last.offer.history : undefined
    if (history === undefined || isKept(history)) return peer
    return { kind: 'offer', name, url, offer: { name, peerUrls: [url], history } }
  })
  return { ...facts, peers }
}

function presentOffers({ peers }: RecoveryFacts): Offer[] {
  return peers.flatMap((peer) => (peer.kind === 'offer' ? peer.offer : []))
}

/** Every recovery that is known to have begun serving. */
export function startedForks(facts: RecoveryFacts): Fork[] {
  return [...heldForks(facts), ...(facts.backup?.recovered ?? [])]
}

function heldForks(facts: RecoveryFacts): Fork[] {
  return copiesOf(facts).flatMap(({ history }) => history.ancestry ?? [])
}

/** Whether the member's cluster is known to have gone on without it. */
export function isLeftBehind(facts: RecoveryFacts): boolean {
  const { local } = facts
  return (
    local.kind === 'data' && (local.isRemoved || isReplaced(local.history, startedForks(facts)))
  )
}

/** The claim of a recovery whose cluster has left no data yet. */
export function openClaim(facts: RecoveryFacts): Claim | undefined {
  const claim = facts.backup?.claim
  if (!claim?.isPending || isOvertaken(facts, claim)) return undefined
  return heldForks(facts).every(({ id }) => id !== claim.id) ? claim : undefined
}

/** Whether another seed began serving while this one wrote its claim. Until it has a timeline, only its fork shows that. */
function isOvertaken({ prepared, backup }: RecoveryFacts, claim: Claim): boolean {
  const own = prepared?.kind === 'seed' ? prepared.ancestry.at(-1) : undefined
  const latest = backup?.recovered?.at(-1)
  if (own?.id !== claim.id || latest === undefined) return false
  return latest.id !== own.id && !own.replaces.includes(latest.id)
}

/** Omits those that a cluster has run past. */
export function seedsOf(facts: RecoveryFacts): Seed[] {
  const { backup, prepared, name } = facts
  const claim = openClaim(facts)
  const own = ownOffer(facts)
  const present = presentOffers(facts)
  const others = otherOffers(facts)
  const offers = others.filter((each) => present.includes(each) || claim !== undefined)
  const hasOffered = [...others, ...(backup?.offers ?? [])].some(
    (each) => each.name === claim?.name,
  )
  if (claim && claim.name !== name && claim.id !== own.seed?.fork.id && !hasOffered)
    offers.push(claimedOffer(claim))
  const needsClaim = prepared?.kind === 'seed' && prepared.isClaimed && backup?.isContinuous
  if (!needsClaim || claim !== undefined) offers.push(own)
  const archivedTerm = backup?.kind === 'data' ? backup.history.end.term : 0
  const heldMs = Math.max(-1, ...heldForks(facts).map(({ dateMs }) => dateMs))
  return offers.flatMap((offer) => {
    const { seed, history, ...machine } = offer
    if (seed === undefined || history === undefined) return []
    const isPresent = offer === own || present.includes(offer)
    const isOver = seed.term < archivedTerm || seed.fork.dateMs <= heldMs
    return isOver && !isPresent
      ? []
      : { ...machine, ...seed, history, isOwn: offer === own, isPresent }
  })
}

/** The copies that starting `seed` would give up without the operator's consent. */
export function uncoveredBy(facts: RecoveryFacts, seed: Seed): Copy[] {
  return copiesOf(facts)
    .filter(({ kind }) => kind !== 'local' || !waivesLocal(facts))
    .filter(({ history }) => !isAccepted(seed, history))
}

function isAccepted({ history, fork }: Seed, other: History): boolean {
  return covers(history, other) || isGivenUp([fork], other)
}

/**
 * The seed that every machine defers to. The operator's latest choice sets all earlier seeds aside. Then one
 * that may be serving comes first, then that choice, and then any that loses nothing.
 */
export function chosenSeed(facts: RecoveryFacts): Seed | undefined {
  const seeds = seedsOf(facts).sort(
    (a, b) => Number(b.isPresent) - Number(a.isPresent) || (a.fork.id < b.fork.id ? -1 : 1),
  )
  const [named] = seeds
    .filter(({ isNamed }) => isNamed)
    .sort((a, b) => b.fork.dateMs - a.fork.dateMs)
  const starting = seeds.find(
    ({ isStarting, isPresent, fork }) =>
      isStarting && (isPresent || fork.dateMs >= (named?.fork.dateMs ?? 0)),
  )
  return starting ?? named ?? seeds.find((seed) => uncoveredBy(facts, seed).length === 0)
}
