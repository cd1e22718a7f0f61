// What a member tells `metastore recover` about its data.

import {
  decodeAncestry,
  type History,
  type Position,
  timelineOf,
} from '../../../archive/format/index.js'
import type { BootstrapRecord, ReplicatedStore } from '../../../store/index.js'
import { encodeLineage, readStandings } from '../../../topics/controller/index.js'
import {
  type PeerCluster,
  PeerHistory,
  type PeerLineages,
  type PeerRecovery,
} from '../../../wire/index.js'
import { withAncestry } from './compare.js'

/** The ID of a bootstrap's first timeline. It is a hash, so it does not reveal the directory ID. */
export function originOf(
  clusterId: bigint,
  { memberId, directoryId }: BootstrapRecord,
  generation = 0,
): string {
  return timelineOf(clusterId, `${memberId}:${directoryId}:${generation}`)
}

/** Each recovery or fork takes up to four. */
const maxGenerations = 128

/** The IDs that a bootstrap's timelines can have, oldest first. */
export function timelinesOf(clusterId: bigint, bootstrap: BootstrapRecord | undefined): string[] {
  if (bootstrap === undefined) return []
  return Array.from({ length: maxGenerations }, (_, at) => originOf(clusterId, bootstrap, at))
}

/** Has no names, because a peer port may be open to anyone. */
export async function describeLineages(store: ReplicatedStore): Promise<PeerLineages> {
  const partitions = [...(await readStandings(store))].map(([groupId, { lineage }]) => ({
    groupId,
    // A hold's brokers would only enlarge the response.
    lineage: lineage
      ? encodeLineage({
          ...lineage,
          hold: lineage.hold && { ...lineage.hold, replicas: [], hosts: [] },
        })
      : Buffer.alloc(0),
  }))
  return { partitions }
}

export function describeHistory(
  store: ReplicatedStore,
  { clusterId, memberId }: { readonly clusterId: bigint; readonly memberId: bigint },
  members: PeerHistory['members'],
): PeerHistory {
  const { bootstrap, ancestry, revision, lastWriteMs, logEnd } = store.status.recorded
  return PeerHistory.create({
    memberId,
    origin: bootstrap ? originOf(clusterId, bootstrap) : '',
    ancestry,
    lastIndex: logEnd.index,
    term: logEnd.term,
    revision,
    timeMs: lastWriteMs,
    hasTopics: store.status.isPrefixReserved,
    members,
  })
}

/** Undefined for a peer without data. */
export function reportedHistory({
  clusterId,
  members,
  history,
  appliedIndex = 0,
}: PeerCluster): History | undefined {
  if (history === undefined) return undefined
  const extent = {
    clusterId,
    origins: history.origin === '' ? [] : [history.origin],
    memberIds: members.map(({ memberId }) => memberId),
    end: positionOf(history),
    committed: { ...positionOf(history), index: appliedIndex },
    hasUnapplied: appliedIndex < history.lastIndex,
    hasTopics: history.hasTopics,
  }
  return withAncestry(
    extent,
    history.ancestry === undefined ? undefined : decodeAncestry(history.ancestry),
  )
}

export function positionOf({
  lastIndex: index,
  term,
  revision,
  timeMs,
}: PeerHistory | PeerRecovery): Position {
  return { index, term, revision, timeMs }
}
