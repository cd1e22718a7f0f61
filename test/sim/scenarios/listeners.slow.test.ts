import { getEventListeners } from 'node:events'
import { expect, test, vi } from 'vitest'
import { SimulatedCluster } from '../simulated-cluster.js'
import { simulatedChartFlags } from './chart-flags.js'

test("concurrent readers of the archive stay within Bun's ten listeners per signal", async () => {
  let most = 0
  const { addEventListener } = EventTarget.prototype
  using _count = vi.spyOn(EventTarget.prototype, 'addEventListener').mockImplementation(function (
    ...args
  ) {
    addEventListener.apply(this, args)
    most = Math.max(most, getEventListeners(this, 'abort').length)
  })
  const flags = [...simulatedChartFlags('a', ['a']), '--backup-every=2s']
  const cluster = await SimulatedCluster.start({ names: ['a'], flags })
  await cluster.advance(30_000)
  // Slow requests make the readers overlap.
  const { bucket } = cluster
  bucket.conditions = { ...bucket.conditions, slow: 1000, slowMs: 500 }
  cluster.wipeDisk('a')
  await cluster.start('a')
  await cluster.advance(30_000)
  expect(most).toBeGreaterThanOrEqual(8)
  expect(most).toBeLessThanOrEqual(10)
})
