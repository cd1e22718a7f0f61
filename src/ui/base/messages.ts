import type { Problem } from '../../domain/problems/kinds.js'

/**
 * Protobuf JSON responses: 64-bit integers are strings, bytes are base64, and defaults are omitted.
 */
export interface Header {
  readonly cluster_id?: string
  readonly member_id?: string
  readonly revision?: string
  readonly raft_term?: string
}

export interface KeyValue {
  readonly key: string
  readonly value?: string
  readonly create_revision: string
  readonly mod_revision: string
  readonly version: string
  readonly lease?: string
}

export interface RangeResponse {
  readonly header: Header
  readonly kvs?: readonly KeyValue[]
  readonly more?: boolean
  readonly count?: string
}

export interface Status {
  readonly header: Header
  readonly version: string
  readonly dbSize?: string
  readonly dbSizeInUse?: string
  readonly dbSizeQuota?: string
  readonly leader?: string
  readonly raftIndex?: string
  readonly raftAppliedIndex?: string
  readonly raftTerm?: string
  readonly errors?: readonly string[]
  readonly isLearner?: boolean
}

export function hasLeader(status: Status | undefined): boolean {
  return (status?.leader ?? '0') !== '0'
}

export interface Member {
  readonly ID: string
  readonly name?: string
  readonly peerURLs?: readonly string[]
  readonly clientURLs?: readonly string[]
  readonly isLearner?: boolean
}

export interface CertificateStatus {
  readonly shown_to: string
  /** Unix time in seconds. */
  readonly valid_until: string
}

export interface ClusterStatus {
  readonly members?: readonly MemberStatus[]
  readonly problems?: { readonly findings?: readonly Problem[] }
}

export interface MemberStatus {
  readonly member_id: string
  readonly version?: string
  /** Undefined if the member is unreachable. */
  readonly status?: Status
  readonly certificates?: readonly CertificateStatus[]
  /** Undefined without backups. */
  readonly backups?: { readonly encrypted?: boolean }
  /** Undefined without continuous backup. */
  readonly archive?: {
    readonly writing?: boolean
    readonly failing?: boolean
    readonly archived_revision?: string
    readonly records?: string
    readonly lag_ms?: string
    readonly failures?: string
    readonly gaps?: string
  }
}

export interface KeyEntry {
  readonly name: string
  readonly count?: string
  readonly kv?: KeyValue
}
