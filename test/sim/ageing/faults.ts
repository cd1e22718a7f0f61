import { dataDirectory } from '../world/machine.js'
import type { Site } from './site.js'

export interface Fault {
  readonly what: string
  /** The members that it can happen to. Default: all. */
  readonly names?: readonly string[]
  readonly replacesMember?: boolean
  /** Whether it leaves a set-aside copy, which only an operator deletes. */
  readonly needsSpareDisk?: boolean
  inject(site: Site, name: string): Promise<void> | void
}

const outage = (site: Site) => site.wait(1000 + site.below(15_000))

async function keepDown(site: Site, name: string): Promise<void> {
  site.down.add(name)
  await outage(site)
  site.down.delete(name)
}

/** Member a keeps its volume, so that its set-aside copies add up. */
export const faults: readonly Fault[] = [
  {
    what: 'loses its volume',
    names: ['b', 'c'],
    replacesMember: true,
    inject: (site, name) => site.loseVolume(name),
  },
  {
    what: 'crashes',
    inject(site, name) {
      site.cluster.kill(name, site.pick(['process', 'power']))
      return keepDown(site, name)
    },
  },
  {
    what: 'is isolated',
    async inject(site, name) {
      site.cluster.partition(name)
      await site.wait(1000 + site.below(6000))
      site.cluster.heal()
    },
  },
  {
    what: 'has a corrupt WAL',
    names: ['a'],
    replacesMember: true,
    needsSpareDisk: true,
    inject(site, name) {
      site.cluster.kill(name)
      site.intact.delete(name)
      const { disk } = site.cluster.machine(name)
      for (const path of disk.filesUnder(`${dataDirectory}/log`)) disk.file(path).corrupt(30, 0)
    },
  },
  {
    what: 'restarts',
    async inject(site, name) {
      await site.cluster.stop(name)
      await keepDown(site, name)
    },
  },
  {
    what: 'and its peers cannot reach the bucket',
    async inject(site) {
      site.cluster.bucket.isUnreachable = () => true
      await outage(site)
      site.cluster.bucket.isUnreachable = () => false
    },
  },
]
