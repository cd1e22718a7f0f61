import { seed } from '../../support/seed.js'
import { runFaults } from './run.js'

/** Injects faults for 20 s, and returns the number of operations. A failure says how to repeat it. */
export async function shortRun(members: number): Promise<number> {
  const lines = [`npm run test:cluster-faults -- --members ${members} --seed ${seed}`]
  const log = (text: string) => void lines.push(text)
  const run = runFaults({ members, durationMs: 20_000, seed, only: [''], log })
  const { operations } = await run.catch((cause: unknown) => {
    throw new Error(`${String(cause)}\n${lines.join('\n')}`, { cause })
  })
  return operations
}
