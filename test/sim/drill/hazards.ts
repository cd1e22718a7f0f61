import { restoreSpaceBytes } from '../../../src/archive/replay/index.js'
import { toHexId } from '../../../src/base/ids.js'
import { recordsPathOf } from '../../../src/topics/backup/index.js'
import { bytes } from '../../support/requests.js'
import { configurationOf, dataDirectory } from '../world/machine.js'
import { type Archived, fullyArchived } from './archived.js'
import { restoreBackup } from './restore.js'
import { memberNameOf } from './settings.js'
import type { Site } from './site.js'
import type { Workload } from './workload.js'

type Undo = (() => void) | undefined

/** A complication of a total loss, despite which the cluster must recover unattended. */
interface Hazard {
  readonly flags?: readonly string[]
  /** Runs while the cluster is still up. */
  prepare?(site: Site, workload: Workload): Promise<void>
  /** Runs once the volumes are empty. Returns what undoes it after the restore. */
  inject?(site: Site, backup: Archived, storedBytes: number): Undo
  /** Until one member has loaded the backup (default), the cluster takes a write, or all members are ready too. */
  readonly until?: 'loaded' | 'written' | 'recovered'
}

export const hazards: Record<string, Hazard> = {
  'an abandoned member writes to the backup': { prepare: reviveOldMember },
  'only one member sees the newest segments': {
    inject(site) {
      const { bucket } = site.cluster
      const informed = site.pick(site.names)
      const newest = [...bucket.objects.keys()].filter((name) => name.endsWith('.seg')).slice(-2)
      bucket.hides = (name, machine) => machine !== informed && newest.includes(name)
      return () => {
        bucket.hides = () => false
      }
    },
  },
  'the newest snapshot keeps failing': {
    flags: ['--backup-every=20s'],
    async prepare(site, workload) {
      while ((await fullyArchived(site, workload)).bases.length < 2) await site.wait(1000)
    },
    inject({ cluster: { bucket } }, { bases, hasRecords }) {
      // An older snapshot has fewer topic records, so a restore waits for this one.
      if (hasRecords) return undefined
      const { snapshot } = bases.at(-1)
      bucket.readError = (name) => (name === snapshot ? 'backup-unreachable' : undefined)
      return () => {
        bucket.readError = () => undefined
      }
    },
  },
  'the data has grown, and the volumes are as small as the estimate': {
    // The estimate covers the restore and a first write, not later growth.
    until: 'written',
    async prepare(site) {
      for (let count = 0; count < 8; count++) {
        const request = { key: bytes(`large-${count}`), value: Buffer.alloc(2 ** 18) }
        await site.retry('a large value is written', async () =>
          site.servicesOf().store.put(request),
        )
      }
    },
    inject(site, { bases }, peakBytes) {
      const { engine } = configurationOf(site.flagsOf(site.pick(site.names)))
      const disks = [...site.names].map((name) => site.cluster.machine(name).disk)
      const resize = (capacityBytes: number) => {
        for (const disk of disks) {
          disk.capacityBytes = capacityBytes
          disk.countsRows = Number.isFinite(capacityBytes)
        }
      }
      const records = site.cluster.bucket.objects.get(recordsPathOf(bases.at(-1).snapshot))
      const sizes = { engine, peakBytes, recordsBytes: records?.length }
      resize(restoreSpaceBytes({ bases: bases.toReversed() }, sizes))
      return () => resize(Number.POSITIVE_INFINITY)
    },
  },
  '--replace is still set': {
    until: 'recovered',
    inject(site) {
      for (const name of site.below(3) === 0 ? [site.pick(site.names)] : site.names) {
        site.leftovers.set(name, [`--replace=${memberNameOf(name)}`])
      }
      return () => site.leftovers.clear()
    },
  },
}

/** Injects the site's hazard. Returns what undoes the rest of it once the cluster has recovered. */
export function injectHazard(site: Site, backup: Archived, storedBytes: number): Undo {
  const { cluster, names } = site
  const hazard = hazards[site.hazard]
  const undo = hazard?.inject?.(site, backup, storedBytes)
  if (undo === undefined || hazard.until === 'recovered') return undo
  const isLoaded = (name: string) => cluster.machine(name).disk.has(`${dataDirectory}/member.json`)
  const lostMs = cluster.clock.nowMs()
  const isOver = () =>
    hazard.until === 'written' ? site.servedMs > lostMs : [...names].some(isLoaded)
  const poll = () => (isOver() ? undo() : cluster.clock.schedule(10, poll))
  poll()
  return undefined
}

/** After a restore, a volume of the old cluster is started out of the others' reach, and takes a write. */
async function reviveOldMember(site: Site, workload: Workload): Promise<void> {
  const { cluster } = site
  const name = site.pick(site.names)
  const usualFlags = site.flagsOf(name)
  const flags = [...usualFlags, ...(site.names.size > 1 ? ['--force-new-cluster'] : [])]
  const old = cluster.addIsolatedMachine('old')
  old.disk = cluster.machine(name).disk
  await restoreBackup(site, workload, await fullyArchived(site, workload))
  await fullyArchived(site, workload)
  site.note(`the old volume of ${name} is started`)
  old.start(flags)
  const reports = (problem: string) =>
    site
      .servicesOf('old')
      .statuses.own()
      .problems.findings.some(({ id }) => id === problem)
  const write = async () => site.servicesOf('old').store.put({ key: bytes('abandoned') })
  let written = await site.retry('the old member takes a write', async () =>
    reports('force-flag-ignored') ? undefined : write(),
  )
  if (written === undefined) {
    site.note('its last start was forced too, so it is started once without the flag')
    old.kill()
    old.start(usualFlags)
    await site.retry('the old member starts', async () => site.servicesOf('old'))
    old.kill()
    old.start(flags)
    written = await site.retry('the old member takes a write', write)
  }
  const { header } = written
  site.abandonedIds.add(toHexId(header.clusterId))
  await site.retry('the old member archives it and reports a problem', async () => {
    const { archive } = site.servicesOf('old').statuses.own()
    if (archive.archivedRevision < header.revision) throw new Error('it is not archived')
    if (!reports('backup-not-current')) throw new Error('none')
  })
  old.kill()
}
