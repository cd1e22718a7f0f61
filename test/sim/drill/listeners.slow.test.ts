import { getEventListeners } from 'node:events'
import { expect, test, vi } from 'vitest'
import { Site } from './site.js'

test("concurrent readers of the archive stay within Node 20's ten listeners per signal", async () => {
  let most = 0
  const { addEventListener } = EventTarget.prototype
  using _count = vi.spyOn(EventTarget.prototype, 'addEventListener').mockImplementation(function (
    ...args
  ) {
    addEventListener.apply(this, args)
    most = Math.max(most, getEventListeners(this, 'abort').length)
  })
  const site = new Site(1, { source: 'chart', isEdited: false, machines: ['a'] }, () => {})
  site.flags.push('--backup-every=2s')
  await site.wait(30_000)
  // Slow requests make the readers overlap.
  const { bucket } = site.cluster
  bucket.conditions = { ...bucket.conditions, slow: 1000, slowMs: 500 }
  site.loseVolume('a')
  await site.ready('a')
  await site.wait(30_000)
  expect(most).toBeGreaterThanOrEqual(8)
  expect(most).toBeLessThanOrEqual(10)
})
