import { MetastoreError } from '../../base/errors/errors.js'
import type {
  Configuration,
  Entry,
  HardState,
  LogPosition,
  SnapshotMetadata,
} from '../raft/index.js'

/** The members of a group, after a membership change or a snapshot. */
export interface LoggedConfiguration extends Configuration {
  /**
   * Index of the change or snapshot. 0 for the initial configuration, or if the log does not
   * record the index.
   */
  readonly index: number
}

/** A single write, stored in this order: snapshot, entries, hard state, configuration. */
export interface LogWrite {
  /** Replaces the entire preceding log. The state machine must be durable up to this index. */
  readonly snapshot: SnapshotMetadata | undefined
  /** Replaces any existing entries from the first one's index onward. */
  readonly entries: readonly Entry[]
  readonly hardState: HardState | undefined
  /** Present when a membership change was applied. */
  readonly configuration: LoggedConfiguration | undefined
  /** False if this write holds only a new commit index that may safely be lost in a crash. */
  readonly mustSync: boolean
}

/** Location of a torn write that was discarded during recovery. */
export interface TornTail {
  readonly file: string
  readonly offset: number
}

/** The contents of a log after recovery. */
export interface RecoveredLog {
  readonly hardState: HardState
  /** May come from an entry after the applied index. */
  readonly configuration: LoggedConfiguration
  /** The last entry that the state machine has applied. */
  readonly applied: LogPosition
  /** The entry just before `entries`; never after the applied one. */
  readonly previous: LogPosition
  /** The retained applied entries followed by all unapplied entries, without gaps. */
  readonly entries: readonly Entry[]
  /** Present if a crash interrupted the last write. Nothing in it was acknowledged. */
  readonly tornTail: TornTail | undefined
}

/** Consecutive committed entries, and the entry before them. */
export interface CommittedEntries {
  readonly previous: LogPosition
  readonly entries: readonly Entry[]
}

/** Reads committed entries back from the disk, in order. */
export interface CommittedReader {
  /**
   * Does one bounded read and returns the next entries up to `applied`, possibly none yet. Returns
   * undefined if they are no longer in the log. Calls must not overlap.
   * @throws MetastoreError `log-corrupt`; a system error
   */
  read(applied: number): Promise<CommittedEntries | undefined>
}

/** Stores a Raft member's entries and hard state. Must not be shared. */
export interface LogStorage {
  /**
   * Appends in order and resolves once the write is durable. Appends made during a write are
   * batched. The caller must not modify the entries afterwards.
   *
   * On a full disk, waits for space if the log has a `WriteStall`, until that is closed.
   * After a failure, this and all later appends reject with a MetastoreError: `no-space` if the
   * disk was full and nothing was written, `disk-failed` if the write may be partial, or
   * `server-stopped` after close.
   */
  append(write: LogWrite): Promise<void>
  /**
   * Removes entries up to `index`, but stops once the full segments fit in `keepBytes` (default 0).
   * The state machine must be durable up to that index.
   */
  compact(index: number, keepBytes?: number): Promise<void>
  /** Returns a reader of the entries after the committed `index`; undefined if they are removed. */
  readAfter(index: number): CommittedReader | undefined
  /** Log growth: the unapplied bytes at startup plus all bytes written since. */
  readonly appendedBytes: number
  /** Waits for pending writes and closes the files. Idempotent. */
  close(): Promise<void>
}

/** The log of a member without a data directory: it stores nothing, and appends resolve immediately. */
export class MemoryLogStorage implements LogStorage {
  #appended = 0
  #closed = false

  get appendedBytes(): number {
    return this.#appended
  }

  append({ entries }: LogWrite): Promise<void> {
    for (const { data } of entries) this.#appended += data.byteLength
    return this.#closed ? Promise.reject(new MetastoreError('server-stopped')) : Promise.resolve()
  }

  compact(): Promise<void> {
    return Promise.resolve()
  }

  readAfter(): undefined {
    return undefined
  }

  close(): Promise<void> {
    this.#closed = true
    return Promise.resolve()
  }
}
