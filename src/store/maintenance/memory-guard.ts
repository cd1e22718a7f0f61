import { CancelSource } from '../../base/async/cancel-signal.js'
import { startJob } from '../../base/async/jobs.js'
import { program } from '../../base/caller.js'
import { isUnavailable } from '../../base/errors/error-kinds.js'
import { MetastoreError } from '../../base/errors/errors.js'
import { logBackgroundError } from '../../base/logging/logger.js'
import { AlarmAction, AlarmRequest, AlarmType } from '../../wire/index.js'
import type { StoreContext } from '../context.js'
import { footprintOfLease } from '../mvcc/index.js'
import type { MemoryStatus } from '../store.js'
import { budgetOf, type MemoryLimits, needsCompaction } from './data-limit.js'
import { isMemoryAlarm, memoryAlarmId, ownerOf } from './memory-alarms.js'

/** Large values can fill the memory engine within a second, so writes trigger checks too. */
const busyCheckMs = 10
/** A container's limit can change while it runs. */
const limitsReadMs = 10_000
const warningIntervalMs = 3_600_000
/** Fractions of the budget. The gap below 1 keeps the alarm from flapping. */
const clearsBelow = 0.9
const warnsFrom = 0.8

export function isMemoryLow({ usedBytes, budgetBytes }: MemoryStatus): boolean {
  return usedBytes >= budgetBytes * warnsFrom
}

export type MemoryWarning = 'history' | 'low' | 'full'

export interface MemoryOptions {
  readonly limits: () => MemoryLimits
  /** Called at most hourly for each kind, and for `full` again with each new alarm. */
  readonly onWarning: (warning: MemoryWarning, status: MemoryStatus) => void
}

export interface MemoryGuardParts
  extends Pick<
    StoreContext,
    'state' | 'node' | 'proposer' | 'members' | 'clock' | 'nextTurn' | 'logger'
  > {
  readonly memberId: bigint
  readonly memory: MemoryOptions | undefined
  readonly hasAutoCompaction: boolean
  /** If so, a large history needs no operator. */
  readonly compactsEarly: () => boolean
}

/**
 * Raises NOSPACE while this member's data exceeds its memory budget. Only the decision is local:
 * the alarm goes through the log, so all members reject the same writes.
 */
export class MemoryGuard {
  readonly #parts: MemoryGuardParts
  readonly #alarmId: bigint
  readonly #closing = new CancelSource()
  readonly #warnedMs = new Map<MemoryWarning, number>()
  #limits: MemoryLimits
  #limitsMs: number
  #compactedMs: number
  #checkedMs = Number.NEGATIVE_INFINITY
  #isChanging = false

