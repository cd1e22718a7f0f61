// What `metastore recover` knows when it decides.

import type {
  Abandonment,
  Ancestry,
  ArchivedMember,
  History,
  Offer,
  Point,
  Position,
  RecoveryClaim,
} from '../../../archive/format/index.js'
import type { RecoveryRecord } from '../../../member/data-directory/recovery-record.js'
import type { AuthContents } from '../../../store/mvcc/index.js'
import type { Epoch, Lineage, Standings } from '../../../topics/controller/index.js'

export type SourceKind = 'local' | 'backup' | 'snapshot'

export interface RecoveryFacts {
  readonly name: string
  readonly peerUrls: readonly string[]
  readonly initialCluster?: readonly Pick<ArchivedMember, 'name' | 'peerUrls'>[]
  /** This member's `metastore recover` command, for the next steps. */
  readonly command: string
  /** The key file of the configured backup, for the next steps. */
  readonly keyFile?: string | undefined
  /** The source that the operator has named. */
  readonly from: SourceKind | 'cluster' | undefined
  readonly local: LocalFacts
  /** What an earlier run has left for the next start. A seed whose data is gone is not ready. */
  readonly prepared?: RecoveryRecord | undefined
  /** That run's restore. */
  readonly restored?: LocalData | undefined
  readonly peers: readonly PeerFacts[]
  /** The latest state of the configured backup. */
  readonly backup?: BackupFacts | undefined
  /** The backup, point or snapshot that the operator has named, unless that is {@link backup}. */
  readonly named?: NamedSource | undefined
  /** Whether a member was seen writing to the backup. */
  readonly hasLiveWriter?: boolean
  /** Why the backup has rejected a write of this run. */
  readonly writeProblem?: string | undefined
  /** Whether it is the member that asks, while it starts. */
  readonly isStarting?: boolean
}

/** The member's own data. An earlier run's restore, which has never served, does not count. */
export type LocalFacts = { readonly location: string } & (
  | { readonly kind: 'running' | 'empty' }
  | { readonly kind: 'damaged'; readonly problem: string; readonly clusterId: bigint | undefined }
  | LocalData
)

export interface LocalData {
  readonly kind: 'data'
  readonly memberId: bigint
  readonly members: readonly ArchivedMember[]
  readonly history: History
  /** Has password hashes, and so never leaves this machine. */
  readonly auth?: AuthContents
  readonly lastGap?: Gap | undefined
  readonly hasLeases?: boolean | undefined
  /** They differ from {@link members} while a membership change may be uncommitted. */
  readonly committedVoters?: readonly bigint[]
  /** Undefined without topics. */
  readonly topics?:
    | { readonly standings: Standings; readonly origins: readonly string[] }
    | undefined
  /** Those that have records. */
  readonly replicas?: readonly LocalReplica[]
  readonly isRemoved: boolean
  /** Whether an unfinished start has rewritten the log. {@link history} is then the one before. */
  readonly isForced: boolean
  /** The number of the copy that holds it, if an unfinished recovery has set it aside. */
  readonly copy?: number | undefined
}

export interface LocalReplica {
  readonly groupId: bigint
  readonly epochs: readonly Epoch[]
  readonly firstOffset: number
  readonly committedOffset: number
  readonly endOffset: number
}

export type PeerFacts = { readonly name: string; readonly url: string } & (
  | { readonly kind: 'unreachable'; readonly problem: string }
  /** A `starting` peer has not said what it holds. A `foreign` one has only taken over an old address. */
  | { readonly kind: 'empty' | 'starting' | 'foreign' }
  /** `recover` has run there, and the member is not part of a cluster yet. */
  | { readonly kind: 'offer'; readonly offer: Offer }
  | RunningPeer
)

export interface RunningPeer {
  readonly kind: 'data'
  readonly name: string
  readonly url: string
  readonly clusterId: bigint
  readonly memberId: bigint | undefined
  readonly members: readonly (ArchivedMember & { readonly isConnected: boolean })[]
  readonly isServing: boolean
  readonly isAuthEnabled: boolean
  /** Set while it is behind its backup, and votes for no log that ends earlier. */
  readonly voteFloor?: Pick<Position, 'index' | 'term'> | undefined
  readonly history: History | undefined
  /** Its partitions, by group ID. Undefined while it catches up, or if the local data has no records. */
  readonly lineages?: ReadonlyMap<bigint, Lineage | undefined> | undefined
  /** What it began with, if it was the seed of a recovery that recorded no fork. */
  readonly source?: History | undefined
}

