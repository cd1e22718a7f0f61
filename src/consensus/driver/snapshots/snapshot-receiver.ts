import { abortable, CancelSource } from '../../../base/async/cancel-signal.js'
import { isNoSpace } from '../../../base/disk/io-errors.js'
import { invariant, MetastoreError } from '../../../base/errors/errors.js'
import type { Clock } from '../../../base/time/clock.js'
import { noMember } from '../../raft/index.js'
import type { NodeContext } from '../context.js'
import type { RestoredState } from '../state-machine.js'
import type { SnapshotRequest } from '../transport.js'
import { decodeSnapshotStream, encodeSnapshotMetadata } from './snapshot-store.js'

interface SnapshotReceiverOptions
  extends Pick<NodeContext, 'raft' | 'snapshots' | 'clock' | 'stateMachine' | 'onDropped'> {
  /** Passes a `snapshot-request` to Raft without its data. */
  readonly step: (request: SnapshotRequest) => void
  /**
   * Called when a snapshot can be submitted to Raft. {@link SnapshotReceiver.submitStaged} must
   * follow soon.
   */
  readonly onStaged: () => void
}

interface Staged {
  readonly incoming: IncomingSnapshot
  readonly state: RestoredState
  resolve(): void
  reject(error: unknown): void
}

/**
 * Receives snapshots from the leader. A snapshot is staged (stored and verified alongside the
 * current state), then submitted to Raft. If accepted, it replaces the state and then the log.
 *
 * One snapshot is received at a time. A new request cancels an incomplete one, because the leader
 * only resends after a failure. A complete one is always installed, even across leader changes;
 * otherwise a member slower than the leader's timeout would never catch up.
 */
export class SnapshotReceiver {
  readonly #options: SnapshotReceiverOptions
  #current: IncomingSnapshot | undefined
  /** Cancels the request queued behind the current one. */
  #waiting: CancelSource | undefined
  #staged: Staged | undefined
  #submitted: Staged | undefined
  #installing: Promise<void> | undefined
  /** The index of the last snapshot that did not fit on the disk. */
  #unstoredIndex = 0
  #stopped = false

  constructor(options: SnapshotReceiverOptions) {
    this.#options = options
  }

