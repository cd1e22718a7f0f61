import { invariant } from '../../../base/errors/errors.js'
import type { MemberId, Raft, SnapshotMetadata } from '../../../consensus/raft/index.js'
import type { GroupWrite } from '../../../consensus/wal/shared-log.js'
import { DamageError } from '../damage.js'
import type { Records } from '../records/records.js'
import type { ReplicaOptions } from './replica-options.js'
import type { ReplicaState } from './replica-state.js'

/** Unflushed record size that triggers a checkpoint. */
const checkpointBytes = 8 * 1024 * 1024

interface CheckpointerOptions extends Pick<ReplicaOptions, 'unflushed'> {
  readonly raft: Raft
  readonly state: ReplicaState
  readonly records: Records
  readonly store: (write: GroupWrite) => Promise<void>
  readonly isPresent: (member: MemberId) => boolean
  /** See `ReadyLoop.guard`. */
  readonly guard: (step: () => void) => void
  /** Called if a checkpoint fails, unless the cause is damage, which the store reports. */
  readonly onError: (error: unknown) => void
  /** Called after each attempt, which may have made room for appends. */
  readonly onFinished: () => void
}

/** Flushes a replica's new records to its store, so that the log can be compacted. */
export class Checkpointer {
  readonly #options: CheckpointerOptions
  /** The last log index covered by the record store. */
  #index: number
  #running: Promise<void> | undefined
  #installed: { readonly stored: Promise<void>; readonly firstOffset: number } | undefined

  constructor(options: CheckpointerOptions) {
    this.#options = options
    this.#index = options.state.applied.index
  }

  /** Memory used by unflushed records. */
  get newBytes(): number {
    return this.#options.records.newBytes
  }

  /** Whether new entries must wait for a flush. */
  get isBehind(): boolean {
    return this.#options.unflushed.isExcessive(this.newBytes)
  }

  /** The checkpoint in progress, if any. Never rejects. */
  get running(): Promise<void> | undefined {
    return this.#running
  }

  /** Starts a checkpoint, or joins the one in progress. Never rejects. */
  makeCheckpoint(): Promise<void> {
    const { guard, onError, onFinished } = this.#options
    this.#running ??= this.#flush()
      .catch((error: unknown) => {
        if (!(error instanceof DamageError)) onError(error)
      })
      .finally(() => {
        this.#running = undefined
        guard(onFinished)
      })
    return this.#running
  }

  /** Called after each batch is applied. */
  afterApply(): void {
    const { newBytes, removedBytes } = this.#options.records
    if (Math.max(newBytes, removedBytes) >= checkpointBytes) void this.makeCheckpoint()
  }

  /** Frees the disk space of removed records without waiting for more to accumulate. */
  freeRemoved(): void {
    if (this.#options.records.removedBytes > 0) void this.makeCheckpoint()
  }

  /** Records from the leader have replaced the log. `stored` resolves when that is durable. */
  transferInstalled({ index }: SnapshotMetadata, stored: Promise<void>): void {
    invariant(index > this.#index, 'a transfer is ahead of the last checkpoint')
    this.#index = index
    this.#installed = { stored, firstOffset: this.#options.records.firstOffset }
  }

  /** Waits until the last transfer is durable, then frees the records that it made obsolete. */
  async finishTransfer(): Promise<void> {
    const { stored, firstOffset = 0 } = this.#installed ?? {}
    await stored
    await this.#options.records.reclaimBefore(firstOffset)
  }

  async #flush(): Promise<void> {
    const { raft, state, records, store, guard } = this.#options
    const flushed = await records.flush(() => state.capture())
    const { captured: snapshot, firstOffset } = flushed
    // A transfer from the leader may have superseded this checkpoint.
    if (state.isStopped || snapshot.index <= this.#index) return
    invariant(snapshot.index <= state.applied.index, 'a checkpoint covers only applied entries')
    const before = this.#index
    this.#index = snapshot.index
    const checkpoint = { snapshot, state: flushed.state, replacesLog: false }
    await store({ checkpoint, entries: [], hardState: undefined, mustSync: true })
    guard(() => raft.compact(this.#compactIndex(before, snapshot.index)))
    if (!state.isStopped && firstOffset > 0) await records.reclaimBefore(firstOffset)
  }

  /** Retains enough entries for slightly lagging followers to catch up from the log. */
  #compactIndex(before: number, checkpoint: number): number {
    const { raft, isPresent } = this.#options
    const present = raft.progress().filter(({ id }) => isPresent(id))
    const slowest = Math.min(checkpoint, ...present.map(({ match }) => match))
    return slowest > before ? slowest : checkpoint
  }
}