  constructor(parts: MemoryGuardParts) {
    const { clock, memory, state } = parts
    this.#parts = parts
    this.#alarmId = memoryAlarmId(parts.memberId)
    this.#limits = memory?.limits() ?? {
      availableBytes: Number.POSITIVE_INFINITY,
      heapBytes: Number.POSITIVE_INFINITY,
      rowCacheBytes: 0,
    }
    this.#limitsMs = clock.nowMs()
    this.#compactedMs = clock.nowMs()
    state.onCompaction(() => {
      this.#compactedMs = clock.nowMs()
    })
    if (memory === undefined) return
    startJob('checking memory', { clock, signal: this.#closing, run: () => this.#poll(memory) })
  }

  get budgetBytes(): number {
    return budgetOf(this.#parts.state.keyValues.footprint, this.#limits)
  }

  /** The number of leases that would raise the alarm in an otherwise empty store. */
  get leaseCapacity(): number {
    return Math.floor(budgetOf(footprintOfLease, this.#limits) / footprintOfLease.totalBytes)
  }

  status(): MemoryStatus {
    const { footprint, alarms } = this.#parts.state.keyValues
    const budgetBytes = budgetOf(footprint, this.#limits)
    return {
      availableBytes: this.#limits.availableBytes,
      budgetBytes,
      usedBytes: footprint.totalBytes,
      historyBytes: footprint.historyBytes,
      needsCompaction:
        !this.#parts.compactsEarly() &&
        needsCompaction(footprint, budgetBytes, this.#uncompactedMs()),
      alarms: alarms.list().filter(isMemoryAlarm).length,
    }
  }

  /** Call after each new revision. */
  grown(): void {
    const { clock, memory } = this.#parts
    if (memory !== undefined && clock.nowMs() - this.#checkedMs >= busyCheckMs) this.#check()
  }

  /** Idempotent. */
  close(): void {
    this.#closing.abort(new MetastoreError('server-stopped'))
  }

  #uncompactedMs(): number {
    const { clock, state, hasAutoCompaction } = this.#parts
    if (hasAutoCompaction) return 0
    return state.compactedRevision > 0
      ? clock.nowMs() - this.#compactedMs
      : Number.POSITIVE_INFINITY
  }

  #poll(memory: MemoryOptions): void {
    const { clock } = this.#parts
    if (clock.nowMs() - this.#limitsMs >= limitsReadMs) {
      this.#limits = memory.limits()
      this.#limitsMs = clock.nowMs()
    }
    this.#check()
    if (this.#obsoleteAlarm() !== undefined) void this.#change(() => this.#clear())
  }

  #check(): void {
    const { clock, state } = this.#parts
    this.#checkedMs = clock.nowMs()
    const status = this.status()
    const isFull = status.usedBytes >= status.budgetBytes
    if (status.needsCompaction) this.#warn('history', status)
    if (isFull) this.#warn('full', status)
    else if (isMemoryLow(status)) this.#warn('low', status)
    if (!isFull) return
    const alarms = state.keyValues.alarms.list(AlarmType.NOSPACE)
    if (alarms.some(({ memberId }) => memberId === this.#alarmId)) return
    void this.#change(() => this.#propose(AlarmAction.ACTIVATE, this.#alarmId))
  }

  #warn(warning: MemoryWarning, status: MemoryStatus): void {
    const lastMs = this.#warnedMs.get(warning) ?? Number.NEGATIVE_INFINITY
    if (this.#checkedMs - lastMs < warningIntervalMs) return
    this.#warnedMs.set(warning, this.#checkedMs)
    this.#parts.memory?.onWarning(warning, status)
  }

  /** This member's alarm once memory is free, or on the leader that of a former member. */
  #obsoleteAlarm(): bigint | undefined {
    const { state, members, node } = this.#parts
    const alarms = state.keyValues.alarms.list().filter(isMemoryAlarm)
    return alarms.find((alarm) => {
      if (alarm.memberId !== this.#alarmId) {
        return node.status().state === 'leader' && ownerOf(alarm, members) === undefined
      }
      const { usedBytes, budgetBytes } = this.status()
      return usedBytes < budgetBytes * clearsBelow && !state.keyValues.canSweep
    })?.memberId
  }

  async #clear(): Promise<void> {
    // A member that is catching up has yet to see the data that it must hold.
    await this.#parts.node.readIndex({ signal: this.#closing })
    const alarmId = this.#obsoleteAlarm()
    if (alarmId === undefined) return
    await this.#propose(AlarmAction.DEACTIVATE, alarmId)
    if (alarmId === this.#alarmId) this.#warnedMs.delete('full')
  }

  async #propose(action: AlarmRequest['action'], memberId: bigint): Promise<void> {
    const alarm = AlarmRequest.create({ action, memberId, alarm: AlarmType.NOSPACE })
    await this.#parts.proposer.propose({ alarm }, { signal: this.#closing, caller: program })
  }

  /** Runs one change at a time. A later check repeats one that fails. */
  async #change(change: () => Promise<void>): Promise<void> {
    if (this.#isChanging || this.#closing.aborted) return
    this.#isChanging = true
    try {
      // The caller may be in the middle of applying entries.
      await this.#parts.nextTurn()
      await change()
    } catch (error) {
      if (isUnavailable(error) || this.#closing.aborted) return
      logBackgroundError(this.#parts.logger, 'changing the memory alarm', error)
    } finally {
      this.#isChanging = false
    }
  }
}
