import { defaultRaise } from '../../../src/extras/backup/restore/restore.js'
import { restoreFromFile } from '../../../src/extras/backup/restore/restore-file.js'
import { recordsPathOf } from '../../../src/topics/backup/index.js'
import { runRestore } from '../archive/restore-command.js'
import { Violation } from '../check/violation.js'
import { configurationOf, dataDirectory, type SimulatedMachine } from '../world/machine.js'
import { type Archived, fullyArchived } from './archived.js'
import type { Site } from './site.js'
import type { Kept, Workload } from './workload.js'

/** Resolves with undefined if it is killed. */
type Command = (machine: SimulatedMachine, flags: readonly string[]) => Promise<unknown>

/** Runs `snapshot restore --from` for every member. */
export function restoreBackup(site: Site, workload: Workload, backup: Archived): Promise<void> {
  return restoreMembers(site, workload, backup, async (machine, flags) => {
    const result = await runRestore(machine, flags)
    if (result && result.replayed.timeline !== backup.timeline)
      throw new Violation(`restored ${result.replayed.timeline}, not ${backup.timeline}`)
    return result
  })
}

/** Runs `snapshot restore` for every member, on a file that says nothing about the archive. */
export async function restoreFile(site: Site, workload: Workload): Promise<void> {
  const path = '/backup.db'
  const { files, kept } = await (workload.hasTopic ? copyBackup : saveBackup)(site, workload, path)
  await restoreMembers(site, workload, kept, (machine, flags) => {
    for (const name of files.keys()) machine.disk.restore(name, files)
    const options = { path, configuration: configurationOf(flags), raisedBy: defaultRaise }
    return machine.runCommand((environment) =>
      restoreFromFile({ ...options, environment, onRestored: () => {} }, machine.disk),
    )
  })
}

function saveBackup(site: Site, _: Workload, path: string) {
  return site.retry('a snapshot is saved', async () => {
    const { store } = site.servicesOf()
    const { header } = await store.range({ key: Buffer.of(0) })
    const chunks: Buffer[] = []
    for await (const { blob } of store.snapshot({})) chunks.push(Buffer.from(blob))
    const kept: Kept = { revision: header.revision, isCompacted: true, hasRecord: () => false }
    return { files: new Map([[path, Buffer.concat(chunks)]]), kept }
  })
}

/** Takes the next scheduled backup, which has the topic's records. */
async function copyBackup(site: Site, workload: Workload, path: string) {
  const revision = await workload.put()
  for (;;) {
    const backup = await fullyArchived(site, workload)
    const { snapshot, position } = backup.bases.at(-1)
    if (position.revision < revision) continue
    const { objects } = site.cluster.bucket
    const files = new Map([
      [path, objects.get(snapshot)],
      [recordsPathOf(path), objects.get(recordsPathOf(snapshot))],
    ])
    return { files, kept: { ...backup, revision: position.revision } }
  }
}

/** Runs `command` for each member, and again if a crash interrupts it. */
async function restoreMembers(site: Site, workload: Workload, kept: Kept, command: Command) {
  const { cluster } = site
  const names = [...site.names]
  site.note(`the operator restores ${names}`)
  for (const name of names) site.discard(name)
  workload.acceptLoss(kept)
  // The manual recommends a new token, but does not require one.
  if (site.below(2) === 0) site.flags.push(`--initial-cluster-token=restored-${kept.revision}`)
  for (const name of names) {
    const flags = [...site.flagsOf(name), ...site.settings.listing(names)]
    const machine = cluster.machine(name)
    const restore = () => cluster.complete(command(machine, flags))
    const crash = cluster.clock.schedule(site.below(2000), () => {
      if (machine.disk.has(`${dataDirectory}/member.json`)) return
      site.note(`the restore of ${name} is interrupted`)
      machine.kill(site.pick(['process', 'power']))
    })
    const result = await restore()
    crash.cancel()
    if (result === undefined) await restore()
  }
  for (const name of names) for (const set of [site.names, site.intact]) set.add(name)
  site.risk()
  for (const name of names) await site.ready(name)
}
