import { crc32 } from 'node:zlib'
import { expect, test } from 'vitest'
import { Inventory } from '../../../../src/topics/partitions/recovery/inventory.js'
import { decodeInventory } from '../../../../src/topics/partitions/recovery/inventory-file.js'
import { SimulatedClock } from '../../../sim/simulated-clock.js'
import { SimulatedDisk } from '../../../sim/simulated-disk.js'
import { seededRandom } from '../../../support/seeded-random.js'

const path = '/inventory'
const log = { firstSegment: 2, lastSegment: 3, salt: 0xabcd, end: 4200, isClosed: true }
const mark = { damage: { file: 'f', reason: 'why' }, asideLog: 1 }

/** Format 1, as released. Never change these bytes. */
const goldenSlot = Buffer.alloc(512)
goldenSlot.write(
  '4d535452494e560a0100000001000000000000002200000000000000f2463666000000000000000000000000' +
    '000000000000000002000000000000000300000000000000cdab00000000000068100000000000000100000000000000',
  'hex',
)
goldenSlot.write('fbe18e02', 508, 'hex')
const golden = Buffer.concat([
  goldenSlot,
  goldenSlot,
  Buffer.from('07000000000000000108000000000000000201000000010000006603000000776879', 'hex'),
])

async function emptyInventory() {
  const clock = new SimulatedClock()
  const disk = new SimulatedDisk(clock, seededRandom(1))
  const read = () => clock.complete(Inventory.read(disk, path))
  return { clock, disk, read, inventory: await read() }
}

test('format 1 is written and read as released', async () => {
  const { clock, disk, inventory } = await emptyInventory()
  inventory.update({ log })
  inventory.set(7n, 'intact')
  inventory.set(8n, mark)
  await clock.complete(inventory.save())
  expect(disk.copy(path).get(path)).toEqual(golden)
  const found = decodeInventory(path, golden)
  expect(found?.slot.log).toEqual(log)
  expect([...(found?.replicas ?? [])]).toEqual([
    [7n, 'intact'],
    [8n, mark],
  ])
})

test('a newer format is rejected', () => {
  const newer = Buffer.from(goldenSlot)
  newer.writeUInt32LE(2, 8)
  newer.writeUInt32LE(crc32(newer.subarray(0, 508)), 508)
  expect(() => decodeInventory(path, newer)).toThrow('has replica inventory format 2')
})

test('a changed byte is never misread', () => {
  const intact = decodeInventory(path, golden)
  for (let at = 0; at < golden.length; at++) {
    const changed = Buffer.from(golden)
    changed.writeUInt8(golden.readUInt8(at) ^ 1, at)
    expect(decodeInventory(path, changed)).toEqual(at < 1024 ? intact : undefined)
  }
})

test('concurrent changes share a write, and a later change is appended', async () => {
  const { clock, disk, read, inventory } = await emptyInventory()
  const operations: string[] = []
  disk.failure = (operation) => void operations.push(operation)
  const add = (id: number) => {
    inventory.set(BigInt(id), 'intact')
    return inventory.save()
  }
  await clock.complete(Promise.all(Array.from({ length: 10_000 }, (_, id) => add(id))))
  expect(operations.splice(0).filter((operation) => operation === 'write')).toHaveLength(1)
  await clock.complete(add(10_000))
  expect(operations).not.toContain('rename')
  disk.losePower()
  expect((await read()).replicas.size).toBe(10_001)
})

test('the journal is compacted', async () => {
  const { clock, disk, inventory } = await emptyInventory()
  for (let round = 0; round < 20; round++) {
    for (let id = 0n; id < 1000n; id++) inventory.set(id, round % 2 ? undefined : 'intact')
    await clock.complete(inventory.save())
  }
  expect(disk.file(path).size).toBeLessThan(50_000)
})
