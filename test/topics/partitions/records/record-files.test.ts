import { expect, test, vi } from 'vitest'
import { encodeRecords } from '../../../../src/topics/partitions/records/record-batch.js'
import { RecordFiles } from '../../../../src/topics/partitions/records/record-files.js'
import { LimitedReader } from '../../../../src/topics/partitions/records/record-store.js'
import { SimulatedClock } from '../../../sim/simulated-clock.js'
import { SimulatedDisk } from '../../../sim/simulated-disk.js'
import { SimulatedProcess } from '../../../sim/world/process.js'
import { seededRandom } from '../../../support/seeded-random.js'

test('a file created during a slow directory listing is not reported as missing', async () => {
  const clock = new SimulatedClock()
  const disk = new SimulatedDisk(clock, seededRandom(1))
  disk.handTo(new SimulatedProcess(clock, 1))
  const files = new RecordFiles(disk, '/records', { maxFileBytes: 1 })
  const data = encodeRecords([Buffer.from('record')], { producerId: 0n, sequence: 0 }, 0)
  await clock.complete(files.append([{ baseOffset: 0, data }]))
  const names = await clock.complete(disk.list('/records'))
  vi.spyOn(disk, 'list').mockImplementationOnce(async () => {
    await files.append([{ baseOffset: 1, data }])
    return names
  })
  await clock.complete(files.read(new LimitedReader(0, {}), 1))
  const reader = new LimitedReader(0, {})
  await clock.complete(files.read(reader, 2))
  expect(reader.records.map(String)).toEqual(['record', 'record'])
})
