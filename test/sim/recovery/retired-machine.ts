import { bucketUrl } from '../world/bucket.js'
import { clusterFlags, peerUrlOf } from '../world/machine.js'
import { isHealthy } from './moved-backup.js'
import type { Stage } from './step.js'

/** How long a member may take to ask every peer that it believes. */
const askMs = 6000

/** Runs the manual's rehearsal on a machine that `--initial-cluster` still names, and then restarts a member. */
export async function drillOnRetired(stage: Stage, name: string): Promise<void> {
  if (!(await isHealthy(stage))) return
  const { site, oracle } = stage
  const walled = site.addMachine('trial')
  const host = `retired-${walled.name}`
  const flags = [...clusterFlags(host, [host]), ...site.commonFlags]
  const keyFile = /--backup-key-file=(\S+)/.exec(site.flagsOf(name).join(' '))?.[1]
  const from = { url: bucketUrl, keyFile }
  if (!(await site.complete(site.recoverOn(walled, flags, { from }))).isDone) return
  walled.start(flags)
  await site.wait(5000, () => !walled.process || !!walled.member)
  await site.complete(walled.stop())
  // From now on, production can reach it.
  const retired = site.cluster.machine(host)
  retired.disk = walled.disk
  retired.start(flags)
  const list = site.flagsOf(name).findLast((flag) => flag.startsWith('--initial-cluster='))
  await site.stop([name])
  site.launch(name, `${list},retired=${peerUrlOf(host)}`)
  await site.wait(askMs)
  site.note(`  the rehearsal ${retired.member ? 'serves' : `fails: ${retired.failure}`}`)
  const stopped = site.names.filter((each) => !site.machine(each).process)
  if (stopped.length > 0) oracle.report(3, 'a drill stops production', `${stopped}`)
  retired.kill()
  await site.stop([name])
  site.launch(name)
}
