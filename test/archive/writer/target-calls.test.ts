import { expect, test, vi } from 'vitest'
import { TargetCalls } from '../../../src/archive/writer/index.js'
import { CancelSource } from '../../../src/base/async/cancel-signal.js'
import { FakeClock } from '../../support/fake-clock.js'

test('a stream that hangs times out, and later reads occupy no further thread', async () => {
  const clock = new FakeClock()
  const hung = {
    get: vi.fn(),
    async *stream() {
      yield 'first'
      await new Promise(() => {})
    },
  }
  const target = new TargetCalls(clock, undefined, 1).limitReads(hung, 1000, new CancelSource())
  const chunks = target.stream('name')
  expect(await chunks.next()).toMatchObject({ value: 'first' })
  for (const read of [() => chunks.next(), () => target.get('name')]) {
    const failure = read().catch(({ code }) => code)
    await new Promise(setImmediate)
    await clock.advance(1000)
    expect(await failure).toBe('backup-unreachable')
  }
  expect(hung.get).not.toHaveBeenCalled()
})
