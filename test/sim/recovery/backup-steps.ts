// What can happen to the backup, and the clusters that are recovered from it beside production.

import { awaitBackup, checkBackup } from './backup-rules.js'
import { cloneWithOwnUrl, moveBackup } from './moved-backup.js'
import { startStranger, startTwin } from './neighbour.js'
import { drillOnRetired } from './retired-machine.js'
import { rebuild, rehearse } from './second-cluster.js'
import type { Site } from './site.js'
import { type Stage, type Step, step } from './step.js'
import { drillOnCopy, mountLate, remount } from './swapped-backup.js'

/** What `backup-lose` chooses from. */
const fileKinds = [
  /-[\da-f]{16}-\d{16}\/.*\.seg$/,
  /\.db$/,
  /\.records$/,
  /-records-.*\.seg$/,
  /\/current$/,
  /\.base$/,
  /\/run$/,
]

const briefRetention = ['--backup-every=3s', '--backup-retention=3s']

export const backupSteps: Record<string, Step> = {
  'backup-down': step(2, [], ({ site }) => site.setBackupAccess('unreachable'), 'backup'),
  'backup-read-only': step(2, [], ({ site }) => site.setBackupAccess('read-only'), 'backup'),
  'backup-up': step(2, [], ({ site }) => site.setBackupAccess('working'), 'backup'),
  'backup-old': step(1, [], revertBackup, 'backup'),
  'backup-damage': step(1, ['count'], ({ site }, at) => site.backup.damage(Number(at)), 'backup'),
  'backup-rot': step(1, ['count'], ({ site }, at) => site.backup.rot(Number(at)), 'backup'),
  'backup-lose': step(4, ['count'], loseFile, 'backup'),
  'backup-expire': step(1, ['count'], expireFiles, 'backup'),
  'backup-wait': step(1, [], awaitBackup, 'backup'),
  retention: step(1, ['count'], runRetention, 'backup'),
  'mount-late': step(1, ['count'], mountLate, 'backup'),
  'move-backup': step(1, [], moveBackup, 'backup'),
  'clone-own-url': step(1, ['one', 'count'], cloneWithOwnUrl, 'backup'),
  remount: step(2, ['count'], remount, 'backup'),
  'drill-on-copy': step(2, ['count'], drillOnCopy, 'backup'),
  'drill-on-retired': step(1, ['one'], drillOnRetired, 'backup'),
  'change-key': step(20, ['some'], changeKey, 'keys'),
  twin: step(3, [], startTwin, 'backup'),
  stranger: step(8, ['count'], startStranger, 'backup'),
  rehearse: step(1, [], rehearse, 'backup'),
  rebuild: step(4, ['count'], rebuild, 'keys'),
}

function revertBackup({ site, oracle: { ledger } }: Stage): Promise<void> {
  for (const era of ledger.eras.slice(ledger.savedEras)) era.isErased = true
  return site.backup.revert()
}

/** The count's last digit chooses the kind of file, and the others which one, from the oldest. 7 to 9 mean all `.records` files. */
function loseFile({ site: { backup } }: Stage, count: string): Promise<void> {
  const [kind, at] = [fileKinds[Number(count) % 10], Math.floor(Number(count) / 10)]
  const names = backup.names.filter((name) => (kind ?? /\.records$/).test(name))
  return backup.remove(kind && names.length > 0 ? [names[at % names.length]] : names)
}

/** A lifecycle rule deletes what was stored in the first 10% to 100% of the run so far. */
function expireFiles({ site }: Stage, count: string): Promise<void> {
  const untilMs = (site.nowMs * (Number(count) % 10 || 10)) / 10
  const { storedMs } = site.cluster.bucket
  return site.backup.remove(site.backup.names.filter((name) => storedMs.get(name) <= untilMs))
}

/** Writes until retention has deleted the first files. After an even count, it stays that short. */
async function runRetention(stage: Stage, count: string): Promise<void> {
  const { site, oracle } = stage
  await restartWith(site, briefRetention)
  for (let round = 0; round < 3; round++) {
    await oracle.observe()
    await site.wait(4000)
    // The next snapshot would soon hide what retention has done.
    await checkBackup(stage, 0)
  }
  if (Number(count) % 2 === 1) await restartWith(site, [])
}

async function restartWith(site: Site, flags: string[]): Promise<void> {
  const running = site.names.filter((name) => site.machine(name).process)
  site.backup.flags = flags
  await site.stop(running)
  for (const name of running) site.launch(name)
  await site.settle()
}

/** The other members get the file at their next start. */
function changeKey({ site }: Stage, names: string): void {
  site.backup.keys.reverse()
  for (const name of names) site.backup.giveKeys(site.machine(name).disk)
}
