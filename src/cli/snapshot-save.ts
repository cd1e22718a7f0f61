import { systemFileSystem } from '../base/file-system.js'
import { ProcessRef } from '../base/process-ref.js'
import { readSnapshot } from '../client/index.js'
import { writeSnapshotFile } from '../store/backup/index.js'
import { ClientFlags, stopSignal } from './client-flags.js'
import type { Subcommand } from './command-line.js'
import { counted, printLine } from './printing.js'
import { ProgressLine } from './progress-line.js'
import type { CommandProcess } from './serve.js'

/**
 * Runs `metastore snapshot save`.
 * @throws MetastoreError with a user-facing message
 */
export async function saveSnapshot(command: Subcommand, process: CommandProcess): Promise<void> {
  const [path = ''] = command.operands
  const flags = new ClientFlags(command.flags, process.env)
  const progress = new ProgressLine(process.stderr)
  // Client sockets do not keep the process alive.
  const saving = new ProcessRef().during(
    writeSnapshotFile({
      files: systemFileSystem,
      path,
      responses: readSnapshot(flags.endpoints(), flags.connectOptions(), stopSignal(process)),
      onProgress: (writtenBytes, totalBytes) => progress.showBytes(writtenBytes, totalBytes),
    }),
  )
  const { revision, changes, leases } = await saving.finally(() => progress.clear())
  printLine(
    process.stdout,
    `saved revision ${revision} with ${counted(changes, 'change')} and ${counted(leases, 'lease')} to ${path}`,
  )
}
