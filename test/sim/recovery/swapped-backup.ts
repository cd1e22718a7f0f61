// Another archive takes the place of a healthy cluster's for a while. Each step ends with the real one back.

import { archiveOf } from '../../../src/domain/problems/backups.js'
import { swapObjects } from '../world/bucket.js'
import { clusterFlags } from '../world/machine.js'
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
  await checkAllClear(stage)
}

/** Rule 14: if the status says that the backup is up to date, that has every key and record. */
async function checkAllClear({ site, oracle }: Stage): Promise<void> {
  const observations = site.names.flatMap((name) => {
    const details = site.machine(name).port?.services.statuses.own()
    return details ? { member: { name }, status: details.status, details } : []
  })
  const summary = archiveOf(observations)
  if (summary?.lagSeconds !== 0 || summary.revision === 0) return
  await site.backup.audit()
  const keys = oracle.groups[0]?.keys.filter((key) => !site.backup.held.includes(key)) ?? []
  const lacked = [...keys, ...oracle.records.unarchived]
  if (lacked.length > 0) oracle.report(14, 'a backup that is up to date lacks writes', `${lacked}`)
}
