import { expect, test } from 'vitest'
import { componentRows } from './components.js'
import { infoSizeRows } from './info-size.js'

test.each(componentRows)('measures $name', async ({ measure }) => {
  expect(await measure()).toBeGreaterThan(0)
})

test.each(infoSizeRows.slice(0, 1))('measures $name', async ({ measure }) => {
  const bytes = await measure(512)
  expect(bytes).toBeGreaterThan(0)
  expect(bytes).toBeLessThan(32)
})
