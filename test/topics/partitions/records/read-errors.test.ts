import { expect, test } from 'vitest'
import { failed } from '../../../sim/simulated-disk.js'
import { group, logFolder, range, recordFolder, StoredPartitions } from '../stored-partitions.js'

/** Holds records 10 to 19. */
const file = `${recordFolder}/000000000000000a.records`
const damage = { file, reason: 'the file cannot be read (EIO)' }

/** Fails opens and reads of the file, also after it has been set aside. */
async function failing(code: string, times = Number.POSITIVE_INFINITY) {
  const stored = await StoredPartitions.filled()
  let left = times
  stored.disk.readFailure = (path) => {
    return path.startsWith(file) && left-- > 0 ? failed(code, path) : undefined
  }
  return stored
}

test('a read that keeps failing with EIO is damage', async () => {
  const stored = await failing('EIO')
  await expect(stored.read()).rejects.toMatchObject({ code: 'data-corrupt' })
  expect(stored.reported).toEqual([damage])
})

test('the scrub and the startup check report EIO', async () => {
  const stored = await failing('EIO')
  await stored.clock.complete(new Promise<void>((done) => stored.clock.schedule(20_000, done)))
  expect(stored.reported).toEqual([damage])
  await stored.stop()
  expect(await stored.restart()).toEqual(damage)
})

test('a transient EIO is retried', async () => {
  const stored = await failing('EIO', 1)
  expect(await stored.read()).toEqual(range(0, 50))
  expect(stored.reported).toEqual([])
})

test('EMFILE is not damage, and is not measured as lost records', async () => {
  const stored = await failing('EMFILE')
  await expect(stored.read()).rejects.toMatchObject({ code: 'EMFILE' })
  await expect(stored.clock.complete(stored.storage.remains(group.id))).rejects.toThrow('EMFILE')
  expect(stored.reported).toEqual([])
})

test.each(['write', 'sync'])('EIO from a %s is a disk failure, not damage', async (failing) => {
  const stored = await StoredPartitions.filled()
  stored.disk.failure = (operation, path) => {
    return operation === failing && path.endsWith('.records') ? failed('EIO', path) : undefined
  }
  await expect(stored.checkpoint()).rejects.toMatchObject({ code: 'disk-failed' })
  expect(stored.reported).toEqual([])
})

test('a file that cannot be opened is skipped when measuring and salvaging', async () => {
  const stored = await failing('EIO')
  const remains = await stored.clock.complete(stored.storage.remains(group.id))
  expect(remains.endOffset).toBe(50)
  await stored.salvage()
  expect(await stored.read()).toEqual([...range(0, 10), ...range(20, 50)])
})

test('salvaging loses only the batches in a bad block', async () => {
  const stored = await StoredPartitions.filled()
  const content = stored.disk.file(file)
  const read = content.read.bind(content)
  content.read = (length, position) => {
    if (position <= 5000 && position + length > 5000) throw failed('EIO', file)
    return read(length, position)
  }
  await stored.salvage()
  expect(await stored.read()).toEqual([...range(0, 13), ...range(18, 50)])
})

test('salvaging skips a set-aside log that fails with EIO', async () => {
  const stored = await StoredPartitions.filled()
  await stored.stop()
  stored.corrupt(logFolder, 35)
  stored.disk.readFailure = (path) =>
    path.endsWith('.aside') && path.startsWith(logFolder) ? failed('EIO', path) : undefined
  expect(await stored.restart()).toBeDefined()
  await stored.salvage()
  expect(await stored.read()).toEqual(range(0, 30))
})
