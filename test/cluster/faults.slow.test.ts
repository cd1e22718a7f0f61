import { expect, test } from 'vitest'
import { runFaults } from './faults/run.js'

test.each([3, 5])(
  '%i members under load stay consistent through faults, replacements and restarts',
  {
    timeout: 300_000,
  },
  async (members) => {
    const seed = Math.floor(Math.random() * 1_000_000)
    const lines = [`npm run test:cluster -- --members ${members} --seed ${seed}`]
    const log = (text: string) => void lines.push(text)
    const run = runFaults({ members, durationMs: 20_000, seed, only: [''], log })
    const { operations } = await run.catch((cause: unknown) => {
      throw new Error(`${String(cause)}\n${lines.join('\n')}`, { cause })
    })
    expect(operations).toBeGreaterThan(0)
  },
)
