import { expect, test } from 'vitest'
import { abortable, CancelSource } from '../../../src/base/async/cancel-signal.js'
import { withDeadline } from '../../../src/base/time/clock.js'
import { FakeClock } from '../../support/fake-clock.js'

test('calls each listener once, in order, with the reason set', () => {
  const source = new CancelSource()
  const heard: string[] = []
  source.addEventListener('abort', () => heard.push('first'))
  source.addEventListener('abort', { handleEvent: () => heard.push('second') })
  source.addEventListener('abort', () => heard.push(`third, because of ${source.reason}`))
  source.abort('rain')
  source.abort('snow')
  expect(heard).toEqual(['first', 'second', 'third, because of rain'])
})

test('does not call removed listeners', () => {
  const source = new CancelSource()
  const heard: number[] = []
  const hearing = (number: number) => () => void heard.push(number)
  const [zero, one, two, three] = [hearing(0), hearing(1), hearing(2), hearing(3)] as const
  for (const listener of [zero, one, two]) source.addEventListener('abort', listener)
  source.removeEventListener('abort', zero)
  source.removeEventListener('abort', two)
  source.removeEventListener('abort', three)
  source.addEventListener('abort', three)
  source.addEventListener('abort', zero)
  source.abort('rain')
  expect(heard).toEqual([1, 3, 0])
})

test('does not call a listener added after the abort', () => {
  const source = new CancelSource()
  source.abort('rain')
  const heard: string[] = []
  source.addEventListener('abort', () => heard.push('late'))
  source.abort('rain')
  expect(heard).toEqual([])
})

test('a deadline aborts on timeout or with its signal, and not after the work has settled', async () => {
  const clock = new FakeClock()
  const deadline = { clock, timeoutMs: 10, timeoutError: () => 'late' }
  const hang = (source) => abortable(new Promise(() => {}), source).catch((reason) => reason)
  const signal = new CancelSource()
  const sources: CancelSource[] = []
  const failing = withDeadline({ ...deadline, signal }, (source) => {
    sources.push(source)
    throw new Error('failed')
  })
  await expect(failing).rejects.toThrow('failed')
  const results = [withDeadline(deadline, hang), withDeadline({ ...deadline, signal }, hang)]
  await clock.advance(9)
  signal.abort('canceled')
  await clock.advance(1)
  expect(await Promise.all(results)).toEqual(['late', 'canceled'])
  expect(sources).toMatchObject([{ aborted: false }])
})
