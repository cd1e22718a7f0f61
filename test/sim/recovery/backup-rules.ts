// What the status and the operator owe the backup.

import type { Problem } from '../../../src/domain/problems/kinds.js'
import { dataDirectory } from '../world/machine.js'
import type { Site } from './site.js'
import type { Stage } from './step.js'

type Scene = Pick<Stage, 'site' | 'oracle'>

/** A gap is reported for an hour, and nothing repairs the files that a fault destroyed. */
export function isLasting(site: Site, { id }: Problem): boolean {
  return id === 'backup-gap' || (id === 'backup-unrestorable' && site.backup.losses > 0)
}

export async function isBackedUp({ site, oracle }: Scene): Promise<boolean> {
  const { backup } = site
  if (!site.has('backup') || backup.isDamaged) return true
  await backup.audit()
  return oracle.groups[0].keys.every((key) => backup.held.includes(key))
}

/** The backup was replaced with an older copy, and nothing better is left. */
export async function repairBackup({ site }: Scene, findings: readonly Problem[]): Promise<void> {
  for (const { detail, remedy } of findings) {
    const file = /delete `(\S+)` in the member's data directory/.exec(remedy)?.[1]
    if (file) site.machine(/^member (\w)/.exec(detail)[1]).disk.erase(`${dataDirectory}/${file}`)
  }
}

/** Runs after each step. */
export async function checkBackup(_scene: Scene): Promise<void> {}
