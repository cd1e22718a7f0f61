import { getEventListeners, once } from 'node:events'
import { expect, test } from 'vitest'
import { inParallel } from '../../../../src/archive/format/catalogue/survey.js'

test("parallel requests share one listener on the caller's signal, and abort with its reason", async () => {
  const closing = new AbortController()
  const reasons = inParallel([1, 2, 3], closing.signal, async (_item, signal) => {
    await once(signal, 'abort')
    return signal.reason
  })
  expect(getEventListeners(closing.signal, 'abort')).toHaveLength(1)
  closing.abort('closed')
  expect(await reasons).toEqual(['closed', 'closed', 'closed'])
  expect(getEventListeners(closing.signal, 'abort')).toEqual([])
})

test('requests see a signal that was aborted before the call', async () => {
  const signal = AbortSignal.abort('closed')
  expect(await inParallel([1], signal, async (_item, { reason }) => reason)).toEqual(['closed'])
})
