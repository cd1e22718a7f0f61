import { expect, test } from 'vitest'
import { envelopeOf, RaftNode } from '../../../src/consensus/driver/index.js'
import { encodeChange } from '../../../src/consensus/raft/configuration-change.js'
import type { ConfigurationChange, Entry, MemberChange } from '../../../src/consensus/raft/index.js'
import { codeOf, EchoMachine, startNode, TestTransport } from '../../support/test-node.js'

const founders = [7n, 8n, 9n]

function change(index: number, kind: MemberChange['kind'], id: bigint): Entry {
  return changeEntry(index, [{ kind, id }], 'auto')
}

function changeEntry(
  index: number,
  changes: readonly MemberChange[],
  transition: ConfigurationChange['transition'],
): Entry {
  const data = encodeChange({ changes, transition, context: Buffer.alloc(0) })
  return { index, term: 2, kind: 'configuration', data }
}

/** Starts a follower of member 8, on disk. `append` sends entries as 8 would. */
async function startFollower() {
  const transport = new TestTransport()
  const removed: boolean[] = []
  const started = await startNode(
    { initialVoters: founders, transport, onRemoved: () => removed.push(true) },
    true,
  )
  const append = (...entries: Entry[]) => {
    const previousIndex = (entries[0]?.index ?? 1) - 1
    transport.deliver({
      type: 'append-request',
      from: 8n,
      to: 7n,
      term: 2,
      previousIndex,
      previousTerm: previousIndex === 0 ? 0 : 2,
      entries,
      commit: previousIndex + entries.length,
    })
  }
  return { ...started, transport, append, removed }
}

test('a membership change takes effect when applied and survives a restart', async () => {
  const { node, clock, append, machine, options } = await startFollower()
  append({ index: 1, term: 2, kind: 'normal', data: Buffer.alloc(0) }, change(2, 'add-voter', 10n))
  await clock.until(() => node.status().applied === 2, 500)
  expect(machine.appliedIndex).toBe(2)
  expect(node.configuration.voters).toEqual([...founders, 10n])
  append(change(3, 'remove', 9n))
  await clock.until(() => node.status().applied === 3, 500)
  await clock.complete(node.close())
  const held = new EchoMachine()
  held.appliedIndex = 3
  const transport = new TestTransport()
  const again = await clock.complete(RaftNode.open({ ...options, stateMachine: held, transport }))
  expect(again.configuration.voters).toEqual([7n, 8n, 10n])
  await clock.complete(again.close())
})

test('applied membership changes are not reapplied after a restart', async () => {
  const { node, clock, append, options } = await startFollower()
  append(
    { index: 1, term: 2, kind: 'normal', data: Buffer.alloc(0) },
    changeEntry(2, [{ kind: 'add-voter', id: 10n }], 'explicit'),
    changeEntry(3, [], 'explicit'),
    changeEntry(4, [{ kind: 'remove', id: 9n }], 'explicit'),
  )
  await clock.until(() => node.status().applied === 4, 500)
  const { configuration } = node
  expect(configuration.votersOutgoing).toEqual([...founders, 10n])
  await clock.complete(node.close())
  const held = new EchoMachine()
  held.appliedIndex = 1
  const transport = new TestTransport()
  const again = await clock.complete(RaftNode.open({ ...options, stateMachine: held, transport }))
  expect(again.configuration).toEqual(configuration)
  await clock.until(() => held.appliedIndex === 4, 500)
  expect(again.configuration).toEqual(configuration)
  await clock.complete(again.close())
  held.appliedIndex = 1
  const third = await clock.complete(
    RaftNode.open({ ...options, stateMachine: held, transport: new TestTransport() }),
  )
  await clock.until(() => held.appliedIndex === 4, 500)
  expect(third.configuration).toEqual(configuration)
  await clock.complete(third.close())
})

test('a membership change is durable before the state machine applies its entry', async () => {
  const { node, clock, append, machine, disk } = await startFollower()
  append({ index: 1, term: 2, kind: 'normal', data: Buffer.alloc(0) })
  await clock.until(() => node.status().applied === 1, 500)
  let release = () => {}
  const released = new Promise<void>((resolve) => {
    release = resolve
  })
  // The entry is synced, but later writes are not.
  disk.failure = (operation) => {
    if (operation === 'sync') disk.hung = released
    return undefined
  }
  append(change(2, 'add-voter', 10n))
  await clock.until(() => disk.hung !== undefined, 500)
  await clock.advance(500)
  expect(machine.appliedIndex).toBe(1)
  expect(node.configuration.voters).toEqual(founders)
  release()
  await clock.until(() => machine.appliedIndex === 2, 500)
  await clock.complete(node.close())
})

test('a removed member reports its removal, rejects pending proposals and stops', async () => {
  const { node, clock, append, removed, transport } = await startFollower()
  append({ index: 1, term: 2, kind: 'normal', data: Buffer.alloc(0) })
  await clock.until(() => node.status().applied === 1, 500)
  const waiting = codeOf(clock, node.propose(envelopeOf(Buffer.from('x')), undefined))
  append(change(2, 'remove', 7n))
  await clock.until(() => removed.length > 0, 500)
  expect(await waiting).toBe('server-stopped')
  expect(node.status().state).toBe('unknown')
  await clock.complete(node.close())
  expect(transport.closed).toBe(true)
  const { length } = transport.sent
  await clock.advance(10_000)
  expect(transport.sent.length).toBe(length)
  expect(removed).toEqual([true])
})

test('a removed member restarted from an older state stops again', async () => {
  const { node, clock, append, removed, options } = await startFollower()
  append({ index: 1, term: 2, kind: 'normal', data: Buffer.alloc(0) }, change(2, 'remove', 7n))
  await clock.until(() => removed.length > 0, 500)
  await clock.complete(node.close())
  const held = new EchoMachine()
  held.appliedIndex = 1
  const transport = new TestTransport()
  const again = await clock.complete(RaftNode.open({ ...options, stateMachine: held, transport }))
  await clock.until(() => removed.length > 1, 500)
  expect(held.appliedIndex).toBe(2)
  await clock.complete(again.close())
})
