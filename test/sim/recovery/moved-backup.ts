// The rule that an abandoned archive says so, and that no other does. Each step ends with the cluster on its first URL.

import { SimulatedCluster } from '../simulated-cluster.js'
import { clusterFlags } from '../world/machine.js'
import type { Oracle } from './oracle.js'
import type { Site } from './site.js'

interface Stage {
  readonly site: Site
  readonly oracle: Oracle
}

const rule = 9

function addTarget(site: Site): string {
  const url = `s3://simulation/moved-at-${site.nowMs}-ms`
  site.cluster.addBucket(url)
  return url
}

/** Whether every member serves, and neither they nor the backup have a problem. */
export async function isHealthy({ site, oracle }: Stage): Promise<boolean> {
  const { backup, names } = site
  const isWhole = oracle.groups[0]?.names.length === names.length
  if (!isWhole || backup.access !== 'working' || backup.losses > 0) return false
  for (const name of names) {
    if (site.hasMoved(name) || site.machine(name).disk.capacityBytes !== Infinity) return false
  }
  await site.wait(3000)
  if ((await site.findings(names[0]))?.length !== 0) return false
  // A forked archive is not restored automatically, whether it is marked or not.
  return !oracle.ledger.mayMissFork || backup.audit().then(() => backup.held.length > 0)
}

/** Moves a healthy cluster's backup and moves it back, one member at a time. */
export async function moveBackup({ site, oracle }: Stage): Promise<void> {
  const { names, backupUrl: firstUrl } = site
  if (!(await isHealthy({ site, oracle }))) return
  const moveTo = async (url: string) => {
    site.backupUrl = url
    for (const name of names) {
      await site.stop([name])
      site.launch(name)
      await site.settle()
    }
    await site.wait(5000)
    await oracle.observe()
  }
  const url = addTarget(site)
  await moveTo(url)
  site.backupUrl = firstUrl
  const hint = await hintAfterLoss(site)
  if (!hint.includes(url)) oracle.report(rule, 'an abandoned backup is restored unasked', hint)
  await moveTo(firstUrl)
  await requireInUse({ site, oracle }, url)
}

/** Runs a copy of a disk on another host, with its own backup. Odd counts recover it, and even ones force it. */
export async function cloneWithOwnUrl(stage: Stage, name: string, count: string): Promise<void> {
  const { site } = stage
  const clone = site.addMachine('trial', site.machine(name).disk)
  const url = addTarget(site)
  const flags = [...clusterFlags(clone.name, [clone.name]), ...site.commonFlags]
  flags.push(`--backup-directory=${url}`)
  if (Number(count) % 2 === 0) flags.push('--force-new-cluster')
  else if (!(await site.complete(site.recoverOn(clone, flags, { from: 'local' }))).isDone) return
  clone.start(flags)
  await site.wait(4000, () => !clone.process)
  clone.kill()
  await requireInUse(stage, url)
}

async function requireInUse({ site, oracle }: Stage, otherUrl: string): Promise<void> {
  // A restore is expensive, and can learn of the URL only from the bucket.
  if (![...site.cluster.bucket.objects.values()].some((bytes) => bytes.includes(otherUrl))) return
  const hint = await hintAfterLoss(site)
  if (hint.includes(otherUrl))
    oracle.report(rule, 'a backup that is in use counts as abandoned', hint)
}

/** Starts empty members on a copy of the first bucket, in a world of their own. Returns why they wait. */
async function hintAfterLoss(site: Site): Promise<string> {
  const { names } = site
  const world = new SimulatedCluster({ names })
  for (const [name, bytes] of site.cluster.bucket.objects) world.bucket.objects.set(name, bytes)
  await world.advance(site.nowMs)
  const machines = names.map((name) => world.machine(name))
  for (const machine of machines) {
    site.backup.giveKeys(machine.disk)
    machine.start(site.flagsOf(machine.name))
  }
  const hint = () => world.logs(names[0]).find(({ fields }) => fields.hint)?.fields.hint
  await world.until(
    () => hint() !== undefined || machines.some(({ port, process }) => port || !process),
  )
  for (const machine of machines) machine.kill()
  return String(hint() ?? machines[0].failure?.message ?? 'they serve')
}
