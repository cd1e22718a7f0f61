import { expect, test, vi } from 'vitest'
import { DiskGuard } from '../../../src/base/disk/disk-guard.js'
import { SimulatedClock } from '../../sim/simulated-clock.js'
import { SimulatedDisk } from '../../sim/simulated-disk.js'
import { seededRandom } from '../../support/seeded-random.js'

const kibibyte = 1024
const capacityBytes = 1600 * kibibyte
const marginBytes = capacityBytes / 16
const both = ['reserve-start', 'reserve-writes']

async function startGuard(capacity = capacityBytes) {
  const clock = new SimulatedClock()
  const disk = new SimulatedDisk(clock, seededRandom(1))
  disk.capacityBytes = capacity
  await clock.complete(disk.makeDirectory('/data'))
  const other = await clock.complete(disk.open('/other', 'create'))
  const changes: string[] = []
  const onChange = (stopped: string) => void changes.push(stopped)
  const open = () =>
    clock.complete(DiskGuard.open({ fileSystem: disk, directory: '/data', clock, onChange }))
  const guard = await open()
  guard.start(() => 0)
  await clock.advance(100)
  /** Resizes another program's file. */
  const leaveFree = async (bytes: number) => {
    const size = (await other.size()) + capacity - disk.usedBytes - bytes
    await clock.complete(other.truncate(size))
    await clock.advance(1100)
  }
  const files = () => clock.complete(disk.list('/data'))
  return { clock, disk, guard, open, changes, leaveFree, files }
}

test('records stop before keys, and both resume once there is space', async () => {
  const { guard, changes, leaveFree } = await startGuard()
  const admitted = () => [guard.admit('records', 1), guard.admit('keys', 1)]
  expect(admitted()).toEqual([true, true])
  await leaveFree(2 * marginBytes)
  expect(admitted()).toEqual([false, true])
  await leaveFree(marginBytes / 2)
  expect(admitted()).toEqual([false, false])
  await leaveFree(8 * marginBytes)
  expect(admitted()).toEqual([true, true])
  expect(changes).toEqual(['records', 'records and keys', 'nothing'])
})

test('a burst between two measurements cannot fill the disk', async () => {
  const { disk, guard } = await startGuard()
  let bytes = 0
  while (bytes < capacityBytes && guard.admit('keys', kibibyte)) bytes += kibibyte
  expect(bytes).toBeGreaterThan(capacityBytes / 4)
  expect(disk.usedBytes + 2 * bytes).toBeLessThan(capacityBytes)
})

test('a disk that another program fills gets one reserve back, and the other at the next start', async () => {
  const { clock, disk, guard, open, leaveFree, files } = await startGuard()
  expect(await files()).toEqual(both)
  await leaveFree(0)
  expect(await files()).toEqual(['reserve-start'])
  expect(capacityBytes - disk.usedBytes).toBe(marginBytes)
  expect(guard.admit('keys', 1)).toBe(false)
  await leaveFree(0)
  await clock.complete(guard.close())
  const restarted = await open()
  expect(await files()).toEqual([])
  restarted.start(() => 0)
  await leaveFree(8 * marginBytes)
  expect(await files()).toEqual(both)
})

test('on a large disk, the reserves grow with the data', async () => {
  const { clock, disk, guard } = await startGuard(2 ** 40)
  expect(disk.usedBytes).toBe(2 * 256 * kibibyte)
  guard.admit('keys', 1000 * kibibyte)
  await clock.advance(1100)
  expect(disk.usedBytes).toBe(2 * 1024 * kibibyte)
})

test('a disk without a limit has no reserves', async () => {
  const { guard, files } = await startGuard(Number.POSITIVE_INFINITY)
  expect(guard.admit('records', 2 ** 40)).toBe(true)
  expect(await files()).toEqual([])
})

test.each([
  [capacityBytes, 10],
  [8 * 1024 ** 3, 1],
])('ten writes in a second to a disk of %i bytes take %i measurements', async (capacity, count) => {
  const { clock, disk, guard } = await startGuard(capacity)
  await clock.advance(5000)
  const space = vi.spyOn(disk, 'space')
  for (let write = 0; write < 10; write++) {
    guard.admit('keys', 1)
    await clock.advance(100)
  }
  expect(space.mock.calls.length).toBeGreaterThanOrEqual(count)
  expect(space.mock.calls.length).toBeLessThanOrEqual(count + 1)
})

test('a small disk keeps room to rewrite all keys, even before the engine reports them', async () => {
  const { clock, guard } = await startGuard()
  const before = guard.freeBytes
  guard.admit('keys', 4 * marginBytes)
  await clock.advance(1000)
  expect(before - guard.freeBytes + marginBytes).toBe(4 * marginBytes)
  // The engine never grew, as after overwrites that were compacted.
  await clock.advance(5000)
  expect(guard.freeBytes).toBe(before)
})
