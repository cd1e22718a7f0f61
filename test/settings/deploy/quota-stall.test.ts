import { expect, test } from 'vitest'
import { CancelSource } from '../../../src/base/async/cancel-signal.js'
import { pollQuotaStall } from '../../../src/settings/deploy/quota-stall.js'
import { FakeClock } from '../../support/fake-clock.js'

test('a wait hears of a quota that fills up after a failed request, until it is over', async () => {
  const [clock, over, stalls] = [new FakeClock(), new CancelSource(), [] as string[]]
  const responses = [undefined, [], [Buffer.from('shop/')]]
  const call = async () => {
    const fullPrefixes = responses.shift()
    if (fullPrefixes === undefined) throw new Error('unreachable')
    return { fullPrefixes }
  }
  const parts = { store: { call } as never, clock }
  const polling = pollQuotaStall(parts, 'shop/live/', over, (stall) => stalls.push(stall))
  await clock.advance(15_000)
  expect(stalls).toEqual(['shop/'])
  over.abort(undefined)
  await polling
  expect(clock.timerCount).toBe(0)
})
