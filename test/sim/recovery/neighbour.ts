// Rule 18: an unrelated cluster that is given production's backup URL neither gets its data nor harms its backup.

import { clusterFlags, SimulatedMachine } from '../world/machine.js'
import { SimulatedNetwork } from '../world/network.js'
import { writtenRange } from './backup.js'
import { restoreFrom } from './backup-restore.js'
import { isHealthy } from './moved-backup.js'
import { loopbackHostOf, type Site } from './site.js'
import type { Stage } from './step.js'

const rule = 18
const ownKey = 'k-neighbour'
const scheduled = ['--backup-continuous=false', '--backup-every=2s', '--backup-keep=1']
/** What `stranger` chooses from. */
const strangerFlags = [
  [],
  scheduled,
  ['--initial-cluster-token=other'],
  ['--restore-if-empty=false'],
]

/** Has production's names and addresses, as in another namespace. Only a running production tells the two apart. */
export async function startTwin(stage: Stage): Promise<void> {
  if (!(await isHealthy(stage))) return
  const { site } = stage
  const members = site.names.map((name) => ({
    host: site.machine(name).name,
    flags: site.flagsOf(name),
  }))
  await visit(stage, members)
}

/** Has other names, and loopback addresses. */
export async function startStranger(stage: Stage, count: string): Promise<void> {
  const { site, oracle } = stage
  await site.backup.audit()
  // A target that shows nothing of production is free for anyone.
  if (site.backup.losses > 0 || site.backup.held.length === 0) return
  const chosen = strangerFlags[Number(count) % strangerFlags.length]
  // Under an earlier stranger's names, it would be that cluster after the loss of its disks.
  const prefix = `other${Math.floor(site.nowMs)}`
  const list = site.names.map((name) => `${prefix}-${name}=http://${loopbackHostOf(name)}:2380`)
  const members = site.names.map((name) => {
    const host = loopbackHostOf(name)
    const backup = site.flagsOf(name).filter((flag) => /^--backup-(directory|key)/.test(flag))
    const identity = [`--name=${prefix}-${name}`, `--initial-cluster=${list}`]
    const flags = [...clusterFlags(host, []), ...site.commonFlags, ...identity, ...backup]
    return { host, flags: [...flags, ...chosen] }
  })
  const obstacle = await visit(stage, members)
  if (obstacle !== undefined && chosen === scheduled && site.backup.access === 'working')
    oracle.report(rule, 'a cluster with scheduled snapshots cannot share the target', obstacle)
}

interface Neighbour {
  readonly host: string
  readonly flags: readonly string[]
}

/** Runs the members on empty disks, and writes through them. Returns why they do not serve. */
async function visit({ site, oracle }: Stage, members: Neighbour[]): Promise<string | undefined> {
  const { backup, cluster } = site
  const uploads = new Set<string>()
  let hasOverwritten = false
  const { onChangeRequest } = cluster.bucket
  cluster.bucket.onChangeRequest = (host, change, name) => {
    if (host !== 'neighbour') return
    if (!cluster.bucket.objects.has(name)) uploads.add(name)
    if (uploads.has(name)) return
    hasOverwritten = true
    if (change === 'delete') oracle.report(rule, "a cluster deletes another's file", name)
  }
  const machines = launch(site, members)
  await site.wait(
    20_000,
    () => machines.some(({ process }) => !process) || machines.every(({ member }) => member),
  )
  const failure = machines.find((each) => each.failure)?.failure?.message
  const store = machines[0].member && machines[0].port.services.store
  if (store) {
    await site.attempt(store.put({ key: Buffer.from(ownKey) }), 5000)
    const all = { key: Buffer.of(0), rangeEnd: Buffer.of(0), serializable: true }
    const { kvs = [] } = (await site.attempt(store.range(all), 5000)) ?? {}
    const taken = kvs.filter(({ key }) => oracle.ledger.writes.has(String(key)))
    if (taken.length > 0) oracle.report(rule, "a cluster serves another's keys", `${taken[0].key}`)
    await site.wait(7000)
  }
  site.note(`  the neighbour ${store ? 'serves' : `does not serve: ${failure ?? 'it waits'}`}`)
  for (const machine of machines) machine.kill()
  cluster.bucket.onChangeRequest = onChangeRequest
  await backup.audit()
  // Production keeps writing, and what it does to its own backup is for the other rules.
  const restoresWithoutUploads = async () =>
    (await restoreFrom(backup.reader([], uploads), writtenRange)).keys.length > 0
  const isSpoiled = backup.held.length === 0 && (hasOverwritten || (await restoresWithoutUploads()))
  if (isSpoiled || backup.held.includes(ownKey))
    oracle.report(rule, "a cluster takes over another's backup", `${backup.restored.error ?? ''}`)
  return store ? undefined : (failure ?? 'it waits')
}

/** The machines have a network of their own, and share only the bucket with production. */
function launch({ cluster, backup }: Site, members: Neighbour[]): SimulatedMachine[] {
  const { clock } = cluster
  const { random } = cluster.network
  const bucket = { connect: (_, process) => cluster.bucket.connect('neighbour', process) }
  const world = { clock, random, network: new SimulatedNetwork(clock, random), bucket }
  return members.map(({ host, flags }) => {
    const machine = new SimulatedMachine(world, host, { onLog: () => {} })
    backup.giveKeys(machine.disk)
    machine.start(flags)
    return machine
  })
}
