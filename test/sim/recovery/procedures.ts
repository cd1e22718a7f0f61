// The manual's procedures other than a single `recover`. Each does nothing where an operator would not attempt it.

import { defaultRaise } from '../../../src/extras/backup/restore/restored-revision.js'
import { runFileRestore } from '../archive/restore-command.js'
import { dataDirectory } from '../world/machine.js'
import { readyz } from '../world/readyz.js'
import { noteRemoval } from './removed-machines.js'
import type { Site } from './site.js'
import { type Stage, type Step, step } from './step.js'

/** How long the operator waits for a probe or the status. */
const patienceMs = 20_000

export const procedures: Record<string, Step> = {
  grow: step(2, [], ({ operator }) => operator.grow()),
  shrink: step(2, ['one'], shrink),
  force: step(2, ['one'], force),
  snapshot: step(0, [], saveSnapshot),
  'restore-file': step(1, [], restoreFile),
  'restore-archive': step(1, [], restoreArchive, 'backup'),
  'replace-volumes': step(1, [], replaceVolumes),
  'lose-all': step(2, [], loseAll, 'backup'),
  'lose-idle': step(2, [], loseIdle, 'backup'),
  'slow-uploads': step(1, [], slowUploads, 'backup'),
}

/** Removes a member, running or not, and retires its machine. */
async function shrink({ site, oracle, operator }: Stage, name: string): Promise<void> {
  const other = oracle.serving.find((each) => each !== name)
  if (!other || oracle.groups.length !== 1) return
  // A running member hands over its partitions first.
  const records = (await isWhole({ site, oracle })) ? await oracle.replicatedRecords(1) : []
  if (!(await operator.remove(name, other))) {
    oracle.ledger.disks.get(name).mayBeRemoved = true
    return
  }
  noteRemoval(site, name)
  oracle.wipe(name)
  oracle.ledger.disks.delete(name)
  site.retire(name)
  await oracle.requireRecords(records, 'a removal loses records')
}

/** Continues from one member's data with `--force-new-cluster`, and adds the others again. */
async function force({ site, oracle, operator }: Stage, name: string): Promise<void> {
  const { ledger, records } = oracle
  const disk = ledger.disks.get(name)
  if (disk.keys.length === 0 || disk.prepared || site.hasOpenRecord(name)) return
  const machine = site.machine(name)
  if (machine.disk.capacityBytes !== Infinity) return
  const others = site.names.filter((each) => each !== name)
  await site.stop([...others, name])
  for (const each of others) {
    oracle.wipe(each)
    ledger.newcomers.add(each)
  }
  records.passOverBackup()
  records.forgetImages()
  // The flag applies once, until `accept force-flag-ignored` removes this file.
  for (const path of machine.disk.filesUnder(dataDirectory))
    if (path.includes('/forced-')) machine.disk.erase(path)
  disk.era = ledger.begin('force')
  site.launch(name, '--force-new-cluster')
  if (!(await isReady(site, name)))
    return oracle.report(6, 'a forced member does not become ready', site.adviceOf(name))
  await oracle.observe()
  for (const each of others) if (site.reaches(name, each)) await operator.add(each)
}

/** Runs `snapshot save`, for `restore-file`. */
async function saveSnapshot({ site, oracle, snapshots }: Stage): Promise<void> {
  const [group] = oracle.groups
  if (!group) return
  const save = async () => {
    const chunks: Buffer[] = []
    for await (const { blob } of site.store(group.names[0]).snapshot({}))
      chunks.push(Buffer.from(blob))
    return Buffer.concat(chunks)
  }
  const bytes = await site.attempt(save(), patienceMs)
  if (bytes) snapshots.push({ bytes, keys: group.keys })
}

/** Moves each member's data away, and runs `snapshot restore`. If a run fails, all the data moves back. */
async function restoreFile({ site, oracle, snapshots }: Stage): Promise<void> {
  const snapshot = snapshots.at(-1)
  if (!snapshot) return
  const { bytes, keys } = snapshot
  await site.stop(site.names)
  // The command warns that it cannot see earlier restores, and asks for a larger `--bump-revision`.
  const highest = Math.max(...[...oracle.ledger.writes.values()].map(({ revision }) => revision))
  const raisedBy = defaultRaise * (1 + Math.floor(highest / defaultRaise))
  const flags = [`--initial-cluster-token=restored-${site.nowMs}`, '--initial-cluster-state=new']
  const disks = site.names.map((name) => site.machine(name).disk)
  try {
    for (const name of site.names) {
      site.machine(name).wipeDisk()
      const own = [...site.flagsOf(name), ...flags]
      await site.complete(runFileRestore(site.machine(name), own, bytes, raisedBy))
    }
  } catch (error) {
    site.note(`  the restore fails: ${error.message}`)
    if (keys.length > 0) oracle.report(6, 'snapshot restore fails', error.message)
    for (const [at, name] of site.names.entries()) site.machine(name).disk = disks[at]
    return
  }
  const era = oracle.ledger.begin('restore')
  // The backup learns of this restore only from its timeline.
  oracle.ledger.eras.at(-1).isErased = true
  for (const name of site.names) {
    oracle.records.forget(name)
    oracle.ledger.disks.set(name, { keys, era })
    site.launch(name, ...flags)
  }
  oracle.records.passOverBackup()
}

