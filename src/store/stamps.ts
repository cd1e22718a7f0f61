import type { Caller } from '../base/caller.js'
import { type Command, CommandHeader, Stamp } from '../wire/index.js'
import type { ClusterTime } from './cluster-time.js'
import type { MemberVersions } from './membership/members.js'
import { historyVersion } from './mvcc/release.js'

/** Whether the command can create a revision. */
export function needsStamp({ put, txn, deleteRange, leaseRevoke, rollback }: Command): boolean {
  return (put ?? txn ?? deleteRange ?? leaseRevoke ?? rollback) !== undefined
}

/** Adds the time, author, address and reason to commands, once every member can record them. */
export class Stamps {
  readonly #time: ClusterTime
  readonly #versions: MemberVersions
  /** Whether the state requires {@link historyVersion}. That is permanent. */
  #isRecording = false

  constructor(time: ClusterTime, versions: MemberVersions) {
    this.#time = time
    this.#versions = versions
  }

  get isEnabled(): boolean {
    this.#isRecording ||= this.#versions.isRequired(historyVersion)
    return this.#isRecording || this.#versions.allSupport(historyVersion)
  }

  /** Returns undefined if {@link add} can be called right away. */
  ready(): Promise<void> | undefined {
    return this.#time.ready()
  }

  /** Call only if {@link isEnabled}. */
  add(command: Command, caller: Caller, reason = caller.reason): void {
    const { user, certificateName, address } = caller
    const author = user ?? certificateName
    command.stamp = Stamp.create({
      timeMs: Math.max(0, this.#time.nowMs()),
      author: author ?? '',
      address: address ?? '',
      reason: reason ?? '',
    })
    if (this.#isRecording) return
    // The first stamps raise the state's required version, which stops an older member.
    command.header = CommandHeader.create({ ...command.header, requiredVersion: historyVersion })
  }
}
