import { asBuffer } from '../../../base/encoding/bytes.js'
import type { PeerMessage } from '../../../consensus/driver/index.js'
import type { ReadyHost } from '../../../consensus/driver/ready-loop.js'
import {
  type Entry,
  type MemberId,
  type Message,
  noMember,
  type Raft,
  type ReadState,
  type Ready,
  type SnapshotMetadata,
  type SoftState,
} from '../../../consensus/raft/index.js'
import type { GroupWrite } from '../../../consensus/wal/shared-log.js'
import type { ClockSteps } from '../records/clock-steps.js'
import type { Records } from '../records/records.js'
import { type Integrity, lostEntries } from '../recovery/integrity.js'
import type { PendingAppend, PendingAppends } from './appends.js'
import type { Campaigns } from './campaigns.js'
import type { RecordSender } from './catch-up.js'
import type { Checkpointer } from './checkpointer.js'
import type { Idleness } from './idleness.js'
import type { PartitionLeader } from './partition-leader.js'
import type { ReplicaReader } from './replica-reader.js'
import type { ReplicaState } from './replica-state.js'

interface ReplicaHostOptions {
  readonly raft: Raft
  readonly state: ReplicaState
  readonly records: Records
  readonly dates: Pick<ClockSteps, 'read'>
  readonly store: (write: GroupWrite) => Promise<void>
  readonly appends: PendingAppends
  readonly reader: Pick<ReplicaReader, 'afterApply'>
  readonly leader: Pick<PartitionLeader, 'conditions' | 'startRound' | 'confirmed'>
  readonly checkpointer: Pick<Checkpointer, 'isBehind' | 'afterApply' | 'transferInstalled'>
  readonly integrity: Pick<Integrity, 'isHealthy' | 'mayVote' | 'mayCampaign' | 'promised'>
  readonly campaigns: Pick<Campaigns, 'leaderKnown'>
  readonly idleness: Pick<Idleness, 'sent'>
  readonly sender: Pick<RecordSender, 'start'>
  readonly onLeaderChange: (leaderId: MemberId, term: number) => void
  readonly onReplicasChange: () => void
  readonly onDamage: (reason: string) => void
  readonly onFailure: (cause: unknown) => void
}

/** A replica's side of the Ready loop: stores its log and applies committed entries to its records. */
export class ReplicaHost implements ReadyHost {
  readonly #options: ReplicaHostOptions

  constructor(options: ReplicaHostOptions) {
    this.#options = options
  }

  admits(message: Message): boolean {
    const { raft, integrity, checkpointer } = this.#options
    if (message.type === 'pre-vote-request' || message.type === 'vote-request') {
      // A member requesting votes is no longer the leader.
      if (message.from === raft.status().leaderId) raft.forgetLeader()
      return integrity.mayVote(message)
    }
    if (message.type === 'timeout-now') return integrity.isHealthy
    const hasEntries = message.type === 'append-request' && message.entries.length > 0
    return !hasEntries || !checkpointer.isBehind
  }

  submitWaiting(): void {
    this.#options.leader.startRound()
  }

  entriesLost(): void {
    this.#options.onDamage(lostEntries)
  }

  roleChanged({ role, leaderId }: SoftState): void {
    const { campaigns, appends, leader } = this.#options
    if (leaderId !== noMember) campaigns.leaderKnown()
    if (role !== 'leader') appends.leaderChanged()
    leader.conditions.check()
  }

  leaderChanged(leaderId: MemberId, term: number): void {
    this.#options.onLeaderChange(leaderId, term)
  }

  sendSnapshotsAmong(messages: readonly Message[]): readonly PeerMessage[] {
    const { idleness, sender, integrity } = this.#options
    idleness.sent(messages)
    for (const message of messages) {
      if (message.type === 'snapshot-request') sender.start(message)
    }
    return messages.filter(({ type }) =>
      type === 'pre-vote-request' ? integrity.mayCampaign() : type !== 'snapshot-request',
    )
  }

  installSnapshot(): undefined {
    this.#options.records.completeTransfer()
  }

  snapshotInstalled(snapshot: SnapshotMetadata): void {
    this.#options.state.snapshotInstalled(snapshot)
    this.#options.onReplicasChange()
  }

  persist({ snapshot, entries, hardState, mustSync, messagesAfterPersist }: Ready): Promise<void> {
    const { integrity, records, store, checkpointer } = this.#options
    integrity.promised(messagesAfterPersist)
    const checkpoint = snapshot && { snapshot, state: records.state, replacesLog: true }
    const stored = store({ checkpoint, entries, hardState, mustSync })
    if (snapshot !== undefined) checkpointer.transferInstalled(snapshot, stored)
    return stored
  }

  confirmReads(states: readonly ReadState[]): void {
    this.#options.leader.confirmed(states)
  }

  apply(entries: readonly Entry[]): void {
    const { raft, state, records, dates, appends, reader, leader, checkpointer } = this.#options
    dates.read()
    for (const entry of entries) {
      if (entry.kind === 'configuration') {
        raft.applyConfigurationChange(entry)
        this.#options.onReplicasChange()
      } else if (entry.data.length > 0) {
        const outcome = records.add(asBuffer(entry.data))
        if (entry.attachment !== undefined) {
          appends.committed(entry.attachment as PendingAppend, outcome)
        }
      }
      state.entryApplied(entry)
    }
    leader.conditions.check()
    reader.afterApply()
    appends.submitWaiting()
    checkpointer.afterApply()
  }

  snapshotsNeeded(members: readonly MemberId[]): void {
    const { raft, state } = this.#options
    for (const to of members) raft.sendSnapshot(to, state.capture())
  }

  /** The log waits for space, so only a checkpoint fails this way. A later one repeats it. */
  outOfSpace(): void {}

  failed(cause: unknown): void {
    if (!this.#options.state.isStopped) this.#options.onFailure(cause)
  }
}
