import { expect, test } from 'vitest'
import { MetastoreError } from '../../../../src/base/errors/errors.js'
import { PipelineCapacity } from '../../../../src/consensus/driver/proposals/pipeline-capacity.js'
import {
  memberClient,
  type ThrottledWrite,
  WriteThrottle,
} from '../../../../src/consensus/driver/proposals/write-throttle.js'
import { SimulatedClock } from '../../../sim/simulated-clock.js'

const megabyte = 1_000_000

function setUp(maxCount = 10_000) {
  const storage = { congested: false, failure: undefined as MetastoreError | undefined }
  const clock = new SimulatedClock()
  const admitted: (ThrottledWrite & { name: string })[] = []
  const errors: string[] = []
  const run = (): void => throttle.admitWaiting(admitted)
  const capacity = new PipelineCapacity()
  capacity.record(1, 10)
  capacity.record(100, 10 * megabyte)
  const options = { clock, storage, capacity, maxCount, isOverloaded: () => false, onWork: run }
  const throttle = new WriteThrottle<(typeof admitted)[0]>(options)
  const write = (name: string, sizeBytes: number, client = name.slice(0, 1)) => {
    const reject = ({ code }: MetastoreError) => void errors.push(code)
    const write = { name, sizeBytes, place: undefined, admittedMs: 0, loadBytes: 0, reject }
    if (throttle.enter(write, client)) admitted.push(write)
    run()
    return write
  }
  const finish = (write: (typeof admitted)[0]) => {
    throttle.remove(write)
    run()
  }
  const names = () => admitted.map(({ name }) => name)
  return { throttle, storage, clock, errors, write, finish, names }
}

test("a small write passes another client's large writes, but not its own client's", () => {
  const { write, finish, names } = setUp()
  finish(write('b0', 10))
  const first = write('a1', megabyte)
  for (const name of ['a2', 'a3']) write(name, megabyte)
  write('a4', 10)
  write('b1', 10)
  expect(names()).toEqual(['b0', 'a1', 'a2', 'b1'])
  finish(first)
  expect(names()).toEqual(['b0', 'a1', 'a2', 'b1', 'a3', 'a4'])
})

test("large writes get 16 MiB, except for 5 s after another client's small write", () => {
  const { throttle, write, finish, names } = setUp()
  finish(write('b', 10))
  for (const nowMs of [0, 4900]) throttle.tick(nowMs)
  for (let count = 0; count < 20; count++) write('a', megabyte)
  expect(names()).toHaveLength(1 + 2)
  throttle.tick(5000)
  write('a', 10)
  expect(names()).toHaveLength(1 + 17)
})

test("the member's own writes go first, and a withdrawn write is skipped", () => {
  const { write, finish, names } = setUp(1)
  const first = write('a', 10)
  const withdrawn = write('b', 10)
  write('c', 10)
  const own = write('own', 1000, memberClient)
  for (const each of [withdrawn, first, own]) finish(each)
  expect(names()).toEqual(['a', 'own', 'c'])
})

test('congested storage admits 4 MiB of small writes, and the rest once it catches up', async () => {
  const { storage, clock, write, finish, names } = setUp()
  storage.congested = true
  for (let count = 0; count < 256; count++) finish(write('a', 16 * 1024))
  write('b', 10)
  write('c', megabyte)
  await clock.advance(100)
  expect(names()).toHaveLength(256)
  storage.congested = false
  await clock.advance(5)
  expect(names().slice(256)).toEqual(['b', 'c'])
})

test('writes that wait for failed storage are rejected', async () => {
  const { storage, clock, write, errors } = setUp()
  storage.congested = true
  write('a', megabyte)
  storage.failure = new MetastoreError('no-space')
  await clock.advance(5)
  expect(errors).toEqual(['no-space'])
})
