import { describe, expect, test } from 'vitest'
import type { SnapshotRequest } from '../../../src/consensus/driver/index.js'
import { LogRetention } from '../../../src/consensus/driver/log-compactor.js'
import { type Persistence, SnapshotGroup } from './snapshot-group.js'

const mib = 1024 * 1024

/** Applies `count` entries of `bytes` each, one at a time, and returns the compact index. */
function keptFrom(retention: LogRetention, count: number, bytes: number, isAlone: boolean): number {
  let compacted = 0
  for (let index = 1; index <= count; index++) {
    compacted = retention.advance(index, index * bytes, isAlone) ?? compacted
  }
  return compacted
}

describe('log retention', () => {
  test('keeps at most one step of entries in a single-member group', () => {
    expect(keptFrom(new LogRetention(10_000), 20_000, 100, true)).toBeGreaterThanOrEqual(
      20_000 - 256,
    )
  })

  test('keeps at most 1 MiB of large entries in a single-member group', () => {
    expect(keptFrom(new LogRetention(10_000), 10, mib, true)).toBe(10)
  })

  test('keeps the last 10,000 entries for lagging followers', () => {
    const begin = keptFrom(new LogRetention(10_000), 50_000, 100, false)
    expect(50_000 - begin).toBeGreaterThan(10_000 - 2 * 256)
    expect(50_000 - begin).toBeLessThanOrEqual(10_000 + 256)
  })

  test('keeps at most 64 MiB of large entries', () => {
    const begin = keptFrom(new LogRetention(10_000), 1000, mib, false)
    expect(1000 - begin).toBe(64)
  })

  test('keeps a short log in full', () => {
    expect(keptFrom(new LogRetention(10_000), 9000, 100, false)).toBe(0)
  })

  test('keeps the entries after an in-flight snapshot, up to a limit', () => {
    const retention = new LogRetention(10_000)
    let begin = 0
    for (let index = 1; index <= 1000; index++) {
      const neededFrom = index < 100 ? Number.POSITIVE_INFINITY : 90
      begin = retention.advance(index, index * mib, false, neededFrom) ?? begin
      if (index === 300) expect(begin).toBe(90)
    }
    expect(begin).toBe(1000 - 256)
  })

  test('keeps nothing after a snapshot is installed', () => {
    const retention = new LogRetention(10_000)
    retention.advance(300, 300, false)
    retention.restart(50_000, 300)
    expect(retention.advance(50_300, 600, false)).toBeUndefined()
    expect(retention.advance(70_000, 900, false)).toBeGreaterThan(50_000)
  })

  test('includes applied entries recovered at startup', () => {
    const data = Buffer.alloc(100)
    const entries = Array.from({ length: 12_000 }, (_, at) => {
      return { index: 5001 + at, term: 1, kind: 'normal', data } as const
    })
    const stored = { previous: { index: 5000, term: 1 }, entries }
    const retention = new LogRetention(10_000, stored, 14_000)
    expect(retention.compactIndex).toBe(5000)
    expect(retention.advance(14_900, 300_000, false)).toBeUndefined()
    const begin = retention.advance(16_000, 300_000, false) ?? 0
    expect(16_000 - begin).toBeGreaterThan(10_000 - 2 * 256)
    expect(16_000 - begin).toBeLessThanOrEqual(10_000 + 256)
    expect(retention.compactIndex).toBe(begin)
  })

  test('counts the size of entries recovered at startup', () => {
    const data = Buffer.alloc(mib)
    const entries = Array.from({ length: 150 }, (_, at) => {
      return { index: 1 + at, term: 1, kind: 'normal', data } as const
    })
    const stored = { previous: { index: 0, term: 0 }, entries }
    const retention = new LogRetention(10_000, stored, 50)
    expect(retention.advance(60, 100 * mib, false)).toBeUndefined()
    expect(retention.advance(100, 100 * mib, false)).toBe(36)
    expect(retention.advance(150, 100 * mib, false)).toBe(86)
    expect(retention.advance(160, 110 * mib, false)).toBe(150 - 54)
  })

  test('never moves the compact index back when members join', () => {
    const retention = new LogRetention(10_000)
    const alone = keptFrom(retention, 5000, 100, true)
    expect(retention.advance(5300, 530_000, false)).toBeUndefined()
    expect(retention.advance(15_300, 1_530_000, false)).toBeGreaterThan(alone)
  })
})

const entryBytes = 400
/** Longer than the state machine takes to write its state to the disk. */
const flushMs = 100

function groupOf(persistence: Persistence, catchUpEntries: number) {
  const group = new SnapshotGroup(persistence)
  const seen: SnapshotRequest[] = []
  group.options = { catchUpEntries }
  group.receiver = (_id, receiver) => ({
    receive: (message) => receiver.receive(message),
    connected: (peer) => receiver.connected(peer),
    handleRequest: (from, request, signal) => receiver.handleRequest(from, request, signal),
    receiveSnapshot: (request, chunks, onProgress) => {
      seen.push(request)
      return receiver.receiveSnapshot(request, chunks, onProgress)
    },
  })
  return { group, seen }
}

describe.each(['on-disk', 'in-memory'] as const)(
  'members whose state machine is %s',
  (persistence) => {
    test('send a lagging follower only its missing entries, even after a full restart', async () => {
      const { group, seen } = groupOf(persistence, 100)
      await group.start()
      await group.write(150, entryBytes)
      const late = await group.follower()
      await group.settled()
      group.network.isolate(late)
      await group.write(60, entryBytes)
      await group.clock.advance(flushMs)
      const lacking = group.member(late).machine.appliedIndex
      await group.restart()
      const applied = [...group.members.values()].map(({ machine }) => machine.appliedIndex)
      expect(Math.max(...applied)).toBeGreaterThan(lacking)
      await group.write(1)
      await group.settled()
      expect(seen).toEqual([])
      await group.close()
    })

    test('send a snapshot to a follower that is behind the retained log, even after a full restart', async () => {
      const { group, seen } = groupOf(persistence, 16)
      await group.start()
      const late = await group.follower()
      group.network.isolate(late)
      await group.write(300, entryBytes)
      await group.clock.advance(flushMs)
      await group.restart()
      await group.settled()
      expect(seen.map(({ to }) => to)).toEqual([late])
      await group.close()
    })
  },
)

test('the on-disk log does not grow across restarts', async () => {
  const { group } = groupOf('on-disk', 50)
  await group.start()
  const counts: number[] = []
  for (let life = 0; life < 3; life++) {
    await group.write(600, entryBytes)
    await group.clock.advance(flushMs)
    for (const disk of group.disks.values()) {
      counts.push((await group.clock.complete(disk.list('/data/member/log'))).length)
    }
    await group.restart()
  }
  await group.settled()
  expect(Math.max(...counts)).toBeLessThanOrEqual(5)
  await group.close()
})
