import { expect, test } from 'vitest'
import { shortRun } from './faults/short-run.js'

test('5 members under load stay consistent through faults, replacements and restarts', async () => {
  expect(await shortRun(5)).toBeGreaterThan(0)
}, 300_000)
