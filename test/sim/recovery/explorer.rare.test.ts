import { expect, test } from 'vitest'
import { runRecoverySeed } from './explore.js'

// explorer.slow.test.ts runs the first ten.
test.for(Array.from({ length: 50 }, (_, at) => at + 11))('seed %i passes', async (seed) => {
  const { failure } = await runRecoverySeed(seed)
  expect(failure, `npm run sim -- --recovery --seed ${seed} --shrink`).toBeUndefined()
})
