import { describe, expect, test } from 'vitest'
import type { PeerReceiver, SnapshotRequest } from '../../../../src/consensus/driver/index.js'
import { envelopeOf } from '../../../../src/consensus/driver/index.js'
import {
  decodeSnapshotStream,
  encodeSnapshotStream,
} from '../../../../src/consensus/driver/snapshots/snapshot-store.js'
import { configurationOf } from '../../../../src/consensus/raft/index.js'
import { places } from '../../../support/effort.js'
import { type Persistence, SnapshotGroup } from '../snapshot-group.js'

const kinds: readonly Persistence[] = ['on-disk', 'in-memory', 'volatile']

/** Records received snapshots and lets a test corrupt them. */
function watched(group: SnapshotGroup) {
  const seen: SnapshotRequest[] = []
  const tampering: { with: (chunks: AsyncIterable<Buffer>) => AsyncIterable<Buffer> } = {
    with: (chunks) => chunks,
  }
  group.receiver = (_id, receiver): PeerReceiver => ({
    receive: (message) => receiver.receive(message),
    connected: (peer) => receiver.connected(peer),
    handleRequest: (from, request, signal) => receiver.handleRequest(from, request, signal),
    receiveSnapshot: (request, chunks, onProgress) => {
      seen.push(request)
      return receiver.receiveSnapshot(request, tampering.with(chunks), onProgress)
    },
  })
  return { seen, tampering }
}

