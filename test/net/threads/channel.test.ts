import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { nextTurn } from '../../../src/base/time/timers.js'
import { Channel, maxBatchBytes } from '../../../src/net/threads/channel.js'
import { IdSource, IdTable } from '../../../src/net/threads/id-table.js'

/** A channel that receives its own records. */
function loop() {
  const batches = []
  const received = []
  let deliver = (_batch) => {}
  const port = {
    on: (_, listener) => {
      deliver = listener
    },
    postMessage(batch, transfer) {
      batches.push(batch)
      deliver(structuredClone(batch, { transfer }))
    },
  }
  const channel = new Channel(port, { onRecord: (...record) => received.push(record) })
  return { channel, batches, received }
}

test('the records of one turn are one message', async () => {
  const { channel, batches } = loop()
  for (let id = 0; id < 100; id++) channel.write(3, id, 0, 0, Buffer.alloc(300))
  expect(batches).toHaveLength(0)
  await nextTurn()
  expect(batches).toHaveLength(1)
})

test('records of any size arrive whole and in order', async () => {
  const nearBatch = fc.integer({ min: maxBatchBytes - 100, max: maxBatchBytes + 10 })
  const length = fc.oneof(fc.nat(20), nearBatch, fc.nat(3 * maxBatchBytes))
  const record = fc.tuple(fc.nat(22), fc.maxSafeNat(), fc.maxSafeNat(), length, fc.boolean())
  await fc.assert(
    fc.property(fc.array(record), async (records) => {
      const { channel, received } = loop()
      const sent = records.map(([kind, id, a, length, isSplit]) => {
        const bytes = Buffer.alloc(length, `${id}`)
        if (isSplit)
          channel.writeParts(kind, id, a, [bytes.subarray(0, 7), bytes.subarray(7)], length)
        else channel.write(kind, id, a, 0, bytes)
        return [kind, id, a, 0, bytes]
      })
      await nextTurn()
      await nextTurn()
      expect(received).toEqual(sent)
    }),
  )
})

test('a released ID never finds the next item in its slot', () => {
  const ids = new IdSource()
  const table = new IdTable()
  let previous = -1
  for (let round = 0; round < 1000; round++) {
    const item = { id: ids.take() }
    table.add(item)
    expect([table.get(item.id), table.get(previous), table.items()]).toEqual([
      item,
      undefined,
      [item],
    ])
    table.delete(item)
    ids.release(item.id)
    previous = item.id
  }
})
