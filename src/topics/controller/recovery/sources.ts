// What the member supplies for the recovery of partitions.

import type { CancelSignal } from '../../../base/async/cancel-signal.js'
import type { RecordSource, RecordSpan, ReplicaCopy } from '../../partitions/index.js'
import type { Standings } from '../metadata/standings.js'

/** The partitions in a data directory of this cluster that no member is using. */
export interface StoppedDisk {
  readonly memberId: bigint
  /** The timelines that its cluster can have written. */
  readonly origins: readonly string[]
  /** Undefined if its keys are damaged. */
  readonly standings: Standings | undefined
  readonly copies: ReadonlyMap<bigint, ReplicaCopy>
}

/** A partition in the backup. `term` is one of the history that it belongs to. */
export interface SavedSpan extends RecordSpan {
  readonly term: number
}

export interface SavedCopies {
  readonly spans: ReadonlyMap<bigint, SavedSpan>
  readonly source: RecordSource
}

/** How far a partition is archived. */
export interface ArchivedEnd {
  /** As `epochIdOf` names it. */
  readonly epoch: string
  /** The first term of its history. */
  readonly term: number
  readonly endOffset: number
  readonly last?: { readonly dateMs: number } | undefined
}

/** Keyed by group ID. */
export type ArchivedEnds = ReadonlyMap<bigint, ArchivedEnd>

export interface BackupSource {
  /** Where the archived records of these partitions end, in their current epochs. Reads no records. */
  ends(wanted: Standings, signal: CancelSignal): Promise<ReadonlyMap<bigint, number>>
  /** Reads all that the backup has of these partitions. */
  read(wanted: Standings, signal: CancelSignal): Promise<SavedCopies>
}

export interface RecoverySources {
  /** Whether this member is starting a recovered cluster from its own data. */
  readonly isSeeding: boolean
  /** Names the first epoch of this cluster's partitions. Undefined until the cluster has recorded its bootstrap. */
  origin(): string | undefined
  newEpochId(): string
  /** The names of the machines that the last recovery still waits for. */
  absent(): string[]
  /** This machine's earlier data, by the path to which it was set aside. */
  readDisks(): Promise<ReadonlyMap<string, StoppedDisk>>
  /** What the backup had when this member restarted. Empty if that is unknown. Settles in bounded time, and never rejects. */
  readonly archivedEnds: Promise<ArchivedEnds>
  readonly backup: BackupSource | undefined
}
