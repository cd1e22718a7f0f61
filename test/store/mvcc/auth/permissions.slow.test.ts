import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { cases } from '../../../support/effort.js'
import { holes } from './holes.js'
import { type Step, step, Trial } from './trial.js'

const steps = fc.array(step, { minLength: 50, maxLength: 50, size: 'max' })

async function run(taken: readonly Step[]): Promise<Trial> {
  const trial = await Trial.begin()
  try {
    await trial.take(taken)
  } finally {
    await trial.close()
  }
  return trial
}

test('access decisions match the model for random permissions and requests', async () => {
  const seen = { judged: 0, refused: 0 }
  const property = fc.property(steps, async (taken) => {
    const { judged, refused } = await run(taken)
    seen.judged += judged
    seen.refused += refused
  })
  // Each run checks about 40 requests.
  await fc.assert(property, { numRuns: cases(250) })
  expect(seen.refused).toBeGreaterThan(seen.judged / 5)
  expect(seen.refused).toBeLessThan((seen.judged * 4) / 5)
})

describe('detects a missing check for', () => {
  const property = fc.property(steps, async (taken) => void (await run(taken)))
  for (const [name, plant] of Object.entries(holes)) {
    test(name, async () => {
      const close = plant()
      try {
        const run = fc.assert(property, { seed: 1, numRuns: 400, endOnFailure: true })
        await expect(run).rejects.toThrow('Property failed')
      } finally {
        close()
      }
    })
  }
})
