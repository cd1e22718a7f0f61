import { restoreFromFile } from '../../../src/extras/backup/restore/restore-file.js'
import { defaultRaise } from '../../../src/extras/backup/restore/restored-revision.js'
import type { SimulatedBucket } from '../world/bucket.js'
import { configurationOf, type SimulatedMachine } from '../world/machine.js'

/** The newest snapshot file in a bucket. */
export function newestSnapshot({ objects }: SimulatedBucket): Buffer {
  return objects.get([...objects.keys()].sort().findLast((name) => name.endsWith('.db')))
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