describe.each(kinds)('a follower whose state machine is %s', (persistence) => {
  test("receives a snapshot when it is behind the leader's retained log", async () => {
    const group = new SnapshotGroup(persistence)
    const { seen } = watched(group)
    await group.start()
    await group.write(10)
    const late = await group.follower()
    group.network.isolate(late)
    await group.write(100)
    expect(seen).toEqual([])
    group.network.heal()
    await group.settled()
    expect(seen.map(({ to }) => to)).toEqual([late])
    await group.write(30)
    await group.settled()
    expect(seen).toHaveLength(1)
    expect(group.errors).toEqual([])
    await group.close()
  })

  test("receives entries when it is within the leader's retained log", async () => {
    const group = new SnapshotGroup(persistence)
    const { seen } = watched(group)
    await group.start()
    await group.settled()
    await group.write(50)
    const late = await group.follower()
    group.network.isolate(late)
    await group.write(14)
    group.network.heal()
    await group.settled()
    expect(seen).toEqual([])
    await group.close()
  })

  test('installs a snapshot during ongoing writes', async () => {
    const group = new SnapshotGroup(persistence)
    const { seen } = watched(group)
    await group.start()
    const late = await group.follower()
    group.network.isolate(late)
    await group.write(100)
    group.network.heal()
    for (let round = 0; round < 20; round++) {
      await group.write(10)
      await group.clock.advance(7)
    }
    await group.settled()
    expect(seen.length).toBeGreaterThan(0)
    await group.close()
  })

  test('installs several snapshots in quick succession', async () => {
    const group = new SnapshotGroup(persistence)
    const { seen } = watched(group)
    await group.start()
    const late = await group.follower()
    for (let round = 0; round < 3; round++) {
      group.network.isolate(late)
      await group.write(60)
      group.network.heal()
      await group.clock.until(() => seen.length > round)
      await group.clock.advance(round)
    }
    await group.settled()
    await group.close()
  })

  test('replaces a log that conflicts with the snapshot', async () => {
    const group = new SnapshotGroup(persistence)
    watched(group)
    const deposed = await group.start()
    await group.write(10)
    group.network.isolate(deposed.id)
    const lost = Array.from({ length: 40 }, (_, at) =>
      deposed.node.propose(envelopeOf(Buffer.from(`lost ${at}`)), undefined).catch(() => 'lost'),
    )
    await group.clock.until(() => deposed.node.status().state !== 'leader')
    await group.clock.complete(Promise.all(lost))
    group.members.delete(deposed.id)
    await group.write(100)
    group.members.set(deposed.id, deposed)
    group.network.heal()
    await group.settled()
    expect(deposed.machine.rows.some(({ text }) => text.startsWith('lost'))).toBe(false)
    await group.close()
  })

  test('acknowledges but ignores a stale snapshot', async () => {
    const group = new SnapshotGroup(persistence)
    const receivers = new Map<bigint, PeerReceiver>()
    group.receiver = (id, receiver) => {
      receivers.set(id, receiver)
      return receiver
    }
    const leader = await group.start()
    await group.write(30)
    await group.settled()
    const to = await group.follower()
    const rows = [...group.member(to).machine.rows]
    const request: SnapshotRequest = {
      type: 'snapshot-request',
      from: leader.id,
      to,
      term: leader.node.status().term,
      snapshot: { index: 5, term: 1, configuration: leader.node.configuration },
    }
    async function* nothing(): AsyncGenerator<Buffer> {}
    await group.clock.complete(
      (receivers.get(to) as PeerReceiver).receiveSnapshot(request, nothing()),
    )
    expect(group.member(to).machine.rows).toEqual(rows)
    await group.write(3)
    await group.settled()
    await group.close()
  })

  test('stops when a snapshot shows that it was removed from the group', async () => {
    const group = new SnapshotGroup(persistence)
    const receivers = new Map<bigint, PeerReceiver>()
    const removed: bigint[] = []
    group.receiver = (id, receiver) => {
      receivers.set(id, receiver)
      return receiver
    }
    await group.start()
    await group.write(10)
    await group.settled()
    const to = await group.follower()
    const others = [...group.members.keys()].filter((id) => id !== to)
    await group.crash(to)
    const { node, machine } = await group.open(to, { onRemoved: () => removed.push(to) })
    const leader = await group.leader()
    group.network.isolate(to)
    const snapshot = { index: 1000, term: 1, configuration: configurationOf(others) }
    const { term } = leader.node.status()
    const rows = JSON.stringify([{ index: 999, text: 'of the others' }])
    async function* chunks(): AsyncGenerator<Buffer> {
      yield Buffer.from(rows)
    }
    const taken = (receivers.get(to) as PeerReceiver).receiveSnapshot(
      { type: 'snapshot-request', from: leader.id, to, term, snapshot },
      encodeSnapshotStream(snapshot, chunks()),
    )
    await group.clock.complete(taken)
    await group.clock.until(() => removed.length > 0)
    expect(JSON.stringify(machine.rows)).toBe(rows)
    expect(node.status().state).toBe('unknown')
    await group.clock.advance(5000)
    expect(removed).toEqual([to])
    group.network.heal()
    await group.close()
  })

  const damages: [string, (chunks: AsyncIterable<Buffer>) => AsyncGenerator<Buffer>][] = [
    ['cut off before its end', upTo((at, count) => at < count - 1)],
    ['without its first chunk', upTo((at) => at > 0)],
    ['empty', upTo(() => false)],
    ['with a bit turned over', changed((bytes) => bytes.writeUInt8(bytes.readUInt8(20) ^ 1, 20))],
    ['with a length changed', changed((bytes) => bytes.writeUInt8(bytes.readUInt8(0) ^ 1, 0))],
    ['broken off with an error', brokenOff],
  ]
  test.each(damages)('ignores a snapshot %s, and gets another one', async (_, damage) => {
    const group = new SnapshotGroup(persistence)
    const { seen, tampering } = watched(group)
    await group.start()
    await group.write(5)
    const late = await group.follower()
    await group.settled()
    group.network.isolate(late)
    await group.write(100)
    const rows = [...group.member(late).machine.rows]
    tampering.with = damage
    group.network.heal()
    await group.clock.until(() => seen.length >= 2)
    expect(group.member(late).machine.rows).toEqual(rows)
    expect(group.errors.length).toBeGreaterThan(0)
    tampering.with = (chunks) => chunks
    await group.settled()
    await group.close()
  })
})

describe.each(['on-disk', 'in-memory'] as const)(
  'a follower whose state machine is %s',
  (persistence) => {
    test('has either the old or the new state after a crash at any point in a snapshot transfer', async () => {
      const states = new Set<string>()
      for (const crashAtMs of places(60)) {
        const group = new SnapshotGroup(persistence, crashAtMs + 1)
        const { seen } = watched(group)
        await group.start()
        await group.write(10)
        const late = await group.follower()
        group.network.isolate(late)
        await group.write(60, 200)
        group.network.heal()
        await group.clock.until(() => seen.length > 0)
        await group.clock.advance(crashAtMs / 2)
        await group.crash(late)
        const { node } = await group.open(late)
        states.add(node.status().applied > 20 ? 'new' : 'old')
        await group.write(5)
        await group.settled()
        await group.close()
      }
      expect([...states].sort()).toEqual(['new', 'old'])
    })
  },
)

