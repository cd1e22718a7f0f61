// Rule 17: whatever has happened since its removal, a machine gets back in only through `member add`.

import { vi } from 'vitest'
import * as admission from '../../../src/extras/recovery/ancestry/admission.js'
import type { RecoveryRequest } from '../../../src/extras/recovery/recover/recover.js'
import type { ExplorerBug } from '../run/exploration.js'
import { clusterFlags, peerUrlOf } from '../world/machine.js'
import type { MachineDisk } from '../world/machine-disk.js'
import type { Site } from './site.js'
import type { Stage } from './step.js'

interface Removed {
  readonly host: string
  readonly disk: MachineDisk
}

/** Longer than a member waits before it asks to be added. */
const tryMs = 8000
const removed = new WeakMap<Site, Map<string, Removed>>()

/** Keeps what is left on a machine whose member the operator has removed. */
export function noteRemoval(site: Site, name: string): void {
  const { name: host, disk } = site.machine(name)
  const machine = { host, disk: site.cluster.copyOf(disk) }
  removed.set(site, (removed.get(site) ?? new Map()).set(name, machine))
}

type RunStep = (name: string, ...operands: string[]) => Promise<void>

/** Call once the cluster is healthy. Each removed machine tries the manual's ways to join. */
export async function checkRemoved(stage: Stage, seed: number, run: RunStep): Promise<void> {
  const { site } = stage
  if (!isHealthy(stage)) return
  // Few scenarios remove a member themselves.
  const latest = seed % 4 === 2 ? await removeAndRestore(stage, seed, run) : undefined
  if (!isHealthy(stage)) return
  for (const [name, machine] of removed.get(site) ?? [])
    if (!site.names.includes(name)) await tryToReturn(stage, name, machine, name === latest)
}

function isHealthy({ site, oracle }: Stage): boolean {
  return oracle.violations.size === 0 && oracle.serving.length === site.names.length
}

/** Removes a member, and restores a copy that has the removal. Returns the member's name. */
async function removeAndRestore({ site, oracle, operator }: Stage, seed: number, run: RunStep) {
  // A replacement needs a quorum among the rest.
  if (site.names.length === 3) await run('grow')
  await operator.finish()
  const last = site.names.at(-1)
  if (site.names.length < 3) return undefined
  await run('shrink', last)
  await site.wait(6000)
  if (site.has('backup') && seed % 8 === 2) await run('restore-archive')
  else for (const name of ['snapshot', 'restore-file']) await run(name)
  await site.settle()
  await oracle.observe()
  await operator.finish()
  return last
}

/** @param isOnRecord whether no restore can have lost the removal */
async function tryToReturn(
  { site, oracle }: Stage,
  name: string,
  { host, disk }: Removed,
  isOnRecord: boolean,
) {
  const machine = site.cluster.machine(host)
  const [first] = site.names
  const others = site.flagsOf(first).findLast((flag) => flag.startsWith('--initial-cluster='))
  const flags = [
    ...clusterFlags(host, [host]),
    ...site.commonFlags,
    `--name=${name}`,
    `${others},${name}=${peerUrlOf(host)}`,
    '--initial-cluster-state=existing',
    '--auto-replace',
  ]
  const attempt = async (way: string, ...extra: string[]) => {
    machine.start([...flags, ...extra])
    await site.wait(tryMs, () => !machine.process)
    site.note(`  the removed ${name} tries ${way}: ${machine.failure?.message.split('\n')[0]}`)
    machine.kill()
    const members = (await site.attempt(site.store(first)?.members(), 5000)) ?? []
    if (members.some(({ peerUrls }) => peerUrls.includes(peerUrlOf(host))))
      oracle.report(17, 'a removed machine rejoins', `${name}, with ${way}`)
  }
  const recover = (request: RecoveryRequest) =>
    site.complete(site.recoverOn(machine, flags, request))
  machine.disk = site.cluster.copyOf(disk)
  await recover({ from: 'cluster' })
  await attempt('recover on its old data')
  machine.wipeDisk()
  await recover({})
  await attempt('recover on an empty disk')
  if (site.names.length < 3) return
  const down = site.names.at(-1)
  await site.stop([down])
  await site.wait(4000)
  machine.wipeDisk()
  await attempt('--replace', `--replace=${down}`)
  if (!isOnRecord) return
  machine.wipeDisk()
  const moved = others.replace(peerUrlOf(site.machine(down).name), peerUrlOf(host))
  await attempt(
    `--replace as ${down} after a restore`,
    `--replace=${down}`,
    `--name=${down}`,
    moved,
  )
}

export const removalBugs: readonly ExplorerBug[] = [
  {
    name: 'a cluster expects the members that it has removed',
    steps: '5: shrink c, blackout, recover a local',
    violation: 'rule 17, a removed machine rejoins',
    inject: () => {
      const { expectedMachines } = admission
      const removed = { name: 'c', peerUrls: [peerUrlOf('c')] }
      return vi
        .spyOn(admission, 'expectedMachines')
        .mockImplementation((...given) => [...expectedMachines(...given), removed])
    },
  },
]
