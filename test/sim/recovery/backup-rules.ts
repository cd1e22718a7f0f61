// Rule 14: whenever the status says "up to date" or `--verify` passes, a restore has all that they vouched for.

import { latestTimelines, readCatalogue } from '../../../src/archive/format/index.js'
import { describeArchive } from '../../../src/domain/problems/archive-summary.js'
import { archiveOf } from '../../../src/domain/problems/backups.js'
import type { Problem } from '../../../src/domain/problems/kinds.js'
import { remedies } from '../../../src/domain/remedies/advise.js'
import { acceptMissing } from '../../remedies/accept-steps.js'
import { findRemedy } from '../../remedies/printed.js'
import { writtenRange } from './backup.js'
import { type Restored, restoreFrom, verify } from './backup-restore.js'
import type { Group } from './ledger.js'
import type { Oracle } from './oracle.js'
import type { Site } from './site.js'

interface Scene {
  readonly site: Site
  readonly oracle: Oracle
}

const rule = 14
/** A writer reads the current timeline and its newest file every 5 s, and may need two looks. */
const graceMs = 14_000
/** It lists the archive every minute, and each time checks one more run of records, or the snapshot. */
const turnMs = 62_000

/** A gap is reported for an hour. It needs a cause: a fault in the bucket, or entries that never reached it. */
export function isLasting({ backup }: Site, { id }: Problem): boolean {
  return id === 'backup-gap' && (backup.faultMs > -Infinity || backup.hadGap)
}

/** Runs after each step. It lets time pass only while the status is wrong. */
export async function checkBackup(scene: Scene, limitMs = graceMs): Promise<void> {
  const { site } = scene
  if (!site.has('backup')) return
  if (site.backup.isUnverified) await checkVerify(scene)
  if (!mayMissFault(site)) await checkStatus(scene, limitMs)
}

/** Makes no allowance for recent faults. */
export async function checkStatus(scene: Scene, limitMs = 0): Promise<void> {
  const { site, oracle } = scene
  if (oracle.ledger.mayMissFork) return
  for (const endMs = site.nowMs + limitMs; ; await site.wait(1000)) {
    const lacked = await findFalseAllClear(scene)
    if (lacked.length === 0) return
    if (site.nowMs < endMs) continue
    return oracle.report(rule, 'a backup that is up to date lacks writes', `${lacked}`)
  }
}

/** Waits until a restore has everything, the status reports a problem, or its time for that is up. */
export async function awaitBackup(scene: Scene): Promise<void> {
  const { site, oracle } = scene
  const { groups, ledger } = oracle
  if (groups.length !== 1) return
  await site.wait(1200)
  const endMs = Math.max(site.nowMs, noticedByMs(site))
  while (site.nowMs < endMs || ledger.mayMissFork) {
    if ((await findFalseAllClear(scene)).length === 0) return
    await site.wait(5000)
  }
  await checkBackup(scene)
}

/** At the end, while the status passes: whether a restore has every write, including some after the repairs. */
export async function isBackedUp(scene: Scene): Promise<boolean> {
  const { site, oracle } = scene
  const { backup } = site
  if (!site.has('backup')) return true
  const isWhole = async () => {
    await backup.audit()
    return oracle.groups.every((group) => lackedBy(backup.restored, group, scene).length === 0)
  }
  if (!(await isWhole())) {
    await awaitBackup(scene)
    if (!(await isWhole())) return removeDamaged(site).then(() => false)
  }
  await checkVerify(scene)
  if (backup.losses === 0) return true
  await oracle.observe()
  for (let seconds = 0; seconds < 5 && !(await isWhole()); seconds++) await site.wait(1200)
  return oracle.groups.length === 1 && isWhole()
}

