import { expect, test } from 'vitest'
import { LessorSetup } from './lessor-setup.js'

test('a new leader takes over 100,000 leases within a second', () => {
  const { lessor } = new LessorSetup()
  for (let id = 1n; id <= 100_000n; id++) lessor.granted(id, 10)
  const startMs = performance.now()
  lessor.promote(0)
  expect(performance.now() - startMs).toBeLessThan(1000)
})
