// Rule 15: a watch that saw no lost write resumes with every event once, and any other ends.

import type { ExplorerBug } from '../../run/exploration.js'
import type { Stage } from '../step.js'
import { connect } from './endpoints.js'
import type { Program } from './program.js'

export async function startWatcher({ site }: Stage, seed: number): Promise<Program> {
  const { client } = connect(site, seed)
  void (async () => {
    for await (const { key } of client.watch('k')) site.note(`  the watcher sees ${key}`)
  })().catch((error) => site.note(`  the watch ends: ${error.message}`))
  await site.complete(client.topics.list())
  return { afterStep: async () => {}, finish: async () => {} }
}

export const watcherBugs: readonly ExplorerBug[] = []
