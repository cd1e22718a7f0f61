// Everything that can happen. Each step must be possible in any state, so that a list can shrink.

import type { RecoveryRequest } from '../../../src/extras/recovery/recover/recover.js'
import { clusterFlags, type SimulatedMachine } from '../world/machine.js'
import type { MachineDisk } from '../world/machine-disk.js'
import { restrict } from './access.js'
import { appendOnlySteps } from './append-only.js'
import { backupSteps } from './backup-steps.js'
import { procedures } from './procedures.js'
import { clockSteps, momentToRestore } from './programs/clocks.js'
import type { Site } from './site.js'
import { restoreStale } from './stale-records.js'
import { type Stage, type Step, step } from './step.js'

export const steps: Record<string, Step> = {
  start: step(14, ['some'], ({ site }, names) => {
    for (const name of names) site.launch(name)
  }),
  // Never drawn: an operator who confirms this of a member that has run may lose writes.
  confirm: step(0, ['some'], ({ site }, names) => {
    for (const name of names) site.launch(name, '--confirm-first-start')
  }),
  kill: step(3, ['some'], ({ site }, names) => {
    for (const name of names) site.machine(name).kill()
  }),
  blackout: step(3, [], ({ site }) => {
    for (const name of site.names) site.machine(name).kill('power')
  }),
  wait: step(2, [], ({ site }) => site.wait(6000)),
  partition: step(3, ['some'], ({ site }, names) => site.partition([...names])),
  heal: step(2, [], ({ site }) => site.partition([])),
  move: step(2, ['some'], ({ site }, names) => {
    for (const name of names) site.move(name)
  }),

  wipe: step(4, ['some'], ({ oracle }, names) => {
    for (const name of names) oracle.wipe(name)
  }),
  save: step(1, [], ({ site, oracle, images }) => {
    site.backup.save()
    oracle.records.save()
    oracle.ledger.savedEras = oracle.ledger.eras.length
    for (const [name, record] of oracle.ledger.disks)
      images.set(name, {
        disk: site.cluster.copyOf(site.machine(name).disk),
        record: { ...record },
      })
  }),
  'old-disk': step(2, ['one'], async ({ site, oracle, images }, name) => {
    if (!images.has(name)) return
    await oracle.ledger.noteOldDisk()
    const { disk, record } = images.get(name)
    site.machine(name).kill()
    site.machine(name).disk = site.cluster.copyOf(disk)
    for (const key of oracle.ledger.lastServed.get(name) ?? [])
      if (!record.keys.includes(key)) oracle.ledger.retracted.add(key)
    oracle.records.revert(name)
    oracle.ledger.disks.set(name, { ...record, isOld: true, offered: undefined })
  }),
  damage: step(2, ['one'], (stage, name) => {
    const disk = spoil(stage, name)
    for (const path of disk.filesUnder('').filter((each) => each.endsWith('.log'))) {
      disk.file(path).write(Buffer.alloc(64, 0xff), 30)
      disk.file(path).sync()
    }
  }),
  'lose-wal': step(4, ['one'], (stage, name) => spoil(stage, name).erase('/wal'), 'wal'),
  fill: step(2, ['one'], ({ site }, name) => {
    const { disk } = site.machine(name)
    disk.capacityBytes = disk.usedBytes
  }),

  ...backupSteps,
  ...procedures,
  ...clockSteps,
  'restore-stale': step(3, ['count'], restoreStale, 'topics'),
  ...appendOnlySteps((stage, name, ...operands) => steps[name].run(stage, ...operands)),

  reassign: step(
    5,
    ['one'],
    ({ oracle }, name) => oracle.records.reassign(oracle.serving[0], name),
    'topics',
  ),
  replicas: step(
    5,
    ['count'],
    ({ oracle }, count) => oracle.records.resize(oracle.serving[0], Number(count)),
    'topics',
  ),
  'recreate-topic': step(
    3,
    [],
    ({ oracle }) => oracle.records.create(oracle.serving[0], ['solo']),
    'topics',
  ),

  recover: step(8, ['one', 'source'], (stage, name, source) =>
    stage.operator.recover([name], requestFor(stage, source)),
  ),
  prepare: step(4, ['some', 'source'], (stage, names, source) =>
    stage.operator.recover([...names], requestFor(stage, source), { starts: false }),
  ),
  restrict: step(4, [], ({ site, oracle }) => restrict(site, oracle.serving[0]), 'users'),
  'old-access': step(
    16,
    ['one', 'source'],
    (stage, name, source) =>
      stage.operator.recover([name], { ...requestFor(stage, source), keepsAccess: false }),
    'users',
  ),
  race: step(2, [], ({ site, operator }) => operator.recover(site.names, {})),
  interrupt: step(2, ['one', 'source', 'count'], (stage, name, source, count) =>
    stage.operator.recover([name], requestFor(stage, source), {
      starts: false,
      meanwhile: () => killAfter(stage.site, name, Number(count)),
    }),
  ),
  'interrupt-start': step(2, ['one', 'count'], async ({ site, oracle }, name, count) => {
    site.launch(name)
    await killAfter(site, name, Number(count))
    if (oracle.ledger.disks.get(name).prepared) oracle.ledger.recoveringMs = site.nowMs
  }),

  clone: step(1, ['one'], ({ site }, name) =>
    runTrial(site, site.addMachine('trial', site.machine(name).disk), { from: 'local' }),
  ),
  'boot-copy': step(1, ['one'], async ({ site, oracle }, name) => {
    // Nothing distinguishes a copy that restores or recovers the cluster from the member itself.
    const { keys, prepared } = oracle.ledger.disks.get(name)
    if (prepared || keys.length === 0) return
    const copy = site.addMachine('trial', site.machine(name).disk)
    copy.start(site.flagsOf(name))
    await site.wait(3000)
    copy.kill()
    oracle.ledger.copyMs = site.nowMs
    oracle.records.forkMs = Math.min(oracle.records.forkMs, site.nowMs)
  }),
}

