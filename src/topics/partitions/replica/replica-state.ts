import { invariant } from '../../../base/errors/errors.js'
import type {
  LogPosition,
  MemberId,
  Raft,
  SnapshotMetadata,
} from '../../../consensus/raft/index.js'

/** A replica's position in its Raft group: what it has applied, and who the other replicas are. */
export class ReplicaState {
  isStopped = false
  readonly #raft: Raft
  readonly #initialReplicas: readonly MemberId[]
  #applied: LogPosition

  /** `initialReplicas` is used until the log provides a configuration. */
  constructor(raft: Raft, applied: LogPosition, initialReplicas: readonly MemberId[]) {
    this.#raft = raft
    this.#applied = applied
    this.#initialReplicas = initialReplicas
  }

  /** The last entry whose records have been added. */
  get applied(): LogPosition {
    return this.#applied
  }

  get replicas(): readonly MemberId[] {
    const { voters, votersOutgoing } = this.#raft.configuration
    return voters.length === 0
      ? this.#initialReplicas
      : [...new Set([...voters, ...votersOutgoing])]
  }

  /** Includes learners. */
  get members(): readonly MemberId[] {
    return [...this.replicas, ...this.#raft.configuration.learners]
  }

  entryApplied({ index, term }: LogPosition): void {
    invariant(index === this.#applied.index + 1, 'entries are applied in order without gaps')
    invariant(term >= this.#applied.term, 'the terms of applied entries never decrease')
    this.#applied = { index, term }
    this.#raft.applied(index)
  }

  snapshotInstalled(snapshot: LogPosition): void {
    invariant(snapshot.index > this.#applied.index, 'a snapshot is ahead of the state it replaces')
    this.#applied = snapshot
  }

  /** Describes the current records, for a checkpoint or a transfer. */
  capture(): SnapshotMetadata {
    const { index, term } = this.#applied
    invariant(index === this.#raft.logStatus.applied, 'Raft knows what has been applied')
    return { index, term, configuration: this.#raft.configuration }
  }
}
