import { invariant } from '../../base/errors/errors.js'
import type { Configuration, MemberId } from './types.js'

export type VoteResult = 'won' | 'lost' | 'pending'

/**
 * Returns the largest value that a quorum has reached, given each voter's value. Joint consensus
 * requires a majority of both the incoming and the outgoing voters.
 */
export function reachedByQuorum(
  configuration: Configuration,
  reached: (voter: MemberId) => number,
): number {
  const incoming = reachedByMajority(configuration.voters, reached)
  if (configuration.votersOutgoing.length === 0) return incoming
  return Math.min(incoming, reachedByMajority(configuration.votersOutgoing, reached))
}

/** Whether two members are enough for a quorum. */
export function isQuorumOfTwo(
  configuration: Configuration,
  one: MemberId,
  other: MemberId,
): boolean {
  return reachedByQuorum(configuration, (id) => Number(id === one || id === other)) === 1
}

/** `votes` maps each responder to whether it granted its vote. Non-voters are ignored. */
export function countVotes(
  configuration: Configuration,
  votes: ReadonlyMap<MemberId, boolean>,
): VoteResult {
  const yes = reachedByQuorum(configuration, (voter) => (votes.get(voter) === true ? 1 : 0))
  if (yes === 1) return 'won'
  const possible = reachedByQuorum(configuration, (voter) => (votes.get(voter) === false ? 0 : 1))
  return possible === 1 ? 'pending' : 'lost'
}

export function isVoter(configuration: Configuration, id: MemberId): boolean {
  return configuration.voters.includes(id) || configuration.votersOutgoing.includes(id)
}

/** Whether `id` is a voter or a learner. */
export function isMember(configuration: Configuration, id: MemberId): boolean {
  const { learners, learnersNext } = configuration
  return isVoter(configuration, id) || learners.includes(id) || learnersNext.includes(id)
}

/** All voters and learners, each once. */
export function membersOf(configuration: Configuration): MemberId[] {
  const { voters, votersOutgoing, learners, learnersNext } = configuration
  return [...new Set([...voters, ...votersOutgoing, ...learners, ...learnersNext])]
}

function reachedByMajority(
  voters: readonly MemberId[],
  reached: (voter: MemberId) => number,
): number {
  const [first] = voters
  invariant(first !== undefined, 'a configuration has a voter')
  if (voters.length === 1) return reached(first)
  const sorted = voters.map(reached).sort((left, right) => right - left)
  return sorted[Math.floor(voters.length / 2)] ?? 0
}
