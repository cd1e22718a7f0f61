import { defaultRaise } from '../../../src/extras/backup/restore/restore.js'
import { restoreFromArchive } from '../../../src/extras/backup/restore/restore-archive.js'
import { bucketUrl } from '../world/bucket.js'
import { configurationOf, type SimulatedMachine } from '../world/machine.js'

/** Runs `snapshot restore --from` on a machine. Returns undefined if it is killed. */
export function runRestore(machine: SimulatedMachine, flags: readonly string[], timeline?: string) {
  return machine.runCommand(async (environment) => {
    const restored = await restoreFromArchive({
      environment,
      configuration: configurationOf(flags),
      raisedBy: defaultRaise,
      target: await environment.openBackupTarget(bucketUrl),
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
