import { CancelSource } from '../../../base/async/cancel-signal.js'
import { MetastoreError } from '../../../base/errors/errors.js'
import { logBackgroundError } from '../../../base/logging/logger.js'
import type { LogPosition, MemberId, Message, Raft } from '../../raft/index.js'
import type { NodeContext } from '../context.js'
import type { SnapshotCapture } from '../state-machine.js'
import type { PeerMessage, SnapshotRequest } from '../transport.js'
import { encodeSnapshotStream } from './snapshot-store.js'

/**
 * Maximum number of concurrent transfers. Each holds a view of the state open and uses disk and
 * network bandwidth.
 */
const maxTransfers = 2
/** Delay before resending a rejected snapshot, for example after a full disk. */
const retryDelayMs = 1_000
/**
 * A transfer is canceled if the receiver neither reads a chunk nor reports progress for this long.
 */
const progressTimeoutMs = 60_000

interface SnapshotSenderOptions
  extends Pick<NodeContext, 'raft' | 'clock' | 'stateMachine' | 'transport' | 'logger'> {
  /** The last applied entry; undefined while entries are being applied. */
  readonly appliedIfIdle: () => LogPosition | undefined
  /** Called when a transfer finishes, after which Raft may have pending work. */
  readonly onEnded: () => void
}

interface Transfer {
  readonly term: number
  readonly capture: SnapshotCapture
  readonly source: CancelSource
  progressAtMs: number
}

/** Sends snapshots from the leader: at most one per follower and {@link maxTransfers} in total. */
export class SnapshotSender {
  readonly #options: SnapshotSenderOptions
  readonly #waiting = new Set<MemberId>()
  readonly #transfers = new Map<MemberId, Transfer>()
  readonly #retryAtMs = new Map<MemberId, number>()
  readonly #pending = new Set<Promise<void>>()
  readonly #recovering: RecoveringFollowers
  #stopped = false

  constructor(options: SnapshotSenderOptions) {
    this.#options = options
    this.#recovering = new RecoveringFollowers(options.raft)
  }

