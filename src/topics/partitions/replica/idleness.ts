import { isMajority } from '../../../base/majority.js'
import type { PeerMessage } from '../../../consensus/driver/index.js'
import { type MemberId, noMember, type Raft } from '../../../consensus/raft/index.js'

/** How often an idle replica checks its leader, in case a message was lost. */
const checkTicks = 600

/** Ticks before an incomplete heartbeat round is retried. */
const roundTicks = 10

interface IdlenessOptions {
  readonly memberId: MemberId
  readonly raft: Raft
  /** Whether a member's process is alive. */
  readonly isPresent: (member: MemberId) => boolean
  readonly send: (messages: readonly PeerMessage[]) => void
}

/** A heartbeat round confirming that all followers are up to date. */
interface LastRound {
  readonly term: number
  readonly lastIndex: number
  /** The ReadIndex round number, or 0 until its heartbeats are sent. */
  number: number
  /** Followers that have not responded. */
  readonly waiting: Set<MemberId>
  ticks: number
}

/**
 * Decides when a replica is idle and stops ticking. A leader is idle once all live followers have
 * the full log and commit index. A follower is idle after hearing from a live leader.
 */
export class Idleness {
  readonly #options: IdlenessOptions
  #isIdle = false
  #idleTicks = 0
  #round: LastRound | undefined
  /** The last log index as of the previous tick. */
  #lastIndex = 0

  constructor(options: IdlenessOptions) {
    this.#options = options
  }

  get isIdle(): boolean {
    return this.#isIdle
  }

  /** Leaves the idle state. A follower requests a heartbeat from its leader. */
  wake(): void {
    if (!this.#isIdle) return
    this.#isIdle = false
    const { memberId: from, raft, send } = this.#options
    const { leaderId: to, term } = raft.status()
    if (to === noMember || to === from) return
    send([{ type: 'heartbeat-response', from, to, term, readRound: 0 }])
  }

  /** A leader that lost quorum must wake up to step down. */
  memberGone(): void {
    if (!this.#hasQuorum) this.wake()
  }

  /** Called on each tick while the replica is idle. */
  idleTick(): void {
    this.#idleTicks += 1
    if (this.#idleTicks < checkTicks) return
    this.wake()
  }

  /** Called after each Raft tick. A quiet leader may start its final heartbeat round. */
  ticked(): void {
    const { raft } = this.#options
    const { role, term, lastIndex } = raft.status()
    const isQuiet = lastIndex === this.#lastIndex
    this.#lastIndex = lastIndex
    if (role !== 'leader' || !isQuiet || !this.#allKnown()) {
      this.#round = undefined
      return
    }
    if (this.#round !== undefined && ++this.#round.ticks < roundTicks) return
    const present = raft.progress().filter(({ id }) => this.#options.isPresent(id))
    const waiting = new Set(present.map(({ id }) => id))
    this.#round = { term, lastIndex, number: 0, waiting, ticks: 0 }
    if (present.length === 0) this.#rest()
    else raft.readIndex(0)
  }

  sent(messages: readonly PeerMessage[]): void {
    if (this.#round?.number !== 0) return
    for (const message of messages) {
      if (message.type === 'heartbeat-request') this.#round.number = message.readRound
    }
  }

  /** Called after Raft processes a message. */
  received(message: PeerMessage): void {
    const { memberId, raft, isPresent } = this.#options
    const { leaderId, term, lastIndex } = raft.status()
    if (leaderId !== memberId) {
      const isFromLeader = message.from === leaderId && message.type.endsWith('-request')
      if (isFromLeader && isPresent(leaderId)) this.#rest()
      else if (leaderId === noMember) this.#isIdle = false
      return
    }
    this.#isIdle = false
    const round = this.#round
    if (message.type !== 'heartbeat-response' || round === undefined || round.number === 0) return
    if (round.term !== term || message.readRound < round.number) return
    round.waiting.delete(message.from)
    if (round.waiting.size === 0 && round.lastIndex === lastIndex) this.#rest()
  }

  /** Whether a majority of voters is alive. */
  get #hasQuorum(): boolean {
    const { raft, isPresent } = this.#options
    const { voters } = raft.configuration
    return isMajority(voters.filter(isPresent).length, voters.length)
  }

  #rest(): void {
    this.#isIdle = true
    this.#idleTicks = 0
    this.#round = undefined
  }

  /** Whether everything is committed and on all live followers, and those form a quorum. */
  #allKnown(): boolean {
    const { raft, isPresent } = this.#options
    const { commit, applied, lastIndex, leadTransferee } = raft.status()
    if (commit < lastIndex || applied < lastIndex || leadTransferee !== noMember) return false
    const { configuration } = raft
    if (configuration.votersOutgoing.length > 0) return false
    if (!this.#hasQuorum) return false
    return raft.progress().every(({ id, match }) => !isPresent(id) || match === lastIndex)
  }
}