export interface Claim extends RecoveryClaim {
  /** Whether the backup shows no cluster that has run since. */
  readonly isPending: boolean
}

export type BackupFacts = {
  readonly location: string
  readonly members: readonly ArchivedMember[]
  /** Whether this member is configured to archive its log there. */
  readonly isContinuous?: boolean
  readonly claim?: Claim | undefined
  readonly offers?: readonly Offer[]
  /** The ancestry of the latest recovery that has begun to serve. */
  readonly recovered?: Ancestry
  /** The IDs of all timelines, the highest revision and term that the archive shows, and the ends of the latest ones. */
  readonly timelines?: readonly string[]
  readonly highest?: Pick<Position, 'revision' | 'term'>
  readonly ends?: readonly Position[]
  /** The timelines among which the operator must choose, newest first. Empty if there is no choice to make. */
  readonly candidates?: readonly { readonly id: string; readonly end: Position }[]
  /** Whether any snapshot was saved with topic records. */
  readonly hasRecords?: boolean
  /** How far an `unusable` backup goes, if it is intact and lacks only its first snapshot. */
  readonly withoutBase?: History | undefined
  /** Set if the cluster has moved to another archive. */
  readonly abandoned?: Abandonment | undefined
  /** The newest snapshot that is not part of the continuous backup. */
  readonly snapshot?:
    | { readonly location: string; readonly revision: number; readonly dateMs: number }
    | undefined
} & (
  | { readonly kind: 'empty' }
  // A `locked` backup does not match this member's keys, which says nothing about its data.
  | { readonly kind: 'unreachable' | 'locked' | 'unusable'; readonly problem: string }
  | { readonly kind: 'data'; readonly history: History; readonly timeline: string }
)

export interface NamedSource {
  readonly kind: 'backup' | 'snapshot'
  readonly location: string
  readonly members: readonly ArchivedMember[]
  readonly clusterId?: bigint
  readonly hasRecords: boolean
  readonly abandoned?: Abandonment | undefined
  readonly point: Point
  /** The requested time. Topic records end there, even if the keys end earlier. */
  readonly untilMs?: number | undefined
  /** Where the restore ends. Whatever is unknown is 0. */
  readonly position: Position
  /** Set for a snapshot. Those of a backup need a replay. */
  readonly contents?: Contents
}

/** A recovery or restore has skipped the revisions after `last`, and continued from `next`. */
export interface Gap {
  readonly last: number
  readonly next: number
}

/** By group ID. */
export type Spans = ReadonlyMap<bigint, Pick<LocalReplica, 'firstOffset' | 'endOffset'>>

/** What a source or a copy holds, for counting losses. Whatever was not read is undefined. */
export interface Contents extends Pick<History, 'end' | 'memberIds'> {
  /** A snapshot has none. */
  readonly history?: History | undefined
  readonly lastGap?: Gap | undefined
  readonly hasLeases?: boolean | undefined
  readonly standings?: Standings | undefined
  readonly spans?: Spans | undefined
  /** Set if it was replayed. */
  readonly timeline?: string | undefined
  /** The moment that it returns to, which may be later than its last write. */
  readonly untilMs?: number | undefined
}

/** Whether the data directory holds an earlier run's restore, which has never served. */
export function hasUnusedRestore({ prepared }: RecoveryFacts): boolean {
  return prepared?.kind === 'seed' && prepared.isReady && prepared.source !== 'local'
}

export function runningPeers({ peers }: Pick<RecoveryFacts, 'peers'>): RunningPeer[] {
  return peers.filter((peer) => peer.kind === 'data')
}

/** The cluster IDs of the stored copies, the best evidence first. */
export function storedClusterIds({
  local,
  backup,
  named,
}: Pick<RecoveryFacts, 'local' | 'backup' | 'named'>): bigint[] {
  return [
    backup?.kind === 'data' ? backup.history.clusterId : undefined,
    local.kind === 'data' ? local.history.clusterId : undefined,
    local.kind === 'damaged' ? local.clusterId : undefined,
    backup?.claim?.clusterId,
    named?.clusterId,
  ].filter((id) => id !== undefined)
}
