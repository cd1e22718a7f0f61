// The programs that stay connected. One that saw nothing that was lost continues, and any other is told.

import type { ExplorerBug } from '../../run/exploration.js'
import type { Stage } from '../step.js'
import { clockBugs } from './clocks.js'
import { consumerBugs, startConsumer } from './consumer.js'
import { lockBugs, startLockHolder } from './lock-holder.js'
import type { Program, StartProgram } from './program.js'
import { startWatcher, watcherBugs } from './watcher.js'

const starts: readonly StartProgram[] = [startWatcher, startLockHolder, startConsumer]

export const programBugs: readonly ExplorerBug[] = [
  ...watcherBugs,
  ...lockBugs,
  ...consumerBugs,
  ...clockBugs,
]

export async function startPrograms(stage: Stage, seed: number): Promise<Program[]> {
  const programs: Program[] = []
  for (const [at, start] of stage.site.has('programs') ? starts.entries() : []) {
    const program = await start(stage, seed + at)
    if (program) programs.push(program)
  }
  return programs
}
