import { expect, test } from 'vitest'
import { TargetCalls } from '../../../src/archive/writer/index.js'
import { CancelSource } from '../../../src/base/async/cancel-signal.js'
import { FakeClock } from '../../support/fake-clock.js'

test('a read that hangs times out, even in the middle of a stream', async () => {
  const clock = new FakeClock()
  const hung = {
    get: () => new Promise(() => {}),
    async *stream() {
      yield 'first'
      await new Promise(() => {})
    },
  }
  const target = new TargetCalls(clock, new CancelSource()).limitReads(hung, 1000)
  const chunks = target.stream('name')
  expect(await chunks.next()).toMatchObject({ value: 'first' })
  for (const read of [() => chunks.next(), () => target.get('name')]) {
    const failure = read().catch(({ code }) => code)
    await new Promise(setImmediate)
    await clock.advance(1000)
    expect(await failure).toBe('backup-unreachable')
  }
})
