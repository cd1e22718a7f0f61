// What a member tells `metastore recover` about its data.

import { timelineOf } from '../../archive/format/index.js'
import type { BootstrapRecord, ReplicatedStore } from '../../store/index.js'
import { PeerHistory } from '../../wire/index.js'

/** The ID of a bootstrap's first timeline. It is a hash, so it does not reveal the directory ID. */
export function originOf(clusterId: bigint, { memberId, directoryId }: BootstrapRecord): string {
  return timelineOf(clusterId, `${memberId}:${directoryId}:0`)
}

export function describeHistory(
  store: ReplicatedStore,
  { clusterId, memberId }: { readonly clusterId: bigint; readonly memberId: bigint },
  members: readonly { readonly id: bigint; readonly isLearner: boolean }[],
  isConnected: (id: bigint) => boolean,
): PeerHistory {
  const { bootstrap, revision, lastWriteMs, logEnd } = store.recorded
  return PeerHistory.create({
    memberId,
    origin: bootstrap ? originOf(clusterId, bootstrap) : '',
    lastIndex: logEnd.index,
    term: logEnd.term,
    revision,
    timeMs: lastWriteMs,
    hasTopics: store.isPrefixReserved,
    members: members.map(({ id, isLearner }) => ({
      memberId: id,
      isLearner,
      isConnected: isConnected(id),
    })),
  })
}
