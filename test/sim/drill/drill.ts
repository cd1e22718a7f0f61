import { ClusterService } from '../../../src/wire/generated/services.js'
import { peerUrlOf } from '../simulated-cluster.js'
import { Site } from './site.js'
import { Workload } from './workload.js'

const proceduresPerSeed = 4

async function memberOf(site: Site, name: string) {
  const { members } = await site.call(ClusterService.memberList, { linearizable: true })
  return members.find(({ peerUrls }) => peerUrls.includes(peerUrlOf(name)))
}

/** Sometimes kills a member other than `spared` in the next seconds. Its supervisor is slow. */
function risk(site: Site, spared: string): void {
  if (site.below(3) > 0) return
  const { cluster, down } = site
  const name = site.pick([...site.names].filter((each) => each !== spared))
  cluster.clock.schedule(site.below(8000), () => {
    if (down.size > 0) return
    site.note(`${name} fails`)
    down.add(name)
    cluster.kill(name, site.pick(['process', 'power']))
    cluster.clock.schedule(site.below(15_000), () => down.delete(name))
  })
}

async function roll(site: Site, whileStopped: (name: string) => void): Promise<void> {
  for (const name of site.names) {
    site.note(`${name} stops`)
    await site.cluster.stop(name)
    whileStopped(name)
    risk(site, name)
    await site.ready(name)
  }
}

/** The manual's procedures. Each returns as soon as the product says that the operator may continue. */
const procedures = {
  'rolling restart': (site: Site) => roll(site, () => {}),
  'replace every volume': (site: Site) => roll(site, (name) => site.cluster.wipeDisk(name)),

  async grow(site: Site) {
    const name = `m${Math.floor(site.cluster.clock.nowMs())}`
    risk(site, name)
    await site.retry(`${name} is added`, async () => {
      if (await memberOf(site, name)) return
      await site.call(ClusterService.memberAdd, { peerUrls: [peerUrlOf(name)], isLearner: true })
    })
    site.names.add(name)
    await site.retry(`${name} is promoted`, async () => {
      const { id, isLearner } = await memberOf(site, name)
      if (isLearner) await site.call(ClusterService.memberPromote, { id })
    })
    await site.ready(name)
  },

  async shrink(site: Site) {
    // a and b stay, so that each initial member's flags always name a running peer.
    const name = site.pick([...site.names].slice(2))
    site.note(`${name} is to be removed`)
    risk(site, name)
    await site.retry(`${name} is removed`, async () => {
      const member = await memberOf(site, name)
      if (member) await site.call(ClusterService.memberRemove, { id: member.id })
    })
    site.names.delete(name)
    site.cluster.wipeDisk(name)
  },
}

/**
 * Chains maintenance procedures on one cluster under writes.
 * @throws Violation
 */
export async function runDrillSeed(seed: number, note: (line: string) => void = () => {}) {
  const site = new Site(seed, note)
  const workload = new Workload(site)
  for (const name of site.names) await site.ready(name)
  await workload.start()
  const done: string[] = []
  while (done.length < proceduresPerSeed) {
    const impossible = { 3: 'shrink', 5: 'grow' }[site.names.size]
    const name = site.pick(Object.keys(procedures).filter((each) => each !== impossible))
    site.note(name)
    await procedures[name](site)
    done.push(name)
  }
  await workload.verify()
  return { done, ...workload.acknowledged }
}