  /** See {@link PeerReceiver.receiveSnapshot}. */
  async receive(
    request: SnapshotRequest,
    chunks: AsyncIterable<Buffer>,
    onProgress: () => void = () => {},
  ): Promise<void> {
    const { raft, clock } = this.#options
    const problem = raft.validate(request)
    if (problem !== undefined) {
      this.#options.onDropped?.(request, problem)
      throw rejection(problem)
    }
    while (this.#current !== undefined)
      await this.#waitForCurrent(this.#current, request, onProgress)
    if (this.#stopped) throw new MetastoreError('server-stopped')
    const { term, commit } = raft.status()
    if (request.term < term || request.snapshot.index <= commit) {
      this.#options.step(request)
      await chunks[Symbol.asyncIterator]().return?.()
      if (request.term < term) throw new MetastoreError('leader-changed')
      return
    }
    const incoming = new IncomingSnapshot(request, clock, onProgress)
    this.#current = incoming
    const processing = this.#process(incoming, chunks)
    incoming.ended = processing.catch(() => {})
    await processing
  }

  /** Cancels the incoming snapshot, unless Raft has it already. */
  reject(problem: string): void {
    if (this.#current !== undefined) this.#cancel(this.#current, rejection(problem))
  }

  /** Called on every tick. Reports progress to the sender. */
  tick(nowMs: number): void {
    this.#current?.tick(nowMs)
  }

  /** Set until this member has caught up with a snapshot for which it had no space. */
  get spaceError(): MetastoreError | undefined {
    const index = this.#unstoredIndex
    const isBehind = index > 0 && index > this.#options.raft.logStatus.commit
    return isBehind ? new MetastoreError('no-space') : undefined
  }

  /** Whether a snapshot can be submitted to Raft. */
  get hasStaged(): boolean {
    return this.#staged !== undefined && this.#requestOf(this.#staged) !== undefined
  }

  /** Submits the staged snapshot to Raft. Called when nothing is being applied or installed. */
  submitStaged(): void {
    const staged = this.#staged
    const request = staged === undefined ? undefined : this.#requestOf(staged)
    if (staged === undefined || request === undefined) return
    this.#staged = undefined
    staged.incoming.isSubmitted = true
    this.#submitted = staged
    this.#options.raft.step(request)
  }

  /** Installs the submitted snapshot. Called when a Ready contains it. */
  install(): Promise<void> {
    invariant(this.#submitted !== undefined, 'Raft installs only submitted snapshots')
    this.#installing = this.#submitted.state.install()
    return this.#installing
  }

  /** Called after every Ready. Releases a submitted snapshot that Raft did not need. */
  readyProcessed(): void {
    if (this.#submitted !== undefined && this.#installing === undefined) this.installed()
  }

  /** Called once the snapshot is installed and has durably replaced the log. */
  installed(): void {
    this.#submitted?.resolve()
    this.#submitted = undefined
    this.#installing = undefined
  }

  /** Cancels any unsubmitted snapshot and waits for pending work. Idempotent. */
  async close(): Promise<void> {
    this.#stopped = true
    const error = new MetastoreError('server-stopped')
    if (this.#current !== undefined) this.#cancel(this.#current, error)
    await this.#installing?.catch(() => {})
    this.#submitted?.reject(error)
    await this.#current?.ended
  }

  /** Resolves when the current snapshot has finished and the new request can proceed. */
  async #waitForCurrent(
    current: IncomingSnapshot,
    request: SnapshotRequest,
    onProgress: () => void,
  ): Promise<void> {
    const superseded = new MetastoreError('leader-changed')
    if (request.term < current.request.term) throw superseded
    if (!current.isComplete) {
      this.#cancel(current, superseded)
      await current.ended
      return
    }
    this.#waiting?.abort(superseded)
    const waiting = new CancelSource()
    this.#waiting = waiting
    current.onProgress = onProgress
    await abortable(current.ended, waiting)
    this.#waiting = undefined
    const { commit } = this.#options.raft.status()
    const installed = current.request.snapshot.index <= commit
    if (!installed || this.#stopped || request.snapshot.index <= commit) return
    // The leader then probes for the missing entries, which are usually still in its log.
    const message = 'snapshot rejected: another snapshot was just installed'
    throw new MetastoreError('leader-changed', message)
  }

  /**
   * Returns the request to submit to Raft, or undefined while no leader is known. Raft ignores
   * stale terms, but the snapshot is committed and valid under any later leader, so it is
   * attributed to the current one. If this member is the leader, Raft ignores it.
   */
  #requestOf({ incoming: { request } }: Staged): SnapshotRequest | undefined {
    const { id, term, leaderId } = this.#options.raft.status()
    if (request.term >= term || leaderId === id) return request
    return leaderId === noMember ? undefined : { ...request, term, from: leaderId }
  }

  #cancel(incoming: IncomingSnapshot, error: MetastoreError): void {
    if (incoming.isSubmitted) return
    incoming.source.abort(error)
    if (this.#staged?.incoming !== incoming) return
    this.#staged.reject(error)
    this.#staged = undefined
  }

  async #process(incoming: IncomingSnapshot, chunks: AsyncIterable<Buffer>): Promise<void> {
    let state: RestoredState | undefined
    try {
      const decoded = decodeSnapshotStream(incoming.request.snapshot, incoming.received(chunks))
      state = await this.#stage(incoming, decoded)
      incoming.noteProgress()
      await this.#waitForInstallation(incoming, state)
    } catch (error) {
      if (isNoSpace(error)) this.#unstoredIndex = incoming.request.snapshot.index
      throw error
    } finally {
      await state?.discard()
      this.#current = undefined
    }
  }

  async #stage(incoming: IncomingSnapshot, chunks: AsyncIterable<Buffer>): Promise<RestoredState> {
    const { stateMachine, snapshots } = this.#options
    const { snapshot } = incoming.request
    const { index, term } = snapshot
    if (snapshots === undefined) {
      const metadata = encodeSnapshotMetadata(snapshot)
      return stateMachine.restore({ index, term, chunks, metadata })
    }
    const stored = await snapshots.stage(snapshot, chunks)
    let state: RestoredState | undefined
    try {
      await stored.load(async (source) => {
        const read = incoming.stored(source.chunks)
        state = await stateMachine.restore({ ...source, chunks: read })
      })
    } catch (error) {
      await stored.discard()
      throw error
    }
    return {
      install: async () => {
        await stored.publish()
        await state?.install()
      },
      discard: async () => {
        await state?.discard()
        await stored.discard()
      },
    }
  }

  /** Stages the snapshot and resolves once it is installed or no longer needed. */
  #waitForInstallation(incoming: IncomingSnapshot, state: RestoredState): Promise<void> {
    if (incoming.source.aborted) throw incoming.source.reason
    return new Promise((resolve, reject) => {
      this.#staged = { incoming, state, resolve, reject }
      this.#options.onStaged()
    })
  }
}

function rejection(problem: string): MetastoreError {
  return new MetastoreError('malformed-message', `snapshot rejected: ${problem}`)
}

/** How often progress is reported. The sender's timeout is a multiple of this. */
const reportIntervalMs = 5_000
/**
 * Progress reports stop if no chunk or step completes for this long. Syncing a large file can take
 * minutes.
 */
const maxStepMs = 600_000

/** A snapshot that is being received. */
class IncomingSnapshot {
  readonly #clock: Clock
  /** Aborts when the snapshot is canceled. */
  readonly source = new CancelSource()
  /** Whether all chunks have arrived, after which the sender is no longer needed. */
  isComplete = false
  /** Whether it has been submitted to Raft, after which it cannot be canceled. */
  isSubmitted = false
  ended: Promise<void> = Promise.resolve()
  /** When the last chunk or step completed. Undefined while waiting for the sender. */
  #progressAtMs: number | undefined
  #reportedAtMs: number

  /** `onProgress` reports progress to the waiting sender. */
  constructor(
    readonly request: SnapshotRequest,
    clock: Clock,
    public onProgress: () => void,
  ) {
    this.#clock = clock
    this.#reportedAtMs = clock.nowMs()
  }

  noteProgress(): void {
    this.#progressAtMs = this.#clock.nowMs()
  }

  tick(nowMs: number): void {
    const progressAtMs = this.#progressAtMs
    if (progressAtMs === undefined || nowMs - progressAtMs >= maxStepMs) return
    if (nowMs - this.#reportedAtMs < reportIntervalMs) return
    this.#reportedAtMs = nowMs
    this.onProgress()
  }

  /**
   * The chunks from the sender. Ends immediately when the snapshot is canceled, even while waiting for
   * a chunk.
   */
  async *received(chunks: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
    const { source } = this
    const iterator = chunks[Symbol.asyncIterator]()
    try {
      for (;;) {
        if (source.aborted) throw source.reason
        this.#progressAtMs = undefined
        // A race with one long-lived promise would keep every chunk in memory.
        const { done, value } = await abortable(iterator.next(), source)
        this.noteProgress()
        if (done === true) {
          this.isComplete = true
          return
        }
        yield value
      }
    } finally {
      iterator.return?.()?.catch(() => {})
    }
  }

  /** Yields the same chunks, read back from disk. */
  async *stored(chunks: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
    for await (const chunk of chunks) {
      if (this.source.aborted) throw this.source.reason
      this.noteProgress()
      yield chunk
    }
  }
}
