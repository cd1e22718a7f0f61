import { defaultRaise } from '../../../src/extras/backup/restore/restore.js'
import { restoreFromArchive } from '../../../src/extras/backup/restore/restore-archive.js'
import { restoreFromFile } from '../../../src/extras/backup/restore/restore-file.js'
import { bucketUrl } from '../world/bucket.js'
import { configurationOf, type SimulatedMachine } from '../world/machine.js'

/** Runs `snapshot restore --from` on a machine. Returns undefined if it is killed. */
export function runRestore(
  machine: SimulatedMachine,
  flags: readonly string[],
  { timeline, keyFile }: { timeline?: string; keyFile?: string } = {},
) {
  return machine.runCommand(async (environment) => {
    const restored = await restoreFromArchive({
      environment,
      configuration: configurationOf(flags),
      raisedBy: defaultRaise,
      target: await environment.openBackupTarget(bucketUrl, {
        keyFile,
        files: machine.disk,
        random: environment.random,
      }),
      timeline,
      point: { kind: 'latest' },
      relativeText: undefined,
      signal: undefined,
      onProgress: () => {},
    })
    await restored.planned.finish?.()
    return restored
  })
}

/** Copies a snapshot to a machine, and runs `snapshot restore` on it. Returns undefined if it is killed. */
export function runFileRestore(
  machine: SimulatedMachine,
  flags: readonly string[],
  snapshot: Buffer,
  raisedBy = defaultRaise,
) {
  const path = '/backup.db'
  machine.disk.restore(path, new Map([[path, snapshot]]))
  const options = { path, configuration: configurationOf(flags), raisedBy, onRestored: () => {} }
  return machine.runCommand((environment) =>
    restoreFromFile({ ...options, environment }, machine.disk),
  )
}
