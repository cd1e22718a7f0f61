import { hasCode } from '../../../src/base/errors/errors.js'
import { ClusterService } from '../../../src/wire/generated/services.js'
import { Violation } from '../check/violation.js'
import { peerUrlOf } from '../simulated-cluster.js'
import { startDateMs } from '../world/environment.js'
import { archivedTimeline, restoreVolumes } from './restore.js'
import { initialNames, type Site } from './site.js'
import type { Workload } from './workload.js'

export interface Procedure {
  /** Default: always. */
  isPossible?(site: Site): boolean
  /**
   * Returns as soon as the product says that the operator may continue, with three or more members.
   * It calls `site.risk` wherever another member may fail, and `workload.acceptLoss` if it gives up
   * writes.
   */
  run(site: Site, workload: Workload): Promise<void>
}

/** The manual's procedures. */
export const procedures: Record<string, Procedure> = {
  'rolling restart': { run: (site) => roll(site, () => {}) },
  'replace every volume': { run: (site) => roll(site, (name) => loseVolume(site, name)) },
  grow: {
    isPossible: ({ names }) => names.size < 5,
    run: (site) => add(site, `m${Math.floor(site.cluster.clock.nowMs())}`, site.below(2) === 0),
  },
  shrink: {
    isPossible: ({ names }) => names.size > 3,
    async run(site) {
      // a and b stay, so that each initial member's flags always name a running peer.
      const name = site.pick([...site.names].filter((each) => each !== 'a' && each !== 'b'))
      await remove(site, name)
      site.discard(name)
    },
  },
  'replace a member': { run: replaceMember },
  'force a new cluster': { run: forceNewCluster },
  restore: { run: restore },
  'lose every volume': {
    // The flags in `deploy/` name only the initial members.
    isPossible: ({ names }) => names.size === 3 && initialNames.every((name) => names.has(name)),
    run: loseEveryVolume,
  },
}

async function roll(site: Site, whileStopped: (name: string) => void): Promise<void> {
  for (const name of site.names) {
    site.note(`${name} stops`)
    await site.cluster.stop(name)
    whileStopped(name)
    site.risk(name)
    await site.ready(name)
  }
}

function loseVolume(site: Site, name: string): void {
  site.intact.delete(name)
  site.cluster.wipeDisk(name)
}

async function memberOf(site: Site, name: string) {
  const { members } = await site.call(ClusterService.memberList, { linearizable: true })
  return members.find(({ peerUrls }) => peerUrls.includes(peerUrlOf(name)))
}

async function add(site: Site, name: string, isLearner: boolean): Promise<void> {
  site.note(`${name} is to be added as a ${isLearner ? 'learner' : 'voter'}`)
  site.risk(name)
  await site.retry(`${name} is added`, async () => {
    if (await memberOf(site, name)) return
    await site.call(ClusterService.memberAdd, { peerUrls: [peerUrlOf(name)], isLearner })
  })
  site.names.add(name)
  if (!isLearner) site.intact.add(name)
  await site.retry(`${name} is promoted`, async () => {
    const { id, isLearner } = await memberOf(site, name)
    if (isLearner) await site.call(ClusterService.memberPromote, { id })
  })
  await site.ready(name)
}

async function remove(site: Site, name: string): Promise<void> {
  site.note(`${name} is to be removed`)
  site.intact.delete(name)
  site.leaving.add(name)
  site.risk(name)
  await site.retry(`${name} is removed`, async () => {
    const member = await memberOf(site, name)
    if (member) await site.call(ClusterService.memberRemove, { id: member.id })
  })
  site.leaving.delete(name)
}

/** Removes a member, dead or running, and adds it again with an empty volume. */
async function replaceMember(site: Site): Promise<void> {
  const name = site.pick(site.names)
  const isDead = site.below(2) === 0
  if (isDead) site.discard(name)
  await remove(site, name)
  if (!isDead) {
    await site.retry(`${name} exits`, async () => {
      const { failure } = site.cluster.machine(name)
      if (!hasCode(failure, 'member-removed')) throw new Error('it is running')
    })
  }
  // What the removed member's error recommends.
  site.discard(name)
  await add(site, name, site.below(2) === 0)
}

async function forceNewCluster(site: Site, workload: Workload): Promise<void> {
  // The other initial members can find only an initial member.
  const survivor = site.pick(initialNames.filter((name) => site.names.has(name)))
  const lost = [...site.names].filter((name) => name !== survivor)
  site.note(`only ${survivor} survives`)
  const kept = await workload.heldBy(survivor)
  for (const name of lost) site.discard(name)
  await site.cluster.stop(survivor)
  site.names.delete(survivor)
  site.down.clear()
  workload.acceptLoss(kept)
  if (site.below(2) === 0) await meetEmptyCluster(site, survivor)
  await site.cluster.start(survivor, [...site.flags, '--force-new-cluster'])
  site.names.add(survivor)
  await site.ready(survivor)
  await workload.restartLostPartitions()
  for (const name of lost) await add(site, name, true)
}

/** A slip: the supervisor starts the other initial members on empty volumes, and then the survivor. */
async function meetEmptyCluster(site: Site, survivor: string): Promise<void> {
  const { cluster, flags } = site
  const empty = initialNames.filter((name) => name !== survivor)
  site.note(`${empty} form an empty cluster`)
  for (const name of empty) cluster.launch(name, [...flags, '--restore-if-empty=false'])
  await cluster.converged(empty)
  const machine = cluster.launch(survivor, flags)
  await cluster.advance(3000)
  // Peers with the IDs that it knows make it exit. Its error recommends the steps that follow.
  if (machine.failure && !hasCode(machine.failure, 'bootstrap-mismatch')) {
    throw new Violation(`${survivor} failed beside the empty cluster: ${machine.failure.message}`)
  }
  if (machine.member?.store.getRaftStatus().leaderId) {
    throw new Violation(`${survivor} has joined the empty cluster`)
  }
  for (const name of empty) cluster.wipeDisk(name)
  cluster.kill(survivor)
}

async function restore(site: Site, workload: Workload): Promise<void> {
  const owed = await workload.put()
  const timeline = await archivedTimeline(site, workload.lostMs, owed)
  const names = [...site.names]
  for (const name of names) site.discard(name)
  // The manual recommends a new token, but the flags in `deploy/` have none.
  if (site.below(2) === 0) site.flags.push(`--initial-cluster-token=restored-${owed}`)
  const { revision, recordsMs } = await restoreVolumes(site, names, timeline)
  if (revision < owed) throw new Violation(`restored revision ${revision}, but ${owed} is archived`)
  workload.acceptLoss({ revision, isCompacted: true, hasRecord: ({ atMs }) => atMs < recordsMs })
  for (const name of names) for (const set of [site.names, site.intact]) set.add(name)
  site.risk()
  for (const name of names) await site.ready(name)
}

/** The supervisor restarts the members with their usual flags, which include `--restore-if-empty`. */
async function loseEveryVolume(site: Site, workload: Workload): Promise<void> {
  const owed = await workload.put()
  await archivedTimeline(site, workload.lostMs, owed)
  for (const name of initialNames) site.discard(name)
  site.seeds.onRestored = ({ restoredRevision: revision, recordsTime }) => {
    if (revision < owed)
      throw new Violation(`restored revision ${revision}, but ${owed} is archived`)
    const recordsMs = Date.parse(recordsTime) - startDateMs
    workload.acceptLoss({ revision, isCompacted: true, hasRecord: ({ atMs }) => atMs < recordsMs })
  }
  for (const name of initialNames) site.names.add(name)
  site.risk()
  for (const name of initialNames) await site.ready(name)
}
