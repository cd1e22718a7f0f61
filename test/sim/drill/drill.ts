import { migrateFromEtcd } from './migration.js'
import { type Procedure, procedures } from './procedures.js'
import { Site } from './site.js'
import { Workload } from './workload.js'

const proceduresPerSeed = 4

/**
 * Chains maintenance procedures on one cluster under writes. Every fourth seed starts with a migration.
 * @throws Violation
 */
export async function runDrillSeed(seed: number, note: (line: string) => void = () => {}) {
  const site = new Site(seed, note)
  const workload = new Workload(site)
  if (seed % 4 === 0) await migrateFromEtcd(site)
  for (const name of site.names) await site.ready(name)
  await workload.start()
  const done: string[] = []
  const isPossible = ([, procedure]: [string, Procedure]) => procedure.isPossible?.(site) ?? true
  while (done.length < proceduresPerSeed) {
    const [name, { run }] = site.pick(Object.entries(procedures).filter(isPossible))
    site.note(name)
    await run(site, workload)
    done.push(name)
  }
  await workload.verify()
  return { done, ...workload.acknowledged }
}
