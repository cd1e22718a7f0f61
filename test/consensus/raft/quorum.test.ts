import { describe, expect, it } from 'vitest'
import {
  type Configuration,
  configurationOf,
  type MemberId,
} from '../../../src/consensus/raft/index.js'
import {
  countVotes,
  isMember,
  isVoter,
  membersOf,
  reachedByQuorum,
} from '../../../src/consensus/raft/quorum.js'

function reached(configuration: Configuration, numbers: readonly number[]): number {
  return reachedByQuorum(configuration, (voter) => numbers[Number(voter) - 1] ?? 0)
}

function votes(...answers: readonly [bigint, boolean][]): Map<MemberId, boolean> {
  return new Map(answers)
}

const joint: Configuration = { ...configurationOf([1n, 2n, 3n]), votersOutgoing: [3n, 4n, 5n] }

describe('a quorum', () => {
  it('is a majority: one of one, two of two, two of three, three of four, three of five', () => {
    expect(reached(configurationOf([1n]), [7])).toBe(7)
    expect(reached(configurationOf([1n, 2n]), [7, 5])).toBe(5)
    expect(reached(configurationOf([1n, 2n, 3n]), [3, 9, 5])).toBe(5)
    expect(reached(configurationOf([1n, 2n, 3n, 4n]), [1, 2, 3, 4])).toBe(2)
    expect(reached(configurationOf([1n, 2n, 3n, 4n, 5n]), [10, 9, 100, 8, 7])).toBe(9)
  })

  it('requires majorities of both the old and new voters during joint consensus', () => {
    expect(reached(joint, [9, 9, 0, 0, 0])).toBe(0)
    expect(reached(joint, [9, 8, 0, 7, 6])).toBe(6)
  })

  it('does not exist without voters', () => {
    expect(() => reached(configurationOf([]), [])).toThrow('a configuration has a voter')
  })
})

describe('an election', () => {
  const three = configurationOf([1n, 2n, 3n])

  it('is pending until a majority is reached or becomes impossible', () => {
    expect(countVotes(three, votes([1n, true]))).toBe('pending')
    expect(countVotes(three, votes([1n, true], [2n, false]))).toBe('pending')
    expect(countVotes(three, votes([1n, true], [3n, true]))).toBe('won')
    expect(countVotes(three, votes([1n, true], [2n, false], [3n, false]))).toBe('lost')
  })

  it('counts only responses from voters', () => {
    expect(countVotes(three, votes([1n, true], [8n, true], [9n, true]))).toBe('pending')
  })

  it('requires majorities of both the old and new voters during joint consensus', () => {
    expect(countVotes(joint, votes([1n, true], [2n, true]))).toBe('pending')
    expect(countVotes(joint, votes([1n, true], [2n, true], [4n, false], [5n, false]))).toBe('lost')
    expect(countVotes(joint, votes([1n, true], [3n, true], [4n, true]))).toBe('won')
  })
})

describe('members', () => {
  it('include each voter and learner once', () => {
    const configuration = { ...joint, learners: [6n], learnersNext: [4n] }
    expect(membersOf(configuration)).toEqual([1n, 2n, 3n, 4n, 5n, 6n])
    for (const id of membersOf(configuration)) expect(isMember(configuration, id)).toBe(true)
    expect(isMember({ ...configuration, votersOutgoing: [] }, 4n)).toBe(true)
    expect(isMember(configuration, 7n)).toBe(false)
    expect(isVoter(configuration, 5n)).toBe(true)
    expect(isVoter(configuration, 6n)).toBe(false)
  })
})
