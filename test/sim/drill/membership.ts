import { hasCode } from '../../../src/base/errors/errors.js'
import { ClusterService } from '../../../src/wire/generated/services.js'
import { peerUrlOf } from '../simulated-cluster.js'
import { configurationOf } from '../world/machine.js'
import { memberNameOf } from './settings.js'
import type { Site } from './site.js'

async function memberOf(site: Site, name: string, linearizable = true) {
  const { members } = await site.call(ClusterService.memberList, { linearizable })
  return members.find(({ peerUrls }) => peerUrls.includes(peerUrlOf(name)))
}

export async function add(site: Site, name: string, isLearner: boolean): Promise<void> {
  site.note(`${name} is to be added as a ${isLearner ? 'learner' : 'voter'}`)
  site.risk(name)
  // A single member has no quorum once a voter is added, even if the response is lost.
  const keepsQuorum = isLearner || site.names.size > 1
  if (!keepsQuorum) site.changing.add(name)
  await site.retry(`${name} is added`, async () => {
    if (await memberOf(site, name, keepsQuorum)) return
    await site.call(ClusterService.memberAdd, { peerUrls: [peerUrlOf(name)], isLearner })
  })
  site.changing.delete(name)
  site.unlisted.delete(name)
  site.names.add(name)
  site.settings.membersChanged(site.names)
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
  site.changing.add(name)
  site.risk(name)
  await site.retry(`${name} is removed`, async () => {
    const member = await memberOf(site, name)
    if (member) await site.call(ClusterService.memberRemove, { id: member.id })
  })
  site.changing.delete(name)
}

/** Removes a member, dead or running, and adds it again with an empty volume. */
export async function replaceMember(site: Site): Promise<void> {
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

export function grow(site: Site): Promise<void> {
  return add(site, site.settings.addMachine(site.names), site.below(2) === 0)
}

export async function shrink(site: Site, name: string): Promise<void> {
  await remove(site, name)
  site.hasDroppedReplicas ||= site.down.size > 0
  site.discard(name)
  site.settings.membersChanged(site.names)
}

/**
 * Follows the remedy for `initial-cluster-outdated`, but only where removed members are a majority of
 * a new cluster's list. Any other list must work unedited.
 */
export async function updateOutdatedLists(site: Site): Promise<void> {
  for (const name of site.names) {
    const { initialCluster, initialClusterState } = configurationOf(site.flagsOf(name))
    if (initialClusterState !== 'new' || initialCluster.length <= 2 * site.names.size) continue
    await site.settle()
    const { findings } = site.servicesOf(name).statuses.own().problems
    if (!findings.some(({ id }) => id === 'initial-cluster-outdated')) continue
    site.note(`${name} restarts with the current list`)
    site.settings.updateList(name, site.names)
    await site.cluster.stop(name)
    await site.ready(name)
  }
}

/** Gives a member another address, and takes its volume there. */
export async function moveMember(site: Site): Promise<void> {
  const { cluster } = site
  const from = site.pick(site.names)
  const to = await updateAddress(site, from)
  await cluster.stop(from)
  cluster.machine(to).disk = cluster.machine(from).disk
  site.discard(from)
  await startMoved(site, to)
}

/** Replaces a dead member at another address. Without peer certificates, that takes `member update`. */
export async function replaceElsewhere(site: Site): Promise<void> {
  const from = site.pick(site.names)
  site.discard(from)
  site.changing.add(from)
  const to = await updateAddress(site, from)
  site.changing.delete(from)
  await startMoved(site, to, `--replace=${memberNameOf(to)}`)
}

async function updateAddress(site: Site, from: string): Promise<string> {
  const to = site.settings.addMachine(site.names, from)
  site.note(`${from} is to move to ${to}`)
  await site.retry(`${from} is updated`, async () => {
    const member = await memberOf(site, from)
    if (member)
      await site.call(ClusterService.memberUpdate, { id: member.id, peerUrls: [peerUrlOf(to)] })
  })
  return to
}

function startMoved(site: Site, name: string, ...once: string[]): Promise<void> {
  site.names.add(name)
  site.settings.membersChanged(site.names)
  site.launch(name, ...once)
  site.risk(name)
  return site.ready(name)
}
