import { expect, test } from 'vitest'
import { MetastoreError } from '../../../src/base/errors/errors.js'
import type { RaftNode } from '../../../src/consensus/driver/index.js'
import { followLeadership } from '../../../src/store/membership/leadership.js'
import { FakeClock, settled } from '../../support/fake-clock.js'

type Role = Parameters<Parameters<RaftNode['onRoleChange']>[0]>[0]

/** Creates a node whose ReadIndex rounds fail until the test allows them. */
function setUp() {
  const clock = new FakeClock()
  const told: string[] = []
  const failing = { rounds: true, count: 0 }
  let listener = (_role: Role, _term: number): void => {}
  const node = {
    onRoleChange: (listen: typeof listener) => {
      listener = listen
      return () => {}
    },
    readIndex: async () => {
      failing.count++
      if (failing.rounds) throw new MetastoreError('too-many-requests')
    },
  }
  const release = followLeadership(node, clock, {
    promote: (term) => told.push(`promoted in ${term}`),
    demote: () => told.push('demoted'),
  })
  const become = async (role: Role, term: number) => {
    listener(role, term)
    await settled()
  }
  return { clock, told, failing, release, become }
}

test('promotes a leader whose first ReadIndex fails', async () => {
  const { clock, told, failing, become } = setUp()
  await become('leader', 3)
  expect(told).toEqual(['demoted'])
  await clock.advance(60_000)
  expect(failing.count).toBeLessThan(1000)
  failing.rounds = false
  await clock.advance(1000)
  expect(told).toEqual(['demoted', 'promoted in 3'])
})

test('does not promote after stepping down or closing, and leaves no timer', async () => {
  const { clock, told, failing, release, become } = setUp()
  await become('leader', 3)
  await become('follower', 4)
  failing.rounds = false
  await clock.advance(60_000)
  expect(told).toEqual(['demoted', 'demoted'])
  failing.rounds = true
  await become('leader', 5)
  release()
  failing.rounds = false
  await clock.advance(60_000)
  expect(told).toEqual(['demoted', 'demoted', 'demoted'])
  expect(clock.timerCount).toBe(0)
})
