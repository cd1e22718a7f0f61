// What can happen to the backup, and the clusters that are recovered from it beside production.

import { cloneWithOwnUrl, moveBackup } from './moved-backup.js'
import { rebuild, rehearse } from './second-cluster.js'
import { type Stage, type Step, step } from './step.js'
import { drillOnCopy, remount } from './swapped-backup.js'

export const backupSteps: Record<string, Step> = {
  'backup-down': step(2, [], ({ site }) => site.setBackupAccess('unreachable'), 'backup'),
  'backup-read-only': step(2, [], ({ site }) => site.setBackupAccess('read-only'), 'backup'),
  'backup-up': step(2, [], ({ site }) => site.setBackupAccess('working'), 'backup'),
  'backup-old': step(1, [], revertBackup, 'backup'),
  'backup-damage': step(1, ['count'], ({ site }, at) => site.backup.damage(Number(at)), 'backup'),
  'move-backup': step(1, [], moveBackup, 'backup'),
  'clone-own-url': step(1, ['one', 'count'], cloneWithOwnUrl, 'backup'),
  remount: step(2, ['count'], remount, 'backup'),
  'drill-on-copy': step(2, ['count'], drillOnCopy, 'backup'),
  'change-key': step(20, ['some'], changeKey, 'keys'),
  rehearse: step(1, [], rehearse, 'backup'),
  rebuild: step(4, ['count'], rebuild, 'keys'),
}

function revertBackup({ site, oracle: { ledger } }: Stage): Promise<void> {
  for (const era of ledger.eras.slice(ledger.savedEras)) era.isErased = true
  return site.backup.revert()
}

/** The other members get the file at their next start. */
function changeKey({ site }: Stage, names: string): void {
  site.backup.keys.reverse()
  for (const name of names) site.backup.giveKeys(site.machine(name).disk)
}
