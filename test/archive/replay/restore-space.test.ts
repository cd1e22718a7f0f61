import { describe, expect, test, vi } from 'vitest'
import { restoreSpaceBytes } from '../../../src/archive/replay/index.js'
import { DiskGuard } from '../../../src/base/disk/disk-guard.js'
import { DiskReserve } from '../../../src/base/disk/disk-reserve.js'
import { SimulatedClock } from '../../sim/simulated-clock.js'
import { SimulatedDisk } from '../../sim/simulated-disk.js'
import { seededRandom } from '../../support/seeded-random.js'

const mebibyte = 2 ** 20
const smallFilesBytes = 64 * 1024

describe.each(['level', 'memory'] as const)('the estimate for the %s engine', (engine) => {
  test.each([
    [2, 0],
    [16, 0],
    [64, 0],
    [200, 0],
    [8000, 0],
    [2, 100],
    [20, 300],
    [64, 100_000],
  ])('admits a write beside %i MiB of keys and %i MiB of records', async (keys, records) => {
    const [peakBytes, recordsBytes] = [keys * mebibyte, records * mebibyte]
    const clock = new SimulatedClock()
    const disk = new SimulatedDisk(clock, seededRandom(1))
    disk.capacityBytes = restoreSpaceBytes({ bases: [] }, { engine, peakBytes, recordsBytes })
    const restoredBytes = peakBytes + recordsBytes
    // The first WAL segment takes an eighth of the free space, up to 4 MiB.
    const logBytes = Math.min((disk.capacityBytes - restoredBytes) / 8, 4 * mebibyte)
    const usedBytes = restoredBytes + logBytes + smallFilesBytes
    vi.spyOn(disk, 'usedBytes', 'get').mockReturnValue(usedBytes)
    // Reserves count whether or not they have been written.
    using _unwritten = vi.spyOn(DiskReserve.prototype, 'grow').mockResolvedValue(undefined)
    const guard = await clock.complete(
      DiskGuard.open({ fileSystem: disk, directory: '/', clock, onChange: () => {} }),
    )
    if (engine === 'memory') guard.trackSnapshots(peakBytes, 0)
    guard.start(() => peakBytes)
    await clock.advance(3000)
    expect(guard.admit('keys', 1024)).toBe(true)
  })

  test('does not reject a large volume that is mostly records', () => {
    const recordsBytes = 100_000 * mebibyte
    const sizes = { engine, peakBytes: mebibyte, recordsBytes }
    expect(restoreSpaceBytes({ bases: [] }, sizes)).toBeLessThan(1.01 * recordsBytes)
  })
})
