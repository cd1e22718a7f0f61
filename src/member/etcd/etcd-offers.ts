import { clusterIdOf, initialMemberId } from '../../base/ids.js'
import { advise } from '../../domain/remedies/advise.js'
import { SeedOffer } from '../../wire/index.js'
import type { ClusterMember } from '../data-directory/member-identity.js'
import type { EtcdState } from './etcd-state.js'

/** By member ID. */
type Offers = ReadonlyMap<bigint, SeedOffer>

export function etcdOffer(state: EtcdState): SeedOffer {
  const { appliedIndex, neededIndex, term, revision, members } = state
  const hashes = members.map(({ id, peerUrls }) => initialMemberId(peerUrls, String(id)))
  return SeedOffer.create({
    appliedIndex,
    neededIndex,
    term,
    revision,
    membershipId: clusterIdOf(hashes),
  })
}

/** Explains why the most advanced copy cannot stand for the whole cluster, and how to proceed. */
export function problemWithEtcdOffers(
  offers: Offers,
  members: readonly ClusterMember[],
): string | undefined {
  const all = [...offers.values()]
  const remedy =
    'No data was changed. Stop metastore and start etcd on all members, write any key, ' +
    'shut etcd down with SIGTERM once all members have it, and migrate again. ' +
    'If this recurs, stop the clients first'
  if (new Set(all.map(({ membershipId }) => membershipId)).size > 1) {
    return `the members' copies of etcd's member list differ. ${remedy}`
  }
  const best = Math.max(...all.map(({ appliedIndex }) => appliedIndex))
  const ahead = members.filter(({ id }) => (offers.get(id)?.neededIndex ?? 0) > best)
  if (ahead.length === 0) return inconsistencyIn(offers, members)
  const needed = Math.max(...all.map(({ neededIndex }) => neededIndex))
  return (
    `acknowledged writes may exist only in etcd's WAL: that of ${ahead.map(({ name }) => name).join(' and ')} ` +
    `has changes up to index ${needed}, but the most advanced database ends at ${best}. ${remedy}`
  )
}

/** The same log gives the same revisions, unless a database has lost writes, as in etcd 3.5.0 to 3.5.2. */
function inconsistencyIn(offers: Offers, members: readonly ClusterMember[]): string | undefined {
  const all = [...offers.values()]
  const best = Math.max(...all.map(({ appliedIndex }) => appliedIndex))
  const revision = Math.max(...all.map((offer) => offer.revision))
  if (all.every((offer) => offer.appliedIndex < best || offer.revision === revision))
    return undefined
  const positions = members.map(({ id, name }) => {
    const offer = offers.get(id)
    return `${name} has revision ${offer?.revision} at index ${offer?.appliedIndex}`
  })
  return (
    `etcd's databases are inconsistent: ${positions.join(', ')}. No data was changed. ` +
    advise('replace-lagging-etcd-member')
  )
}
