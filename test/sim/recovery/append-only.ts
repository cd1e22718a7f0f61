// Old disks under a workload that only appends. No key changes after their snapshot, so only records show their age.

import { type Stage, type Step, step } from './step.js'

type Run = (stage: Stage, name: string, ...operands: string[]) => unknown

/** These are single steps, because the oracle writes keys between two. */
export function appendOnlySteps(run: Run): Record<string, Step> {
  /** An odd count begins with a topic that is still empty. */
  async function revert(stage: Stage, names: Iterable<string>, count: number): Promise<void> {
    const { site, oracle } = stage
    const [group] = oracle.groups
    if (group === undefined) return
    if (count % 2 === 1) await run(stage, 'recreate-topic')
    // The offsets of a deleted topic are cleared within 5 s.
    await site.wait(6000)
    await run(stage, 'save')
    for (let round = 0; round <= count % 3; round++) await oracle.records.appendOnly(group)
    await site.wait(3000)
    const running = site.names.filter((name) => site.machine(name).process)
    for (const name of names) await run(stage, 'old-disk', name)
    for (const name of running) site.launch(name)
  }
  const revertSome: Step['run'] = (stage, names, count) => revert(stage, names, Number(count))
  const revertAll: Step['run'] = (stage, count) => revert(stage, stage.site.names, Number(count))
  return {
    'revert-appends': step(10, ['some', 'count'], revertSome, 'topics'),
    'revert-all-appends': step(10, ['count'], revertAll, 'topics'),
  }
}
