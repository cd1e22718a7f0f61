import { afterEach, beforeEach, expect, test } from 'vitest'
import { envelopeOf } from '../../../src/consensus/driver/index.js'
import type { MemberChange } from '../../../src/consensus/raft/index.js'
import type { SimulatedDisk } from '../../sim/simulated-disk.js'
import { RaftGroup } from './raft-group.js'

let group: RaftGroup

beforeEach(async () => {
  group = await RaftGroup.start()
  await group.leader()
})

afterEach(async () => {
  await group.close()
  expect(group.fatal).toEqual([])
})

/** Proposes a membership change on the leader, with a state machine payload. */
async function change(payload: string, ...changes: readonly MemberChange[]): Promise<unknown> {
  const { node } = await group.leader()
  return group.clock.complete(
    node.changeMembers(changes, envelopeOf(Buffer.from(payload)), undefined),
  )
}

function propose(text: string, id: bigint): Promise<unknown> {
  return group.clock.complete(
    group.member(id).node.propose(envelopeOf(Buffer.from(text)), undefined),
  )
}

test("the state machine receives a change's payload in the same entry", async () => {
  expect(await change('add 4', { kind: 'add-learner', id: 4n })).toBe('add 4')
  expect(await group.settled()).toEqual(['add 4'])
  for (const { node } of group.members.values()) expect(node.configuration.learners).toEqual([4n])
})

test('a new member replays the log from the start, catches up and is promoted', async () => {
  await propose('before', 2n)
  await change('add 4', { kind: 'add-learner', id: 4n })
  const { node } = await group.open(4n)
  expect(await group.settled()).toEqual(['before', 'add 4'])
  expect(node.status().state).toBe('learner')
  await change('promote 4', { kind: 'add-voter', id: 4n })
  expect(await propose('its own', 4n)).toBe('its own')
  await group.settled()
  expect(node.configuration.voters).toEqual([1n, 2n, 3n, 4n])
  expect(node.status().state).toBe('follower')
})

test('a member replaces another in one step', async () => {
  const lost = group.followers()[0]?.id ?? 0n
  await group.kill(lost)
  await change('add 4', { kind: 'add-learner', id: 4n })
  await group.open(4n)
  await group.settled()
  await change('replace', { kind: 'add-voter', id: 4n }, { kind: 'remove', id: lost })
  const voters = [1n, 2n, 3n, 4n].filter((id) => id !== lost)
  await group.clock.until(() =>
    [...group.members.values()].every(({ node }) => {
      const { configuration } = node
      return configuration.votersOutgoing.length === 0 && configuration.voters.length === 3
    }),
  )
  expect(group.member(4n).node.configuration.voters.toSorted()).toEqual(voters)
})

test('a second change is rejected until the first is applied', async () => {
  const { node } = await group.leader()
  const add = (id: bigint) =>
    node.changeMembers(
      [{ kind: 'add-learner', id }],
      envelopeOf(Buffer.from(`add ${id}`)),
      undefined,
    )
  const first = add(4n)
  await expect(add(5n)).rejects.toMatchObject({ code: 'unhealthy-cluster' })
  expect(await group.clock.complete(first)).toBe('add 4')
  expect(await group.clock.complete(add(5n))).toBe('add 5')
})

test('only the leader changes membership, and only in the requested term', async () => {
  const changes = [{ kind: 'add-learner', id: 4n }] as const
  const { node } = await group.leader()
  const followers = group.followers().map((follower) => follower.node)
  for (const each of followers) {
    const changing = each.changeMembers(changes, envelopeOf(Buffer.from('x')), undefined)
    await expect(changing).rejects.toMatchObject({ code: 'not-leader' })
  }
  const onlyInTerm = node.status().term - 1
  const late = node.changeMembers(changes, envelopeOf(Buffer.from('x')), undefined, { onlyInTerm })
  await expect(late).rejects.toMatchObject({ code: 'not-leader' })
})

test('one of two voters learns of its removal only once the commit is durable', async () => {
  const [first = 0n, second = 0n] = group.followers().map(({ id }) => id)
  await change('remove the first', { kind: 'remove', id: first })
  await group.kill(first)
  const { id, node } = await group.leader()
  const disk = group.disks.get(id) as SimulatedDisk
  const stalled = new Promise<void>((resolve) => group.clock.schedule(600, resolve))
  // The entry is synced, and its commit is not.
  disk.failure = (operation) => {
    if (operation === 'sync') disk.hung = stalled
    return undefined
  }
  const { commit } = node.status()
  const payload = envelopeOf(Buffer.from('remove the second'))
  const removing = node.changeMembers([{ kind: 'remove', id: second }], payload, undefined)
  await group.clock.advance(500)
  expect(node.status().commit).toBe(commit + 1)
  expect(group.removed).not.toContain(second)
  await group.clock.complete(removing)
  await group.clock.until(() => group.removed.includes(second))
})
