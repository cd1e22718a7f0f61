import type { PeerCluster, SeedOffer } from '../../wire/index.js'

/** The offers of all initial members, by member ID. */
export type Offers = ReadonlyMap<bigint, SeedOffer>

/** What an initial member responded. Undefined if it did not. */
export type Responses = ReadonlyMap<
  bigint,
  Pick<PeerCluster, 'clusterId' | 'seedOffer'> | undefined
>

export type Agreement =
  | { readonly kind: 'started' }
  | { readonly kind: 'incomplete'; readonly missing: readonly bigint[] }
  | { readonly kind: 'agreed'; readonly loaderId: bigint; readonly offers: Offers }

/** `responses` includes this member's own. */
export function agreementOf(clusterId: bigint, responses: Responses): Agreement {
  const offers = new Map<bigint, SeedOffer>()
  for (const [id, response] of responses) {
    if (response === undefined) continue
    if (response.seedOffer === undefined) return { kind: 'started' }
    if (response.clusterId === clusterId) offers.set(id, response.seedOffer)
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
