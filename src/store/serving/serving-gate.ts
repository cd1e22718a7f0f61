import {
  type CancelSignal,
  readCanceledError,
  withLinkedSource,
} from '../../base/async/cancel-signal.js'
import { MetastoreError } from '../../base/errors/errors.js'
import { logBackgroundError } from '../../base/logging/logger.js'
import { pause } from '../../base/time/clock.js'
import type { StoreContext } from '../context.js'
import { recordedMember } from '../mvcc/index.js'

const replayPollMs = 10

interface ServingGateParts
  extends Pick<StoreContext, 'engine' | 'state' | 'node' | 'clock' | 'logger'> {
  readonly memberId: bigint
  readonly requestTimeoutMs: number
}

interface DirectoryOrigin {
  readonly directoryId: bigint
  /** The revision at which the cluster was restored, or 0. */
  readonly restoredRevision: number
}

/**
 * Keeps clients from a member that has never caught up, whose store lacks keys, users and
 * permissions. A member publishes itself only after it has caught up, so its own publication is
 * the proof after a restart.
 */
export class ServingGate {
  /** How many requests have waited in vain. */
  failedCount = 0
  readonly #parts: ServingGateParts
  readonly #listeners = new Set<() => void>()
  #isStopped = false
  /** Set until the directory is known to have its data. */
  #unfilledDirectoryId: bigint | undefined
  #isSettingUp = false
  #isBehind = false

  constructor(parts: ServingGateParts) {
    this.#parts = parts
    parts.state.onMembers(() => this.#checkPublication())
  }

  /** Shuts the gate unless the directory has its data. Call before any client can connect. */
  awaitData({ directoryId, restoredRevision }: DirectoryOrigin): void {
    const { appliedIndex, revision } = this.#parts.state
    // Restored data is complete, although it has no member records.
    if (appliedIndex > 0 && revision <= restoredRevision) return
    this.#unfilledDirectoryId = directoryId
    this.#checkPublication()
    if (this.#parts.node.hasParticipated(this.#parts.memberId)) {
      this.#checkAfterReplay().catch((error: unknown) =>
        logBackgroundError(this.#parts.logger, 'reading the member record', error),
      )
    }
  }

  /** Call once a linearizable read has succeeded. */
  markCaughtUp(): void {
    this.#isBehind = false
    this.#markFilled()
  }

  /** Keeps the gate shut, even with data, until {@link markCaughtUp}. */
  awaitCatchUp(): void {
    this.#isBehind = true
  }

  #markFilled(): void {
    this.#unfilledDirectoryId = undefined
    this.#notify()
  }

  /** Keeps the gate shut, even with data, until {@link finishSetup}. */
  awaitSetup(): void {
    this.#isSettingUp = true
  }

  finishSetup(): void {
    this.#isSettingUp = false
    this.#notify()
  }

  get hasData(): boolean {
    return this.#unfilledDirectoryId === undefined
  }

  /** True from {@link awaitCatchUp} until {@link markCaughtUp}. */
  get isBehind(): boolean {
    return this.#isBehind
  }

  get isOpen(): boolean {
    return this.hasData && !this.#isSettingUp && !this.#isBehind
  }

  /**
   * @throws MetastoreError `no-leader` with etcd's text, after which the clients of every release
   * know that the request had no effect, and try another endpoint
   */
  requireOpen(): void {
    if (!this.isOpen) throw new MetastoreError(this.#isStopped ? 'server-stopped' : 'no-leader')
  }

  /** Like {@link requireOpen}, but first waits for as long as a request waits for a leader. */
  async untilOpen(signal?: CancelSignal): Promise<void> {
    const { clock, requestTimeoutMs } = this.#parts
    await withLinkedSource(signal, async (source) => {
      const wake = () => source.abort(undefined)
      this.whenOpen(wake)
      await pause(clock, requestTimeoutMs, source)
      this.#listeners.delete(wake)
    })
    if (signal?.aborted) throw readCanceledError(signal.reason)
    if (!this.isOpen) this.failedCount++
    this.requireOpen()
  }

  /** Listeners run in order, once the gate opens or the store has closed. */
  whenOpen(listener: () => void): void {
    this.#listeners.add(listener)
    this.#notify()
  }

  /** Rejects the waiting requests. Idempotent. */
  close(): void {
    this.#isStopped = true
    this.#notify()
  }

  /** A crash can lose the commit index of the last entries, so a publication may stay unapplied. */
  async #checkAfterReplay(): Promise<void> {
    const { node, state, clock } = this.#parts
    const { commit } = node.status()
    while (!this.hasData && node.status().state !== 'unknown') {
      if (state.appliedIndex >= commit) return this.#checkPublication(true)
      await pause(clock, replayPollMs, undefined)
    }
  }

  #checkPublication(isInLog = false): void {
    if (this.hasData) return
    const record = recordedMember(this.#parts.engine, this.#parts.memberId)
    // Early releases published no directory.
    if (record?.directoryId && record.directoryId !== this.#unfilledDirectoryId) return
    // Adding a member records it without a name.
    if (record?.name || isInLog) this.#markFilled()
  }

  #notify(): void {
    if (!this.isOpen && !this.#isStopped) return
    for (const listener of this.#listeners) {
      this.#listeners.delete(listener)
      listener()
    }
  }
}
