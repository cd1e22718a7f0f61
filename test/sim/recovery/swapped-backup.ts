// Another archive takes the place of the cluster's for a while. Each step ends with the real one back.

import { swapObjects } from '../world/bucket.js'
import { clusterFlags } from '../world/machine.js'
import { checkStatus } from './backup-rules.js'
import { isHealthy } from './moved-backup.js'
import type { Oracle } from './oracle.js'
import type { Site } from './site.js'

interface Stage {
  readonly site: Site
  readonly oracle: Oracle
}

/** How long the members may take to notice another archive. */
const noticeMs = 14_000

/** Unmounts the backup. For an odd count, the members are down at that moment. */
export async function remount(stage: Stage, count: string): Promise<void> {
  if (!(await isHealthy(stage))) return
  const { site, oracle } = stage
  await whileSwapped(stage, new Map(), count, async () => {
    const findings = await site.findings(site.names[0])
    if (!findings?.some(({ id }) => id === 'backup-missing'))
      oracle.report(14, 'a bare mount point passes for the backup', '')
  })
}

/** Starts every member on a bare mount point. For an even count, all have lost their disks. */
export async function mountLate({ site, oracle }: Stage, count: string): Promise<void> {
  const { backup, names } = site
  const { ledger, records } = oracle
  await site.stop(names)
  for (const name of Number(count) % 2 === 0 ? names : []) {
    site.machine(name).wipeDisk()
    ledger.forget(name)
    records.forget(name)
  }
  ledger.noteStops()
  const recorded = ledger.eras.length
  const real = await backup.replace(new Map())
  for (const name of names) site.launch(name)
  await site.settle()
  await oracle.observe()
  await site.wait(3000)
  for (const era of ledger.eras.slice(recorded)) era.isErased = true
  await backup.replace(real)
}

/** Recovers a cluster in a copy of the backup, which then replaces the original. */
export async function drillOnCopy(stage: Stage, count: string): Promise<void> {
  if (!(await isHealthy(stage))) return
  const { site, oracle } = stage
  const url = `s3://simulation/drill-at-${site.nowMs}-ms`
  const copy = site.cluster.addBucket(url)
  swapObjects(copy, site.cluster.bucket.objects)
  const trial = site.addMachine('trial')
  const own = site.flagsOf(site.names[0]).filter((flag) => flag.startsWith('--backup-'))
  const flags = [...clusterFlags(trial.name, [trial.name]), ...site.commonFlags, ...own]
  flags.push(`--backup-directory=${url}`)
  if (!(await site.complete(site.recoverOn(trial, flags, { from: 'backup' }))).isDone) return
  trial.start(flags)
  await site.wait(5000)
  trial.kill()
  await site.wait(noticeMs)
  await whileSwapped(stage, copy.objects, count, async () => {
    const stopped = site.names.filter((name) => !site.machine(name).process)
    if (stopped.length > 0) oracle.report(3, 'a drill stops production', `${stopped}`)
  })
}

async function whileSwapped(
  stage: Stage,
  objects: ReadonlyMap<string, Buffer>,
  count: string,
  check: () => Promise<void>,
): Promise<void> {
  const { site, oracle } = stage
  const restarted = Number(count) % 2 === 1 ? site.names : []
  await site.stop(restarted)
  const real = site.backup.swap(objects)
  for (const name of restarted) site.launch(name)
  await site.wait(noticeMs)
  await check()
  // The second round reads the records that the first appended.
  await oracle.observe()
  await oracle.observe()
  await site.wait(3000)
  site.backup.swap(real)
  await site.wait(noticeMs)
  await checkStatus(stage)
}
