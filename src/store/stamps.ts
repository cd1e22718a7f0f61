import type { Caller } from '../base/caller.js'
import { type Command, CommandHeader, Stamp } from '../wire/index.js'
import type { ClusterTime } from './cluster-time.js'
import type { MemberVersions } from './membership/members.js'
import { historyVersion } from './mvcc/release.js'
import type { ReplicatedState } from './replicated-state.js'

/** Clocks that are in sync never lag the last revision by this much. */
const notableLagMs = 60_000

export interface StampsParts {
  readonly time: ClusterTime
  readonly versions: MemberVersions
  readonly state: Pick<ReplicatedState, 'keyValues'>
  /** Called when revision times stop advancing because the last one is in the future. */
  readonly onTimeStalled?: ((aheadMs: number) => void) | undefined
}

/** Whether the command can create a revision. */
export function needsStamp({ put, txn, deleteRange, leaseRevoke, rollback }: Command): boolean {
  return (put ?? txn ?? deleteRange ?? leaseRevoke ?? rollback) !== undefined
}

/** Adds the time, author, address and reason to commands, once every member can record them. */
export class Stamps {
  readonly #parts: StampsParts
  #isRecording = false
  #isStalled = false

  constructor(parts: StampsParts) {
    this.#parts = parts
  }

  /** Whether the state requires {@link historyVersion}. That is permanent. */
  get isRecording(): boolean {
    this.#isRecording ||= this.#parts.versions.isRequired(historyVersion)
    return this.#isRecording
  }

  get isEnabled(): boolean {
    return this.isRecording || this.#parts.versions.allSupport(historyVersion)
  }

  /** Returns undefined if {@link add} can be called right away. */
  ready(): Promise<void> | undefined {
    return this.#parts.time.ready()
  }

  /** The time that a command would get now, or 0 if it is unknown. */
  async timeMs(): Promise<number> {
    await this.ready()
    return this.#parts.time.nowMs()
  }

  /** Call only if {@link isEnabled}. */
  add(command: Command, caller: Caller, reason = caller.reason): void {
    const { user, certificateName, address } = caller
    const author = user ?? certificateName
    command.stamp = Stamp.create({
      timeMs: this.#nowMs(),
      author: author ?? '',
      address: address ?? '',
      reason: reason ?? '',
    })
    if (this.#isRecording) return
    // The first stamps raise the state's required version, which stops an older member.
    command.header = CommandHeader.create({ ...command.header, requiredVersion: historyVersion })
  }

  #nowMs(): number {
    const { time, state, onTimeStalled } = this.#parts
    const nowMs = time.nowMs()
    if (nowMs <= 0) return 0
    const aheadMs = state.keyValues.lastTimeMs - nowMs
    if (aheadMs > notableLagMs && !this.#isStalled) onTimeStalled?.(aheadMs)
    this.#isStalled = aheadMs > notableLagMs
    return nowMs
  }
}
