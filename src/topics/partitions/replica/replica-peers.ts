import { MetastoreError } from '../../../base/errors/errors.js'
import type { PeerMessage, SnapshotRequest } from '../../../consensus/driver/index.js'
import type { ReadyLoop } from '../../../consensus/driver/ready-loop.js'
import { isNodeMessage } from '../../../consensus/driver/transport.js'
import { type MemberId, type Message, noMember, type Raft } from '../../../consensus/raft/index.js'
import type { Records } from '../records/records.js'
import { abandonedHistory, type Integrity } from '../recovery/integrity.js'
import type { Campaigns } from './campaigns.js'
import { type RecordSender, receiveRecords } from './catch-up.js'
import type { Checkpointer } from './checkpointer.js'
import type { Idleness } from './idleness.js'
import type { ReplicaState } from './replica-state.js'

interface ReplicaPeersOptions {
  readonly raft: Raft
  readonly loop: ReadyLoop
  readonly state: ReplicaState
  readonly records: Records
  readonly checkpointer: Pick<Checkpointer, 'finishTransfer'>
  readonly integrity: Pick<Integrity, 'appeared' | 'damageShownBy' | 'isAbandonedBy'>
  readonly campaigns: Pick<Campaigns, 'greeted' | 'leaderGone'>
  readonly idleness: Pick<Idleness, 'received' | 'wake' | 'memberGone'>
  readonly sender: Pick<RecordSender, 'stop'>
  readonly onDamage: (reason: string) => void
}

/** Tells Raft what the other replicas do: their messages and transfers, starts and exits. */
export class ReplicaPeers {
  readonly #options: ReplicaPeersOptions

  constructor(options: ReplicaPeersOptions) {
    this.#options = options
  }

  /** Must run inside `ReadyLoop.guard`. */
  receive(message: PeerMessage): void {
    if (!isRaftMessage(message)) return
    const { loop, integrity, campaigns, idleness, onDamage } = this.#options
    const reason = integrity.damageShownBy(message)
    if (reason !== undefined) onDamage(reason)
    if (reason !== undefined || !loop.step(message)) return
    if (message.type === 'heartbeat-response') campaigns.greeted(message.term)
    idleness.received(message)
    loop.schedule()
  }

  /** Receives records directly, because the leader has compacted the entries this replica needs. */
  async receiveRecords(request: SnapshotRequest, pieces: AsyncIterable<Buffer>): Promise<void> {
    const { raft, loop, state, records, checkpointer, integrity, idleness } = this.#options
    if (integrity.isAbandonedBy(request.term)) this.#options.onDamage(abandonedHistory)
    if (state.isStopped) throw new MetastoreError('server-stopped')
    if (raft.validate(request) !== undefined) throw new MetastoreError('malformed-message')
    const install = () => {
      raft.step(request)
      idleness.received(request)
      loop.run()
    }
    await receiveRecords(records, pieces, () => loop.guard(install))
    await checkpointer.finishTransfer()
  }

  /** Resumes a delayed election: with the delayed request, or else by campaigning. */
  resumeElection(request: Message | undefined): void {
    const { raft, loop } = this.#options
    loop.guard(() => {
      if (request !== undefined) this.receive(request)
      else if (raft.status().role === 'pre-candidate') raft.campaign()
      loop.schedule()
    })
  }

  /** Called when a peer process starts. */
  appeared(member: MemberId): void {
    const { loop, state, integrity, idleness } = this.#options
    if (!state.members.includes(member)) return
    integrity.appeared()
    loop.guard(() => idleness.wake())
  }

  /** Called when a peer process goes down. */
  gone(member: MemberId): void {
    const { raft, loop, state, sender, idleness } = this.#options
    if (!state.members.includes(member)) return
    sender.stop(member)
    loop.guard(() => {
      if (raft.status().leaderId === member) this.leaderGone()
      else idleness.memberGone()
      loop.run()
    })
  }

  /** Forgets a leader that was removed from the group. */
  replicasChanged(): void {
    const { raft, state } = this.#options
    const { leaderId } = raft.status()
    if (leaderId !== noMember && !state.replicas.includes(leaderId)) this.leaderGone()
  }

  leaderGone(): void {
    const { raft, campaigns, idleness } = this.#options
    raft.forgetLeader()
    campaigns.leaderGone()
    idleness.wake()
  }
}

function isRaftMessage(message: PeerMessage): message is Message {
  return !isNodeMessage(message) && message.type !== 'snapshot-request'
}
