import { expect, test, vi } from 'vitest'
import { MetastoreError } from '../../../src/base/errors/errors.js'
import { RevokedLeases } from '../../../src/client/concurrency/index.js'
import { FakeClock } from '../../support/fake-clock.js'

/** The server has the leases in `returned`. */
function setUp(count: number, returned: bigint[] = []) {
  const clock = new FakeClock()
  const leaseKeepAlive = vi.fn(async ({ id }) => ({ ttl: returned.includes(id) ? 15 : 0 }))
  const leaseRevoke = vi.fn(async ({ id }) => void returned.splice(returned.indexOf(id), 1))
  const leases = new RevokedLeases({ leaseKeepAlive, leaseRevoke }, clock)
  for (let id = 1; id <= count; id++) leases.add(BigInt(id))
  const checked = () => leaseKeepAlive.mock.calls.map(([{ id }]) => Number(id))
  return { clock, leases, leaseKeepAlive, leaseRevoke, checked }
}

test('revokes only the leases that have returned, after each disconnect', async () => {
  const returned = [2n, 9n]
  const { clock, leases, leaseRevoke, checked } = setUp(3, returned)
  await clock.advance(1000)
  expect(checked()).toEqual([])
  leases.recheck()
  await clock.advance(1000)
  expect([checked(), returned]).toEqual([[3, 2, 1], [9n]])
  returned.push(2n)
  leases.recheck()
  await clock.advance(1000)
  expect([returned, leaseRevoke.mock.calls.length]).toEqual([[9n], 2])
})

test('checks the last 100 leases, at most 20 per second, for an hour', async () => {
  const { clock, leases, checked } = setUp(150)
  for (let count = 0; count < 5; count++) leases.recheck()
  await clock.advance(1000)
  expect(checked()).toHaveLength(20)
  await clock.advance(3_600_000)
  expect([checked().length, checked().at(-1)]).toEqual([100, 51])
  leases.add(151n)
  leases.recheck()
  await clock.advance(10_000)
  expect(checked().slice(100)).toEqual([151])
})

test.each([
  ['unreachable', [2, 2, 1]],
  ['permission-denied', [2, 1]],
  ['client-closed', [2]],
] as const)('after %s, checks %j', async (code, expected) => {
  const { clock, leases, leaseKeepAlive, checked } = setUp(2)
  leaseKeepAlive.mockRejectedValueOnce(new MetastoreError(code))
  leases.recheck()
  await clock.advance(5000)
  expect(checked()).toEqual(expected)
})
