import { expect, test } from 'vitest'
import { componentRows } from './components.js'

test.each(componentRows)('measures $name', async ({ measure }) => {
  expect(await measure()).toBeGreaterThan(0)
})
