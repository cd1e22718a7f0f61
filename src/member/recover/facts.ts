// What `metastore recover` knows when it decides.

import type { ArchivedMember, Point, Position } from '../../archive/format/index.js'
import type { JoinRecord, SeedRecord } from '../data-directory/recovery-record.js'
import type { History } from './compare.js'

export type SourceKind = 'local' | 'backup' | 'snapshot'

export interface RecoveryFacts {
  readonly name: string
  readonly peerUrls: readonly string[]
  /** This member's `metastore recover` command, for the next steps. */
  readonly command: string
  /** The key file of the configured backup, for the next steps. */
  readonly keyFile?: string | undefined
  /** The source that the operator has named. */
  readonly from: SourceKind | 'cluster' | undefined
  readonly local: LocalFacts
  /** What an earlier run has left for the next start. */
  readonly prepared?: Preparation | undefined
  readonly peers: readonly PeerFacts[]
  /** The latest state of the configured backup. */
  readonly backup?: BackupFacts | undefined
  /** The backup, point or snapshot that the operator has named, unless that is {@link backup}. */
  readonly named?: NamedSource | undefined
  /** Whether a member was seen writing to the backup. */
  readonly hasLiveWriter?: boolean
}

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
  readonly isRemoved: boolean
}

/** No member starts while one is not ready. */
export type Preparation =
  | JoinRecord
  | Pick<SeedRecord, 'kind' | 'id' | 'stage' | 'isReady' | 'isClaimed' | 'isDeliberate'>

/** What the first member of a recovered cluster began with. */
export interface Seeding {
  readonly position: Position
  /** Whether the operator has knowingly given up later writes. */
  readonly isDeliberate: boolean
  /** Whether that member has yet to start. */
  readonly isPending: boolean
}

export type PeerFacts = { readonly name: string; readonly url: string } & (
  | { readonly kind: 'unreachable'; readonly problem: string }
  /** A `starting` peer has not said what it holds. A `foreign` one has only taken over an old address. */
  | { readonly kind: 'empty' | 'starting' | 'foreign' }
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
  /** Undefined before 0.8.0. */
  readonly history: History | undefined
  readonly seeding?: Seeding | undefined
}

export interface Claim extends Seeding {
  readonly id: string
  readonly name: string
  readonly peerUrls: readonly string[]
  readonly clusterId: bigint
}

export type BackupFacts = {
  readonly location: string
  readonly members: readonly ArchivedMember[]
  readonly claim?: Claim | undefined
  /** Whether any snapshot was saved with topic records. */
  readonly hasRecords?: boolean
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
  readonly point: Point
  /** Where the restore ends. Whatever is unknown is 0. */
  readonly position: Position
}

/** Whether the data directory holds an earlier run's restore, which has never served. */
export function hasUnusedRestore({ local, prepared }: RecoveryFacts): boolean {
  return local.kind === 'empty' && prepared?.kind === 'seed' && prepared.isReady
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
