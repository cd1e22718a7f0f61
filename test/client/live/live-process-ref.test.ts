import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { ProcessRef } from '../../../src/base/time/process-ref.js'
import { waitFor } from '../../support/wait-for.js'
import { ServedClient, ways } from '../client-fixture.js'

/** Returns a function that counts the references taken from now on and not yet released. */
function countRefs(): () => number {
  const ref = vi.spyOn(ProcessRef.prototype, 'ref')
  const unref = vi.spyOn(ProcessRef.prototype, 'unref')
  onTestFinished(() => {
    ref.mockRestore()
    unref.mockRestore()
  })
  return () => ref.mock.calls.length - unref.mock.calls.length
}

describe.each(ways)('a live map (%s)', (way) => {
  test('keeps the process alive only while it is open and has a listener', async () => {
    await using served = await ServedClient.create(way)
    const refs = countRefs()
    const listener = () => {}
    const map = await served.client.live('', { onError: listener })
    await waitFor('the end of the first load', () => refs() === 0)
    map.on('change', listener).on('sync', listener).off('change', listener)
    expect(refs()).toBe(1)
    map.off('sync', listener).off('sync', listener)
    expect(refs()).toBe(0)
    await map.on('change', listener).close()
    map.on('sync', listener)
    expect(refs()).toBe(0)

    const forgotten = await served.client.live('')
    forgotten.on('change', listener)
    await served[Symbol.asyncDispose]()
    await waitFor('the release of the process', () => refs() === 0)
  })
})