  /**
   * The oldest index from which a follower resumes after its snapshot, or Infinity. The log must be
   * retained from there.
   */
  get oldestNeededIndex(): number {
    let oldest = this.#recovering.oldestNeededIndex
    for (const { capture } of this.#transfers.values()) oldest = Math.min(oldest, capture.index)
    return oldest
  }

  /** Starts transfers to these members, now or as soon as possible. */
  request(members: readonly MemberId[]): void {
    for (const member of members) this.#waiting.add(member)
    this.#startTransfersIfIdle()
  }

  /** Called between apply batches. `applied` is the last applied entry. */
  startTransfers(applied: LogPosition): void {
    if (this.#waiting.size === 0 || this.#stopped) return
    const nowMs = this.#options.clock.nowMs()
    for (const to of this.#waiting) {
      if (this.#transfers.size >= maxTransfers) return
      if (this.#transfers.has(to) || nowMs < (this.#retryAtMs.get(to) ?? 0)) continue
      this.#waiting.delete(to)
      if (this.#isNeeded(to)) this.#startTransfer(to, applied, nowMs)
    }
  }

  /** Starts sending the snapshot for each `snapshot-request` and returns the remaining messages. */
  sendSnapshotsAmong(messages: readonly Message[]): readonly PeerMessage[] {
    if (this.#transfers.size === 0) return messages
    const others: Message[] = []
    for (const message of messages) {
      if (message.type === 'snapshot-request') this.#send(message)
      else others.push(message)
    }
    return others
  }

  /** Called on every tick. Cancels stalled transfers and starts queued ones. */
  tick(nowMs: number): void {
    for (const { source, progressAtMs } of this.#transfers.values()) {
      if (nowMs - progressAtMs < progressTimeoutMs) continue
      source.abort(new MetastoreError('request-timed-out'))
    }
    this.#recovering.tick(nowMs)
    this.#startTransfersIfIdle()
  }

  /** Cancels all transfers. */
  leadershipLost(): void {
    this.#waiting.clear()
    this.#retryAtMs.clear()
    this.#recovering.clear()
    const reason = new MetastoreError('leader-changed')
    for (const { source } of this.#transfers.values()) source.abort(reason)
  }

  /** Cancels all transfers and waits for them to finish. Idempotent. */
  async close(): Promise<void> {
    this.#stopped = true
    this.leadershipLost()
    await Promise.all(this.#pending)
  }

  #startTransfersIfIdle(): void {
    const applied = this.#waiting.size === 0 ? undefined : this.#options.appliedIfIdle()
    if (applied !== undefined) this.startTransfers(applied)
  }

  #isNeeded(to: MemberId): boolean {
    return this.#options.raft.progress().some(({ id, state }) => id === to && state === 'snapshot')
  }

  #startTransfer(to: MemberId, { index, term }: LogPosition, nowMs: number): void {
    const { raft, stateMachine } = this.#options
    const capture = stateMachine.capture()
    const source = new CancelSource()
    this.#transfers.set(to, { term: raft.status().term, capture, source, progressAtMs: nowMs })
    raft.sendSnapshot(to, { index, term, configuration: raft.configuration })
  }

  #send(request: SnapshotRequest): void {
    const transfer = this.#transfers.get(request.to)
    if (transfer === undefined || transfer.capture.index !== request.snapshot.index) return
    const pending = this.#carryOut(request, transfer).finally(() => this.#pending.delete(pending))
    this.#pending.add(pending)
  }

  async #carryOut(request: SnapshotRequest, transfer: Transfer): Promise<void> {
    const { transport, logger, clock } = this.#options
    const { to, snapshot } = request
    let arrived = false
    try {
      const encoded = encodeSnapshotStream(snapshot, transfer.capture.chunks)
      const chunks = this.#withProgress(transfer, encoded)
      await transport?.sendSnapshot(request, chunks, transfer.source, () => {
        transfer.progressAtMs = clock.nowMs()
      })
      arrived = true
    } catch (error) {
      this.#retryAtMs.set(to, clock.nowMs() + retryDelayMs)
      if (!this.#stopped)
        logBackgroundError(logger, `sending a snapshot to member ${to.toString(16)}`, error)
    } finally {
      transfer.capture.close()
      this.#transfers.delete(to)
    }
    if (this.#stopped) return
    if (this.#options.raft.status().term === transfer.term) {
      this.#options.raft.reportSnapshot(to, arrived)
      if (arrived) this.#recovering.add(to, snapshot.index, clock.nowMs())
    }
    this.#options.onEnded()
  }

  async *#withProgress(transfer: Transfer, chunks: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
    for await (const chunk of chunks) {
      if (transfer.source.aborted) throw transfer.source.reason
      transfer.progressAtMs = this.#options.clock.nowMs()
      yield chunk
    }
  }
}

/** How long a recovering follower may make no progress before the log is no longer kept for it. */
const recoveryTimeoutMs = 10_000

interface RecoveringFollower {
  /** The last index the follower is known to have. */
  matchIndex: number
  progressAtMs: number
  /** The last index of the log at the previous tick. */
  targetIndex: number
}

/**
 * Followers catching up on entries written during their snapshot transfer. These may exceed normal
 * retention, and dropping them would force another snapshot.
 */
class RecoveringFollowers {
  readonly #raft: Raft
  readonly #members = new Map<MemberId, RecoveringFollower>()

  constructor(raft: Raft) {
    this.#raft = raft
  }

  /** The oldest index that any of these followers needs, or Infinity. */
  get oldestNeededIndex(): number {
    let oldest = Number.POSITIVE_INFINITY
    if (this.#members.size === 0) return oldest
    for (const { id, match } of this.#raft.progress()) {
      const follower = this.#members.get(id)
      if (follower === undefined || match >= follower.targetIndex) continue
      oldest = Math.min(oldest, Math.max(match, follower.matchIndex))
    }
    return oldest
  }

  add(member: MemberId, matchIndex: number, nowMs: number): void {
    const targetIndex = this.#raft.status().lastIndex
    this.#members.set(member, { matchIndex, progressAtMs: nowMs, targetIndex })
  }

  /**
   * Removes followers that have caught up with the previous tick, make no progress, or need another
   * snapshot.
   */
  tick(nowMs: number): void {
    if (this.#members.size === 0) return
    const { lastIndex } = this.#raft.status()
    const progress = new Map(this.#raft.progress().map((one) => [one.id, one]))
    for (const [id, follower] of this.#members) {
      const { match = 0, state = 'snapshot' } = progress.get(id) ?? {}
      if (match > follower.matchIndex) {
        follower.matchIndex = match
        follower.progressAtMs = nowMs
      }
      const stalled = nowMs - follower.progressAtMs >= recoveryTimeoutMs
      if (state === 'snapshot' || stalled || match >= follower.targetIndex) this.#members.delete(id)
      follower.targetIndex = lastIndex
    }
  }

  clear(): void {
    this.#members.clear()
  }
}
