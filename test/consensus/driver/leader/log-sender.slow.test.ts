import { expect, test } from 'vitest'
import { unguarded } from '../../../../src/base/disk/disk-guard.js'
import type { PeerMessage } from '../../../../src/consensus/driver/index.js'
import { backgroundErrorLogger } from '../../../support/listening-logger.js'
import { type Persistence, SnapshotGroup } from '../snapshot-group.js'

const entryBytes = 1000
/** Longer than the state machine takes to write its state to the disk. */
const flushMs = 100

/** Starts a group that keeps 16 entries in memory, and writes 100 while one member is cut off. */
async function afterOutage(catchUpBytes: number, persistence: Persistence = 'on-disk') {
  const group = new SnapshotGroup(persistence)
  const seen = { snapshots: 0, entries: 0, drops: (_: PeerMessage): boolean => false }
  const space = { ...unguarded }
  group.storage = { catchUpBytes, space }
  const logger = backgroundErrorLogger((_what, error) => group.errors.push(error), {
    'installed a snapshot from the leader': () => seen.snapshots++,
  })
  group.options = { logger }
  let late = 0n
  group.receiver = (id, receiver) => ({
    ...receiver,
    receive(message) {
      if (id === late && seen.drops(message)) return
      if (id === late && message.type === 'append-request') seen.entries += message.entries.length
      receiver.receive(message)
    },
  })
  await group.start()
  await group.settled()
  await group.write(20, entryBytes)
  await group.settled()
  late = await group.follower()
  group.network.isolate(late)
  await group.write(100, entryBytes)
  await group.clock.advance(flushMs)
  const catchUp = async () => {
    group.network.heal()
    await group.settled()
    await group.close()
  }
  return { group, seen, space, catchUp }
}

test.each(['on-disk', 'in-memory'] as const)(
  'a follower receives only what it missed from the WAL (%s)',
  async (persistence) => {
    const { seen, catchUp } = await afterOutage(1e6, persistence)
    await catchUp()
    expect(seen.snapshots).toBe(0)
    expect(seen.entries).toBeLessThan(130)
  },
)

test('a new leader serves the entries after a restart', async () => {
  const { group, seen, catchUp } = await afterOutage(1e6)
  await group.restart()
  await group.write(1)
  await catchUp()
  expect(seen.snapshots).toBe(0)
})

test('lost appends are resent', async () => {
  const { seen, catchUp } = await afterOutage(1e6)
  let appends = 0
  seen.drops = (message) =>
    message.type === 'append-request' && message.entries.length > 0 && [2, 9].includes(++appends)
  await catchUp()
  expect(appends).toBeGreaterThan(9)
  expect(seen.snapshots).toBe(0)
})

test('a follower beyond the size limit receives a snapshot', async () => {
  const { seen, catchUp } = await afterOutage(32 * 1024)
  await catchUp()
  expect(seen.snapshots).toBe(1)
})

test('a read error is reported, and a snapshot is sent instead', async () => {
  const { group, seen, catchUp } = await afterOutage(1e6)
  const error = new Error('EIO')
  group.disk((await group.leader()).id).readFailure = () => error
  await catchUp()
  expect(group.errors).toContain(error)
  expect(seen.snapshots).toBe(1)
})

test('the segments are removed when disk space is low, without any further write', async () => {
  const { group, seen, space, catchUp } = await afterOutage(1e6)
  const disk = group.disk((await group.leader()).id)
  expect(disk.filesUnder('/data/member/log').length).toBeGreaterThan(10)
  space.isLow = () => true
  await group.clock.advance(500)
  expect(disk.filesUnder('/data/member/log').length).toBeLessThanOrEqual(2)
  await catchUp()
  expect(seen.snapshots).toBe(1)
})
