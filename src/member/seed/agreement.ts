import type { PeerCluster, SeedOffer } from '../../wire/index.js'

/** The offers of all initial members, by member ID. */
export type Offers = ReadonlyMap<bigint, SeedOffer>

/** What an initial member responded. Undefined if it did not. */
export type Responses = ReadonlyMap<
  bigint,
  Pick<PeerCluster, 'clusterId' | 'seedOffer' | 'restoredRevision'> | undefined
>

export type Agreement =
  | { readonly kind: 'started' }
  | { readonly kind: 'incomplete'; readonly missing: readonly bigint[] }
  | { readonly kind: 'agreed'; readonly loaderId: bigint; readonly offers: Offers }

/**
 * `responses` includes this member's own.
 * @param revision if set, a member that started from less counts as missing
 */
export function agreementOf(clusterId: bigint, responses: Responses, revision?: number): Agreement {
  const offers = new Map<bigint, SeedOffer>()
  for (const [id, response] of responses) {
    if (response === undefined) continue
    const { seedOffer, restoredRevision = 0 } = response
    const isOwn = response.clusterId === clusterId
    if (seedOffer !== undefined) {
      if (isOwn) offers.set(id, seedOffer)
    } else if (revision === undefined || (isOwn && restoredRevision >= revision)) {
      return { kind: 'started' }
    }
  }
  const missing = [...responses.keys()].filter((id) => !offers.has(id))
  if (missing.length > 0) return { kind: 'incomplete', missing }
  const best = Math.max(...[...offers.values()].map(({ appliedIndex }) => appliedIndex))
  const ids = [...offers].flatMap(([id, { appliedIndex }]) => (appliedIndex === best ? id : []))
  return { kind: 'agreed', loaderId: lowestId(ids), offers }
}

export function lowestId(ids: readonly bigint[]): bigint {
  return ids.reduce((lowest, id) => (id < lowest ? id : lowest))
}