/** Follows the remedies. Nothing better than the present archive is left. */
export async function repairBackup(
  { site, oracle }: Scene,
  findings: readonly Problem[],
): Promise<void> {
  for (const { detail, remedy } of findings) {
    if (!findRemedy(remedy, remedies['accept-missing-backup'])) continue
    // The problem outlasts the command by some seconds, and a second run fails.
    await acceptMissing(site.machine(/^member (\w)/.exec(detail)[1])).catch((error) => {
      if (!error.message.includes('records no missing backup')) throw error
    })
  }
  if (findings.some(({ id }) => id === 'backup-not-continuous')) {
    // The next round starts them. An emptied bucket stands for a target of their own.
    await site.stop(site.names)
    for (const era of oracle.ledger.eras) era.isErased = true
    await site.backup.replace(new Map())
  }
  if (!findings.some(({ remedy }) => remedy.includes('--verify'))) return
  await site.backup.audit()
  await removeDamaged(site)
}

/** The manual's "Check the archive". */
async function removeDamaged({ backup, note }: Site): Promise<void> {
  if (backup.damaged.length === 0) return
  const problems = await verify(backup.reader())
  const named = backup.damaged.filter((name) => problems.some((each) => each.includes(name)))
  if (named.length > 0) note(`  the operator removes ${named}`)
  await backup.remove(named)
}

/** Whether the bucket's last fault is too recent for the status to show it. */
export function mayMissFault(site: Site): boolean {
  return site.nowMs < noticedByMs(site)
}

/** When the writer must have noticed the last fault. Each start begins its checks again. */
function noticedByMs({ backup, launches, changedMs }: Site): number {
  if (backup.faultMs === -Infinity) return 0
  const runs = backup.names.flatMap((name) => /.*-records-\d+/.exec(name) ?? [])
  const startsMs = [...launches.values()].map(({ atMs }) => atMs)
  return Math.max(backup.faultMs, changedMs, ...startsMs) + (new Set(runs).size + 1) * turnMs
}

/** Returns what a restore lacks, although a cluster's status vouches for it. */
async function findFalseAllClear(scene: Scene): Promise<string[]> {
  const { site, oracle } = scene
  const { backup } = site
  for (const group of oracle.groups) {
    if (!isUpToDate(site, group)) continue
    await backup.audit()
    const lacked = lackedBy(backup.restored, group, scene)
    if (lacked.length === 0) continue
    // To notice damage inside a file, members would have to read the whole archive again and again.
    // They read only the end of a snapshot. `--verify` has no such excuse.
    const hidden = backup.damaged.filter((name) => !name.endsWith('.db') || backup.endsIntact(name))
    const mended = hidden.length > 0 && (await restoreFrom(backup.reader(hidden), writtenRange))
    if (mended && lackedBy(mended, group, scene).length === 0) continue
    // A gap is in the past, and does not retract "up to date".
    const retracts = ({ id }: Problem) => id.startsWith('backup-') && id !== 'backup-gap'
    if ((await site.findings(group.names[0]))?.some(retracts) === false) return lacked
  }
  return []
}

function isUpToDate(site: Site, { names }: Group): boolean {
  const observations = names.flatMap((name) => {
    const details = site.machine(name).port?.services.statuses.own()
    return details ? { member: { name }, status: details.status, details } : []
  })
  const summary = archiveOf(observations)
  return summary !== undefined && describeArchive(summary)[0] === 'up to date'
}

/** The oracle knows which records are served only if there is one cluster. */
function lackedBy(restored: Restored, { keys }: Group, { oracle }: Scene): string[] {
  const records = oracle.groups.length === 1 ? oracle.records.served : []
  return [
    ...keys.filter((key) => !restored.keys.includes(key)),
    ...records.filter((record) => !restored.records.includes(record)),
  ]
}

/**
 * `--verify` vouches for the latest state that it lists, and for every record before the last that
 * the archive shows. It is expensive, so it runs only if a restore falls short of that.
 */
async function checkVerify({ site: { backup }, oracle }: Scene): Promise<void> {
  backup.isUnverified = false
  const target = backup.reader()
  for (const { id, end } of latestTimelines(await readCatalogue(target))) {
    const { error, revision, holes } = await restoreFrom(target, writtenRange, id)
    const lack = error?.message ?? (revision < end.revision ? `revision ${end.revision}` : holes[0])
    if (lack !== undefined && (await verify(target)).length === 0)
      oracle.report(rule, '--verify passes, but a restore lacks writes', lack)
  }
}
