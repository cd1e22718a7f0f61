import type { Random } from '../base/random.js'
import { type MemberId, noMember, type Raft } from '../raft/index.js'

/** How long the next replica in order waits for the one before it. */
const ticksPerRank = 4
/** After so many attempts, Raft's own election timeout decides when to campaign. */
const maxAttempts = 5

interface CampaignsOptions {
  readonly memberId: MemberId
  readonly raft: Raft
  readonly isPresent: (member: MemberId) => boolean
  readonly random: Random
  /** Tells another replica of a new group that this one has started. */
  readonly greet: (member: MemberId) => void
}

/**
 * Campaigns before Raft's election timeout where it is known that nobody leads. The first replica whose process runs
 * campaigns first, so that preferred leaders lead and votes are not split.
 */
export class Campaigns {
  readonly #options: CampaignsOptions
  #ticksLeft = 0
  #attemptsLeft = 0
  /** This is the first replica of a group that nobody has led yet. */
  #foundsGroup = false

  constructor(options: CampaignsOptions) {
    this.#options = options
  }

  /**
   * In a new group the first replica campaigns at once, and again whenever another one has started. In any other group
   * there may be a leader to hear of.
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

  /** Another replica has started, and knows of no later term than this. */
  greeted(knownTerm: number): void {
    const { raft, memberId } = this.#options
    const { role, leaderId, term } = raft.status()
    // A round of heartbeats begins at once, so that it need not wait for the next.
    if (leaderId === memberId && knownTerm < term) raft.readIndex(0)
    // Votes that are on their way must not be lost.
    if (this.#foundsGroup && role !== 'candidate') raft.campaign()
  }

  /** This replica or another one leads. */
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
    // An election under way is given its time.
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