test('a snapshot stream can be split at any byte, and any corrupt byte is detected', async () => {
  const metadata = { index: 7, term: 2, configuration: configurationOf([1n, 2n]) }
  async function* partsOf(bytes: Buffer, size: number): AsyncGenerator<Buffer> {
    for (let at = 0; at < bytes.length; at += size) yield bytes.subarray(at, at + size)
  }
  async function all(chunks: AsyncIterable<Buffer>): Promise<Buffer[]> {
    const found: Buffer[] = []
    for await (const chunk of chunks) found.push(chunk)
    return found
  }
  const chunks = ['a', 'bcd'.repeat(9), 'e'.repeat(40)].map((text) => Buffer.from(text))
  const sealed = Buffer.concat(
    await all(encodeSnapshotStream(metadata, partsOf(Buffer.concat(chunks), 34))),
  )
  const whole = Buffer.concat(chunks)
  for (let size = 1; size <= sealed.length; size++) {
    const opened = await all(decodeSnapshotStream(metadata, partsOf(sealed, size)))
    expect(Buffer.concat(opened).equals(whole)).toBe(true)
  }
  for (let at = 0; at < sealed.length; at++) {
    const flipped = Buffer.from(sealed)
    flipped.writeUInt8(flipped.readUInt8(at) ^ 4, at)
    for (const bytes of [flipped, sealed.subarray(0, at)]) {
      await expect(all(decodeSnapshotStream(metadata, partsOf(bytes, 10)))).rejects.toMatchObject({
        code: 'data-corrupt',
      })
    }
  }
  const other = decodeSnapshotStream({ ...metadata, index: 8 }, partsOf(sealed, 10))
  await expect(all(other)).rejects.toThrow('checksum')
})

function upTo(keep: (at: number, count: number) => boolean) {
  return async function* (chunks: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
    const all: Buffer[] = []
    for await (const chunk of chunks) all.push(chunk)
    yield* all.filter((_, at) => keep(at, all.length))
  }
}

function changed(change: (bytes: Buffer) => void) {
  return async function* (chunks: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
    for await (const chunk of chunks) {
      const copy = Buffer.from(chunk)
      change(copy)
      yield copy
    }
  }
}

async function* brokenOff(chunks: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  for await (const chunk of chunks) {
    yield chunk
    throw new Error('the connection is gone')
  }
}

/** Delays the last chunk of each snapshot until `end` resolves. */
async function* heldBack(chunks: AsyncIterable<Buffer>, end: Promise<void>) {
  let held: Buffer | undefined
  for await (const chunk of chunks) {
    if (held !== undefined) yield held
    held = chunk
  }
  await end
  if (held !== undefined) yield held
}

test('a follower catches up after a snapshot without needing a second one', async () => {
  const group = new SnapshotGroup('on-disk')
  let snapshots = 0
  let release = () => {}
  const end = new Promise<void>((resolve) => {
    release = resolve
  })
  group.receiver = (_id, receiver): PeerReceiver => ({
    receive: (message) => receiver.receive(message),
    connected: (peer) => receiver.connected(peer),
    handleRequest: (from, request, signal) => receiver.handleRequest(from, request, signal),
    receiveSnapshot: (request, chunks, onProgress) => {
      snapshots++
      return receiver.receiveSnapshot(request, heldBack(chunks, end), onProgress)
    },
  })
  await group.start()
  const late = await group.follower()
  group.network.isolate(late)
  await group.write(100)
  group.network.heal()
  await group.clock.until(() => snapshots === 1)
  await group.write(400, 64 * 1024)
  release()
  for (let round = 0; round < 40; round++) {
    await group.write(5, 64 * 1024)
    await group.clock.advance(3)
  }
  await group.settled()
  expect(snapshots).toBe(1)
  await group.close()
})
