import { archive } from './archived-site.js'
import { backupFlags } from './site.js'
import { TopicSite } from './topic-site.js'

/** `revert` kills every member, and puts back the named disks, which lack `second` and `third`. */
export async function appendedSince(
  names: string,
  replicas: number,
  before = ['first'],
  flags: string[] = [],
) {
  const site = await TopicSite.open({ flags: [...backupFlags, ...flags], names, replicas })
  const { cluster } = site
  await cluster.advance(3000)
  await archive(site, ...before)
  const disks = new Map([...names].map((it) => [it, cluster.copyOf(cluster.machine(it).disk)]))
  await archive(site, 'second', 'third')
  const revert = (old: string) => {
    site.killAll()
    for (const name of old) cluster.machine(name).disk = disks.get(name)
  }
  return { site, cluster, revert }
}

export async function start(site: TopicSite, names: Iterable<string> = site.names) {
  site.launch(...names)
  await site.cluster.converged()
}

/** Every member returns on its old disk while the backup is unreachable, and appends `records`. */
export async function startedUnchecked(
  names: string,
  replicas: number,
  records: string[],
  flags: string[] = [],
) {
  const { site, cluster, revert } = await appendedSince(names, replicas, ['first'], flags)
  revert(names)
  cluster.bucket.isUnreachable = () => true
  await start(site)
  for (const record of records) await site.append(record)
  return { site, cluster }
}
