import { hasCode } from '../../../src/base/errors/errors.js'
import { Violation } from '../check/violation.js'
import { fullyArchived, readArchived, recoveryProblems } from './archived.js'
import { hazards, injectHazard } from './hazards.js'
import { add, updateOutdatedLists } from './membership.js'
import { recoverEach } from './recover-command.js'
import type { Site } from './site.js'
import type { Kept, Workload } from './workload.js'

const commands = {
  add: 'metastore member add',
  force: '--force-new-cluster',
  recover: 'metastore recover',
}
/** The last outlasts `--auto-replace-after`. */
const isolationsMs = [1000, 4000, 7000, 12_000, 42_000]
/** How long the operator lets members wait for each other before following their hint. */
const hesitationMs = 30_000

/**
 * The supervisor restarts `lost` on empty volumes. The operator may act only if the quorum is lost
 * or the status had a problem, and only as a member recommends.
 */
export async function loseVolumes(
  site: Site,
  workload: Workload,
  lost: readonly string[],
): Promise<void> {
  const survivors = [...site.names].filter((name) => !lost.includes(name))
  if (survivors.length === 0) return loseEveryVolume(site, workload)
  if (survivors.length <= lost.length) return loseQuorum(site, workload, lost, site.pick(survivors))
  wipe(site, lost)
  await isolateSometimes(site, lost)
  site.risk()
  for (const name of lost) await site.ready(name)
}

function wipe(site: Site, lost: readonly string[]): void {
  site.note(`the volumes of ${lost} are lost`)
  for (const name of lost) site.loseVolume(name)
}

async function isolateSometimes(site: Site, isolated: readonly string[]): Promise<void> {
  if (site.below(3) > 0) return
  site.note(`the network isolates ${isolated}`)
  site.cluster.partition(...isolated)
  await site.wait(site.pick(isolationsMs))
  site.note('the network heals')
  site.cluster.heal()
}

function recommended(site: Site, names: readonly string[], command: string): Promise<void> {
  return site.retry(`one of ${names} recommends ${command}`, async () => {
    if (!names.some((name) => site.recommends(name, command))) throw new Error('none does')
  })
}

async function loseQuorum(
  site: Site,
  workload: Workload,
  lost: readonly string[],
  survivor: string,
): Promise<void> {
  const kept = await workload.heldBy(survivor)
  wipe(site, lost)
  await isolateSometimes(site, lost)
  await recommended(site, lost, commands.recover)
  const others = [...site.names].filter((name) => name !== survivor)
  for (const name of others) {
    if (lost.includes(name)) site.unlisted.add(name)
    else site.discard(name)
  }
  if (site.below(3) > 0) return recoverEach(site, workload, [survivor, ...others], kept)
  // An operator who knows etcd forces the survivor instead.
  await stopSurvivor(site, workload, survivor, kept)
  await startAlone(site, workload, survivor)
  await recommended(site, lost, commands.add)
  for (const name of others) await add(site, name, true)
}

/** Either comes at once, or as soon as `status --check` passes. If that passed, the operator may not act. */
async function loseEveryVolume(site: Site, workload: Workload): Promise<void> {
  const names = [...site.names]
  const hazard = hazards[site.hazard]
  const isSudden = hazard === undefined && site.below(2) === 0
  if (!isSudden) await updateOutdatedLists(site)
  await hazard?.prepare?.(site, workload)
  if (hazard) await fullyArchived(site, workload)
  const problems = await site.retry('the status has no problem', async () => {
    const found = await recoveryProblems(site)
    if (found.length > 0 && !isSudden) throw new Error(found.join('; '))
    if (found.length === 0 && (await readArchived(site, workload)).isPrevious) return undefined
    return found
  })
  if (!problems) throw new Violation('the status passes before the cluster has a snapshot')
  site.note(`the status reports: ${problems.join('; ') || 'no problems'}`)
  const backup = await readArchived(site, workload)
  const stores = names.flatMap((name) => site.cluster.machine(name).member?.store ?? [])
  const storedBytes = Math.max(...stores.map((store) => store.storedBytes))
  workload.acceptLoss(backup)
  wipe(site, names)
  const undo = injectHazard(site, backup, storedBytes)
  await isolateSometimes(site, [site.pick(names)])
  site.risk()
  if (problems.length > 0 && (await needsManualRestore(site))) {
    for (const name of names.slice(1)) site.unlisted.add(name)
    await recoverEach(site, workload, names, undefined)
  }
  for (const name of names) await site.ready(name)
  if (undo === undefined) return
  await workload.put()
  undo()
}

