import { excerpt } from '../../base/encoding/quoting.js'
import type { SnapshotMember } from '../../store/backup/index.js'
import type { ClusterMember } from '../data-directory/data-directory.js'

/**
 * Says why a backup must not be restored automatically: the members that were not asked for their data
 * are a quorum, so its cluster may still be running, or be another one altogether.
 *
 * @param saved the members in the backup's snapshot
 * @param isSameId whether it has this cluster's ID. Otherwise, names prove nothing: many clusters share them.
 */
export function unlistedQuorumProblem(
  saved: readonly Pick<SnapshotMember, 'name' | 'peerUrls' | 'isLearner'>[],
  initial: readonly Pick<ClusterMember, 'name' | 'peerUrls'>[],
  isSameId: boolean,
): string | undefined {
  const addresses = new Set(initial.flatMap(({ peerUrls }) => peerUrls.map(addressOf)))
  const voters = saved.filter(({ isLearner }) => !isLearner)
  const unlisted = voters.filter(
    ({ name, peerUrls }) =>
      !peerUrls.some((url) => addresses.has(addressOf(url))) &&
      !(isSameId && initial.some((member) => member.name === name)),
  )
  if (unlisted.length <= voters.length / 2) return undefined
  const members = unlisted.map(({ name, peerUrls }) => excerpt(`${name}=${peerUrls[0] ?? ''}`))
  return `the backup is of a cluster that may still be running, because --initial-cluster lacks its members ${members.join(', ')}; list the current members there, or give a new cluster its own --backup-directory`
}

/** Enabling TLS changes only the scheme. */
function addressOf(url: string): string {
  return url.replace(/^\w+:\/\//, '')
}
