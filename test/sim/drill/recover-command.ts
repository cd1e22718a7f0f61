// `recover` with topics and authentication. ../recovery/ explores its orders and faults.

import {
  type Recovery,
  type RecoveryRequest,
  recover,
} from '../../../src/extras/recovery/recover/recover.js'
import { Violation } from '../check/violation.js'
import { configurationOf, dataDirectory } from '../world/machine.js'
import { readArchived } from './archived.js'
import type { Site } from './site.js'
import type { Kept, Workload } from './workload.js'

/** Moves every member to another machine at once, with or without the volumes. */
export async function recoverElsewhere(site: Site, workload: Workload): Promise<void> {
  const { cluster } = site
  const former = [...new Set([site.pick(site.names), ...site.names])]
  const held = site.below(2) === 0 ? await workload.heldBy(former[0]) : undefined
  // After a crash, the stored commit index may lack the last writes. The other voters could have
  // given their revisions to other writes, so a watch that resumes from one is canceled.
  const local = held && { ...held, isCompacted: former.length > 1 }
  const names = site.settings.moveAll(former)
  site.note(`${former} move to ${names}, ${local ? 'with' : 'without'} their volumes`)
  for (const [at, name] of former.entries()) {
    cluster.kill(name, site.pick(['process', 'power']))
    if (local) cluster.machine(names[at]).disk = cluster.machine(name).disk
    site.discard(name)
  }
  await recoverEach(site, workload, names, local)
}

/**
 * Runs `recover` on each machine and starts its member, sometimes only after the last `recover`.
 * Members in `site.unlisted` keep running until their turn.
 * @param local what the first machine holds, if it has its volume
 */
export async function recoverEach(
  site: Site,
  workload: Workload,
  names: readonly string[],
  local: Kept | undefined,
): Promise<void> {
  const [first, ...others] = names
  for (const set of [site.names, site.down, site.intact]) set.clear()
  await site.cluster.stop(first)
  workload.acceptLoss(await seed(site, workload, first, local))
  const isPreparedFirst = site.below(3) === 0
  if (isPreparedFirst) for (const name of others) await join(site, name)
  site.names.add(first)
  await site.ready(first)
  for (const name of others) {
    if (!isPreparedFirst) await join(site, name)
    site.names.add(name)
    site.risk()
    await site.ready(name)
  }
  await workload.restartLostPartitions()
}

/** Returns what must survive: everything in either source, unless the operator had to name one. */
async function seed(site: Site, workload: Workload, name: string, local?: Kept): Promise<Kept> {
  const backup = await readArchived(site, workload)
  const plan = await runRecover(site, name)
  const isHeld: Kept['isHeld'] = (record) => !backup.hasRecord(record)
  // Until a recovered cluster has a snapshot, the backup has another history and awaits that cluster.
  if (backup.isPrevious && ['choose', 'join'].includes(plan.action)) {
    const from = local && site.below(2) === 0 ? 'local' : 'backup'
    expectAction(name, await runRecover(site, name, { from }), 'seed')
    return from === 'local' ? { ...local, isHeld } : backup
  }
  expectAction(name, plan, 'seed')
  const sources = local ? [local, backup] : [backup]
  return {
    revision: Math.max(...sources.map(({ revision }) => revision)),
    isCompacted: plan.source !== 'local' || local.isCompacted,
    hasRecord: (record) => sources.some(({ hasRecord }) => hasRecord(record)),
    isHeld,
  }
}

/** A member that kept its volume may have more than the first, which could not ask it. */
async function join(site: Site, name: string): Promise<void> {
  await site.settle()
  site.unlisted.delete(name)
  await site.cluster.stop(name)
  const hasData = site.cluster.machine(name).disk.has(`${dataDirectory}/member.json`)
  let plan = await runRecover(site, name)
  if (hasData && plan.action === 'choose') plan = await runRecover(site, name, { from: 'cluster' })
  expectAction(name, plan, 'join')
}

function expectAction(name: string, plan: Recovery['plan'], action: string): void {
  if (plan.action === action) return
  throw new Violation(
    `recover on ${name} decides "${plan.action}", not "${action}": ${plan.reason}`,
  )
}

/** Runs `recover --yes`. */
async function runRecover(site: Site, name: string, request: RecoveryRequest = {}) {
  const configuration = configurationOf(site.flagsOf(name))
  const running = site.cluster
    .machine(name)
    .runCommand((environment) => recover(configuration, environment, request))
  await site.retry(`recover exits on ${name}`, () => Promise.allSettled([running]))
  const result = await running
  site.note(`recover on ${name} decides "${result.plan.action}": ${result.plan.reason}`)
  return result.plan
}