/** Builds a new cluster on empty disks: `recover --from backup` on one machine, and `recover` on the others. */
async function restoreArchive({ site, oracle, operator }: Stage): Promise<void> {
  if (site.backup.access !== 'working') return
  await site.stop(site.names)
  await site.backup.audit()
  for (const name of site.names) oracle.wipe(name)
  for (const [at, name] of site.names.entries()) {
    await operator.recover([name], at === 0 ? { from: 'backup' } : {})
    await site.settle(5000, [name])
    await oracle.observe()
  }
}

/** Replaces each member's volume as soon as the previous member passes `/readyz`. */
async function replaceVolumes({ site, oracle }: Stage): Promise<void> {
  if (site.names.length < 3 || !(await isWhole({ site, oracle }))) return
  const records = await oracle.replicatedRecords(3)
  for (const name of site.names) {
    const { keys, era } = oracle.ledger.disks.get(name)
    await site.stop([name])
    oracle.wipe(name)
    site.launch(name, `--replace=${name}`)
    if (!(await isReady(site, name)))
      return oracle.report(6, 'a replacement does not become ready', site.adviceOf(name))
    oracle.ledger.disks.set(name, { keys, era })
  }
  await oracle.requireRecords(records, 'a replacement is ready without its replicas')
}

/** A snapshot now takes as long to upload as a large one would, so that `lose-all` can come first. */
function slowUploads({ site }: Stage): void {
  site.cluster.bucket.snapshotUploadMs = 4000
}

/** Loses every volume as soon as the status passes. The cluster must then restore itself. */
async function loseAll({ site, oracle }: Stage): Promise<void> {
  const { backup, names } = site
  // The status vouches for an automatic restore only where that is enabled.
  if (!site.has('auto')) return
  if (backup.access !== 'working' || backup.losses > 0 || oracle.ledger.mayMissFork) return
  if (!(await isWhole({ site, oracle }))) return
  const passes = async () => (await site.findings(names[0]))?.length === 0
  if (!(await eventually(site, passes, 250))) return
  const [before] = oracle.groups
  for (const name of names) oracle.wipe(name)
  for (const name of names) site.launch(name)
  await site.settle(patienceMs)
  await oracle.observe()
  const [after] = oracle.groups
  if (after?.names.length !== names.length)
    return oracle.report(5, 'the status passes, but no restore follows', site.adviceOf(names[0]))
  // The backup may lag, but only by writes of the lost cluster itself.
  const inherited = ({ keys }: typeof before) =>
    keys.filter((key) => {
      const era = oracle.ledger.writes.get(key)?.era
      return era && era !== before.era && era !== after.era
    })
  const [had, has] = [`${inherited(before)}`, `${inherited(after)}`]
  if (had !== has)
    oracle.report(5, 'the status passes, but another history is restored', `${has}, not ${had}`)
}

/** Loses every volume once the backup has had time to receive every write. */
async function loseIdle({ site, oracle }: Stage): Promise<void> {
  await site.wait(6000)
  await site.backup.audit()
  for (const name of site.names) oracle.wipe(name)
  for (const name of site.has('auto') ? site.names : []) site.launch(name)
}

/** Whether all members are ready voters of one cluster, at their recorded addresses and with free space. */
export async function isWhole({ site, oracle }: Pick<Stage, 'site' | 'oracle'>): Promise<boolean> {
  if (oracle.groups[0]?.names.length !== site.names.length) return false
  for (const name of site.names) {
    if (site.machine(name).disk.capacityBytes !== Infinity) return false
    if ((await site.isMisplaced(name)) || !(await isReady(site, name))) return false
  }
  return (await site.voters(site.names[0])).length === site.names.length
}

function isReady(site: Site, name: string): Promise<boolean> {
  const passes = async () => (await site.attempt(readyz(site.machine(name)), 5000)) === 'ok'
  return eventually(site, passes, 20)
}

async function eventually(site: Site, holds: () => Promise<boolean>, everyMs: number) {
  for (const endMs = site.nowMs + patienceMs; site.nowMs < endMs; await site.wait(everyMs))
    if (await holds()) return true
  return false
}
