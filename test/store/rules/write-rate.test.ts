import { expect, test } from 'vitest'
import { type QueuedWrite, WaitingRoom } from '../../../src/store/rules/waiting-room.js'
import { WriteRates } from '../../../src/store/rules/write-rate.js'
import { FakeClock } from '../../support/fake-clock.js'

const mebibyte = 1024 * 1024

function setUp(limits: Record<string, number>, requestBytes = 1024 * mebibyte) {
  const clock = new FakeClock()
  const room = new WaitingRoom(requestBytes)
  const rates = new WriteRates({ clock, room, rateOf: (prefix) => limits[prefix] ?? 0 })
  const admitted: string[] = []
  const write = (prefix: string, { sizeBytes = 1, client = 'c' }: Partial<QueuedWrite> = {}) => {
    const admit = () => admitted.push(`${client}@${clock.nowMs()}`)
    if (rates.take(prefix, { sizeBytes, client })?.then(admit) === undefined) admit()
  }
  return { clock, write, admitted }
}

test('an idle prefix saves up one second of writes', async () => {
  const { clock, write, admitted } = setUp({ a: 2 })
  write('a')
  await clock.advance(60_000)
  for (let count = 0; count < 4; count++) write('a')
  await clock.advance(5000)
  expect(admitted).toEqual(['c@0', 'c@60000', 'c@60000', 'c@60500', 'c@61000'])
  expect(clock.timerCount).toBe(0)
})

test('a client does not wait for the whole backlog of another', async () => {
  const { clock, write, admitted } = setUp({ a: 1 })
  for (let count = 0; count < 10; count++) write('a', { client: 'busy' })
  write('a', { client: 'calm' })
  await clock.advance(2000)
  expect(admitted).toEqual(['busy@0', 'busy@1000', 'calm@2000'])
})

test.each([0, 100])('waiting writes follow a change of the limit to %i', async (rate) => {
  const limits = { a: 1 }
  const { clock, write, admitted } = setUp(limits)
  for (let count = 0; count < 50; count++) write('a')
  limits.a = rate
  await clock.advance(1000)
  expect(admitted).toHaveLength(50)
})

test('1,000 writes can wait for a prefix', () => {
  const { write } = setUp({ a: 1 })
  for (let count = 0; count <= 1000; count++) write('a')
  expect(() => write('a')).toThrow(
    'too many writes are waiting for "a", which allows 1 write per second; slow down',
  )
})

test('8 MiB can wait for a prefix, and are freed when admitted', async () => {
  const { clock, write } = setUp({ a: 1 })
  for (let count = 0; count <= 8; count++) write('a', { sizeBytes: mebibyte })
  expect(() => write('a')).toThrow('too many writes')
  await clock.advance(1000)
  expect(() => write('a', { sizeBytes: mebibyte })).not.toThrow()
})

test('all prefixes share a quarter of the request memory, but one write each always fits', () => {
  const { write } = setUp({ a: 1, b: 1 }, 4 * mebibyte)
  for (const prefix of ['a', 'a', 'b', 'b']) write(prefix, { sizeBytes: mebibyte })
  expect(() => write('b')).toThrow('too many writes')
})

test('64 KiB can wait for a prefix even if the others have used up the shared memory', () => {
  const { write } = setUp({ a: 1, b: 1 }, 4 * mebibyte)
  for (const prefix of ['a', 'a']) write(prefix, { sizeBytes: mebibyte })
  for (let count = 0; count <= 64; count++) write('b', { sizeBytes: 1024 })
  expect(() => write('b')).toThrow('too many writes')
})
