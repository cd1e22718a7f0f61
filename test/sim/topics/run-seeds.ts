import { runTopicSeed } from './topic-run.js'

export interface TopicSeedOptions {
  /** Runs each seed twice to check determinism. */
  readonly twice: boolean
  /** Prints the trace of each run. */
  readonly trace: boolean
}

/** Runs the seeds, prints each failure and then the totals, and returns the number that failed. */
export async function runTopicSeeds(
  seeds: readonly number[],
  { twice, trace }: TopicSeedOptions,
  print: (line: string) => void,
): Promise<number> {
  const totals = new Map<string, number>()
  let failed = 0
  for (const seed of seeds) {
    const { failure, fingerprint, counts, lines } = await runTopicSeed(seed, { keepsLines: trace })
    const differs = twice && (await runTopicSeed(seed)).fingerprint !== fingerprint
    const reason = failure ?? (differs ? 'the same seed produced a different run' : undefined)
    for (const line of lines) print(line)
    for (const [event, count] of counts) totals.set(event, (totals.get(event) ?? 0) + count)
    if (reason === undefined) continue
    failed++
    print(`seed ${seed}: ${reason}`)
  }
  for (const event of [...totals.keys()].sort()) print(`  ${event}: ${totals.get(event)}`)
  print(`${seeds.length - failed} of ${seeds.length} seeds passed`)
  if (failed > 0) print('Replay one with: npm run sim -- --topics --trace --seed N')
  return failed
}
