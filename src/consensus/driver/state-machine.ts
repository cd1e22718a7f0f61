/** A committed entry as passed to the state machine. */
export interface AppliedEntry {
  readonly index: number
  readonly term: number
  /**
   * The proposed payload. Empty for a leader's first entry and for membership changes that do not
   * involve the state machine.
   */
  readonly payload: Buffer
  /** The proposer's attachment. Undefined unless proposed by this process. */
  readonly attachment: unknown
  /** True if the proposer is in this process, but no longer waits. */
  readonly settled?: boolean
  /** Resolves the proposer's promise, if the proposer is in this process. `result` may be a promise. */
  respond(result: unknown): void
  /** Rejects the proposer's promise. The entry still counts as applied. */
  reject(error: Error): void
}

/**
 * The replicated state machine. The node calls `apply` with every committed entry, once and in
 * order. It never makes two calls at a time, and does not call `apply` or `capture` while a
 * snapshot is being installed.
 */
export interface StateMachine {
  /**
   * `on-disk`: the state machine persists its own state, up to {@link durableIndex}. `in-memory`:
   * the node snapshots the state, if it has a data directory.
   */
  readonly persistence: 'on-disk' | 'in-memory'
  /** The last applied index, or 0. At startup, the stored value. */
  readonly appliedIndex: number
  /** The last durably applied index. Later log entries must be retained. */
  readonly durableIndex: number
  /** An applied entry that other members may not understand. One that lacks it gets a snapshot. */
  readonly localOnlyIndex?: number | undefined
  /** The size of an in-memory state. It may shrink without a new entry. */
  readonly sizeBytes?: number | undefined
  /** Calls `listener` whenever {@link durableIndex} changes. Only one listener is supported. */
  onDurable(listener: (index: number) => void): void
  /**
   * Applies entries. Afterwards `appliedIndex` must be the index of the last one, even if its
   * payload is empty. Must call `respond` or `reject` once for every entry with a payload. If this
   * throws, the node stops.
   */
  apply(entries: readonly AppliedEntry[]): void | Promise<void>
  /**
   * Validates a forwarded payload before it is proposed, since an entry that cannot be applied
   * would stop every member. Returns the problem, or undefined. If omitted, all payloads are valid.
   */
  validate?(payload: Buffer): string | undefined
  /** Captures the current state synchronously. Later calls to `apply` do not affect the capture. */
  capture(): SnapshotCapture
  /**
   * Builds a state from a snapshot without changing the current one. The data may come from a peer;
   * if it is invalid, this rejects and cleans up.
   * @throws MetastoreError `data-corrupt`, `no-space`, `disk-failed`, or an error from `source`
   */
  restore(source: SnapshotSource): Promise<RestoredState>
  /**
   * The {@link SnapshotSource.metadata} of the last installed snapshot. An on-disk state machine
   * must persist it with the state. Undefined if no snapshot from a peer has been installed.
   */
  readonly snapshotMetadata?: Buffer | undefined
}

/** A state restored from a snapshot but not yet in use. The owner must call `discard`. */
export interface RestoredState {
  /**
   * Replaces the current state. A state machine on disk does so durably: after a crash it has
   * either the old state or the new one. Afterwards `appliedIndex` is `source.index`.
   * @throws MetastoreError `disk-failed`: it is unknown which state is stored
   */
  install(): Promise<void>
  /** Frees the state, unless it was installed. Idempotent. */
  discard(): Promise<void>
}

/** A point-in-time view of the state, for writing a snapshot. The owner must call `close`. */
export interface SnapshotCapture {
  /** The last index that was applied to it. */
  readonly index: number
  /** The state in chunks of 1 byte to 16 MiB. Can be read once. */
  readonly chunks: AsyncIterable<Buffer>
  /** Idempotent. */
  close(): void
}

/** A snapshot to be restored. Its chunks are those of the {@link SnapshotCapture}. */
export interface SnapshotSource {
  readonly index: number
  readonly term: number
  readonly chunks: AsyncIterable<Buffer>
  /** The node's description of the snapshot, to be stored with the state. */
  readonly metadata?: Buffer | undefined
}