function requestFor({ site, oracle }: Stage, source: string): RecoveryRequest {
  if (source === 'any') return {}
  const timeMs = source === 'time' ? momentToRestore({ site, oracle }) : undefined
  if (timeMs !== undefined) return { to: { kind: 'time', timeMs } }
  if (source !== 'to' && source !== 'time')
    return { from: source as 'local' | 'backup' | 'cluster' }
  const revisions = site.backup.held.map((key) => oracle.ledger.writes.get(key)?.revision ?? 0)
  // The archive's first snapshot has one write per member.
  const revision = Math.max(site.names.length + 2, ...revisions) - 1
  return { to: { kind: 'revision', revision } }
}

/** Returns a disk whose writes no longer count as surviving. */
function spoil({ site, oracle }: Stage, name: string): MachineDisk {
  const { disks } = oracle.ledger
  const { prepared } = disks.get(name)
  site.machine(name).kill()
  oracle.records.forget(name)
  disks.set(name, {
    keys: [],
    prepared: prepared && { hadBackup: prepared.hadBackup, isIdle: prepared.isIdle },
  })
  return site.machine(name).disk
}

/** Counts changes to the disk and the backup, since a kill between two reads leaves the same state. */
async function killAfter(site: Site, name: string, count: number): Promise<void> {
  const machine = site.machine(name)
  const changes = () => machine.disk.changes + site.backup.changes
  const last = changes() + count
  await site.wait(20_000, () => !machine.process || !!machine.member || changes() >= last)
  machine.kill(count % 2 === 0 ? 'power' : 'process')
}

/** Recovers a separate cluster of one member, which must not affect production. */
async function runTrial(site: Site, trial: SimulatedMachine, request: RecoveryRequest) {
  const flags = [...clusterFlags(trial.name, [trial.name]), ...site.commonFlags]
  const { isDone, plan, error } = await site.complete(site.recoverOn(trial, flags, request))
  if (isDone) trial.start(flags)
  await site.wait(5000, () => !trial.process || !!trial.member)
  site.note(
    `  the trial ${trial.member ? 'serves' : `fails: ${trial.failure ?? error ?? plan.reason}`}`,
  )
  trial.kill()
}
