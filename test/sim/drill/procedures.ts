import { fullyArchived } from './archived.js'
import { grow, moveMember, replaceElsewhere, replaceMember, shrink } from './membership.js'
import { recoverElsewhere } from './recover-command.js'
import { forceNewCluster, loseVolumes } from './recovery.js'
import { restoreBackup, restoreFile } from './restore.js'
import { memberNameOf } from './settings.js'
import type { Site } from './site.js'
import type { Workload } from './workload.js'

export interface Procedure {
  /** Default: 1. */
  readonly minMembers?: number
  /** How it changes the number of members. Default: 0. */
  readonly growth?: number
  /**
   * Returns as soon as the product says that the operator may continue. It calls `site.risk`
   * wherever another member may fail, and `workload.acceptLoss` if it gives up writes.
   */
  run(site: Site, workload: Workload): Promise<void>
}

export const losses: Record<string, Procedure> = {
  'lose one volume': { minMembers: 2, run: lose(() => 1) },
  'lose most volumes': { minMembers: 3, run: lose((size) => Math.floor(size / 2) + 1) },
  'lose every volume': { run: lose((size) => size) },
}

/** The manual's procedures. */
export const procedures: Record<string, Procedure> = {
  'rolling restart': { run: (site) => roll(site, () => {}) },
  'replace every volume': {
    minMembers: 3,
    run: (site) => roll(site, (name) => replaceVolume(site, name)),
  },
  grow: { growth: 1, run: grow },
  shrink: { minMembers: 2, growth: -1, run: (site) => shrink(site, site.pick(site.names)) },
  'replace a member': { minMembers: 3, run: replaceMember },
  'move a member': { run: moveMember },
  'replace a member at another address': { minMembers: 3, run: replaceElsewhere },
  'replace every member': {
    async run(site) {
      for (const name of [...site.names]) {
        await grow(site)
        await shrink(site, name)
      }
    },
  },
  'recover at other addresses': { run: recoverElsewhere },
  'force a new cluster': { minMembers: 2, run: forceNewCluster },
  restore: {
    run: async (site, workload) =>
      restoreBackup(site, workload, await fullyArchived(site, workload)),
  },
  'restore a file': { run: restoreFile },
  'lose every volume': losses['lose every volume'],
}

function lose(countOf: (size: number) => number): Procedure['run'] {
  return (site, workload) => {
    const lost = new Set<string>()
    while (lost.size < countOf(site.names.size)) lost.add(site.pick(site.names))
    return loseVolumes(site, workload, [...lost])
  }
}

/** An operator who is present skips `--auto-replace-after`. */
function replaceVolume(site: Site, name: string): void {
  site.loseVolume(name)
  if (site.below(2) === 0) site.launch(name, `--replace=${memberNameOf(name)}`)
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