/** A backup that lacks the latest membership change may name other members. */
function needsManualRestore(site: Site): Promise<boolean> {
  const { names, cluster } = site
  const endMs = cluster.clock.nowMs() + hesitationMs
  return site.retry('the members are ready or recommend recover', async () => {
    const isAdvised = [...names].some((name) => site.recommends(name, commands.recover))
    if (isAdvised && site.intact.size === 0 && cluster.clock.nowMs() > endMs) return true
    await Promise.all([...names].map((name) => site.checkReady(name)))
    return false
  })
}

export async function forceNewCluster(site: Site, workload: Workload): Promise<void> {
  const survivor = site.pick(site.names)
  const lost = [...site.names].filter((name) => name !== survivor)
  const kept = await workload.heldBy(survivor)
  for (const name of lost) site.discard(name)
  await stopSurvivor(site, workload, survivor, kept)
  const canBootstrap = site.settings.hasInitialMachines && lost.length > 1
  if (canBootstrap && site.below(2) === 0) await meetEmptyCluster(site, survivor, lost)
  await startAlone(site, workload, survivor)
  for (const name of lost) await add(site, name, true)
}

async function stopSurvivor(
  site: Site,
  workload: Workload,
  survivor: string,
  kept: Kept,
): Promise<void> {
  site.note(`only ${survivor} survives`)
  site.names.clear()
  site.down.clear()
  await site.cluster.stop(survivor)
  workload.acceptLoss(kept)
}

async function startAlone(site: Site, workload: Workload, survivor: string): Promise<void> {
  const machine = site.cluster.machine(survivor)
  const hasSettled = () => machine.member !== undefined || machine.process === undefined
  const logged = site.cluster.logs(survivor).length
  // If its previous start was forced too, the member says which file to delete, and awaits a quorum.
  const namedRecord = () => {
    const hints = site.cluster.logs(survivor).map(({ fields }) => fields.hint)
    const printed = [machine.failure?.message, ...hints.slice(logged)].join('\n')
    return /delete (\S+\/forced-\w+)/.exec(printed)?.[1]
  }
  site.launch(survivor, commands.force)
  await site.cluster.until(() => hasSettled() || namedRecord() !== undefined)
  const record = namedRecord()
  if (record !== undefined) {
    site.note(`the operator deletes ${record}`)
    await site.cluster.stop(survivor)
    machine.disk.erase(record)
    site.launch(survivor, commands.force)
    await site.cluster.until(hasSettled)
  }
  site.names.add(survivor)
  site.settings.membersChanged(site.names)
  await site.ready(survivor)
  await workload.restartLostPartitions()
}

/** A slip: the others start on empty volumes without the flags that prevent it, and then the survivor. */
async function meetEmptyCluster(
  site: Site,
  survivor: string,
  empty: readonly string[],
): Promise<void> {
  const { cluster } = site
  site.note(`${empty} form an empty cluster`)
  for (const name of empty)
    site.launch(name, '--restore-if-empty=false', '--migrate-from-etcd=false')
  await cluster.converged(empty)
  const machine = cluster.machine(survivor)
  site.launch(survivor)
  await cluster.advance(3000)
  // Peers with the IDs that it knows make it exit. Its error recommends the steps that follow.
  if (machine.failure && !hasCode(machine.failure, 'bootstrap-mismatch')) {
    throw new Violation(`${survivor} failed beside the empty cluster: ${machine.failure.message}`)
  }
  if (machine.member?.store.getRaftStatus().leaderId) {
    throw new Violation(`${survivor} has joined the empty cluster`)
  }
  for (const name of empty) site.loseVolume(name)
  cluster.kill(survivor)
}
