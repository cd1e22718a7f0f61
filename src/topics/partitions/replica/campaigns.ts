import type { Random } from '../../../base/random.js'
import { type MemberId, noMember, type Raft } from '../../../consensus/raft/index.js'

/** Delay between the campaigns of consecutive replicas. */
const ticksPerRank = 4
/** After this many attempts, Raft's election timeout takes over. */
const maxAttempts = 5

interface CampaignsOptions {
  readonly memberId: MemberId
  readonly raft: Raft
  readonly isPresent: (member: MemberId) => boolean
  readonly random: Random
  /** Notifies another replica of a new group that this one has started. */
  readonly greet: (member: MemberId) => void
}

/**
 * Campaigns early when the group is known to be leaderless. Live replicas go in order, which favors
 * the preferred leader and avoids split votes.
 */
export class Campaigns {
  readonly #options: CampaignsOptions
  #ticksLeft = 0
  #attemptsLeft = 0
  /** This is the first replica of a group that has never had a leader. */
  #foundsGroup = false

  constructor(options: CampaignsOptions) {
    this.#options = options
  }

  /**
   * In a new group, the first replica campaigns immediately and again whenever another replica
   * starts. An existing group may already have a leader, so its replicas wait.
   */
  start(isNewGroup: boolean): void {
    const { memberId, raft, greet } = this.#options
    const { voters } = raft.configuration
    const [first = memberId] = voters
    if (isNewGroup && first !== memberId) greet(first)
    this.#foundsGroup = isNewGroup && first === memberId
    if (this.#foundsGroup || voters.length === 1) raft.campaign()
    else if (!isNewGroup) this.#begin(voters, ticksPerRank)
  }

  /** Called when another replica has started, with its latest term. */
  greeted(knownTerm: number): void {
    const { raft, memberId } = this.#options
    const { role, leaderId, term } = raft.status()
    // Trigger an immediate heartbeat round.
    if (leaderId === memberId && knownTerm < term) raft.readIndex(0)
    // Do not discard in-flight votes.
    if (this.#foundsGroup && role !== 'candidate') raft.campaign()
  }

  leaderKnown(): void {
    this.#foundsGroup = false
  }

  leaderGone(): void {
    const { raft, isPresent } = this.#options
    // The others need a tick or two to notice it too.
    this.#begin(raft.configuration.voters.filter(isPresent), 2)
  }

  tick(): void {
    if (this.#attemptsLeft === 0) return
    const { raft, random } = this.#options
    const { leaderId, role } = raft.status()
    if (leaderId !== noMember) this.#attemptsLeft = 0
    // Let a running election finish.
    if (leaderId !== noMember || role !== 'follower') return
    this.#ticksLeft -= 1
    if (this.#ticksLeft > 0) return
    this.#attemptsLeft -= 1
    this.#ticksLeft = 2 + random.below(ticksPerRank)
    raft.campaign()
  }

  #begin(candidates: readonly MemberId[], ticks: number): void {
    const rank = candidates.indexOf(this.#options.memberId)
    if (rank < 0) return
    this.#attemptsLeft = maxAttempts
    this.#ticksLeft = ticks + rank * ticksPerRank
  }
}
