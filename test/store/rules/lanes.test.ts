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

test.each(['a', 'z'])(
  'a write in the backlog of one lane does not hold up lane %s',
  async (idle) => {
    const lanes = new Lanes(new WaitingRoom(1e9))
    const work = Promise.withResolvers<void>()
    const backlog = [1, 2].map(() => lanes.run(['slow'], write, () => work.promise))
    const both = lanes.run([idle, 'slow'].sort(), write, done)
    expect(await lanes.run([idle], write, done)).toBe('done')
    work.resolve()
    await Promise.all([...backlog, both])
  },
)

test('writes that share a lane never overlap, and those with the same lanes stay in order', async () => {
  const lanes = new Lanes(new WaitingRoom(1e9))
  const kinds = ['a', 'ab', 'b', 'bc', 'ac', 'c', 'abc']
  const running = new Set<string>()
  const lastRound = new Map<string, number>()
  const run = (kind: string, round: number) =>
    lanes.run([...kind], write, async () => {
      expect(running.intersection(new Set(kind)).size).toBe(0)
      expect(lastRound.get(kind) ?? 0).toBe(round - 1)
      lastRound.set(kind, round)
      for (const prefix of kind) running.add(prefix)
      await done()
      for (const prefix of kind) running.delete(prefix)
    })
  await Promise.all([1, 2, 3, 4].flatMap((round) => kinds.map((kind) => run(kind, round))))
})
