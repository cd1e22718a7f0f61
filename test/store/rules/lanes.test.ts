import { expect, test } from 'vitest'
import { CancelSource } from '../../../src/base/async/cancel-signal.js'
import { Lanes } from '../../../src/store/rules/lanes.js'
import { WaitingRoom } from '../../../src/store/rules/waiting-room.js'
import { rejection } from '../../support/requests.js'

const write = { sizeBytes: 1 }
const done = async () => 'done'

test('a write that leaves the queue frees the lanes that it holds', async () => {
  const lanes = new Lanes(new WaitingRoom(1e9))
  const work = Promise.withResolvers<void>()
  const holder = lanes.run(['b'], write, () => work.promise)
  const signal = new CancelSource()
  const both = rejection(lanes.run(['a', 'b'], { ...write, signal }, done))
  const behind = lanes.run(['a'], write, done)
  signal.abort(undefined)
  expect(await both).toBe('context-canceled')
  expect(await behind).toBe('done')
  work.resolve()
  await holder
})

test('1,000 writes can wait for a lane, and run one at a time', async () => {
  const lanes = new Lanes(new WaitingRoom(1e9))
  let running = 0
  const work = async () => {
    const others = running++
    await done()
    running--
    return others
  }
  const writes = Array.from({ length: 1001 }, () => lanes.run(['a/'], write, work))
  await expect(lanes.run(['a/'], write, work)).rejects.toThrow(
    'too many writes are waiting for the schema check of "a/"; combine them in a transaction',
  )
  expect(new Set(await Promise.all(writes))).toEqual(new Set([0]))
})
