import type { FileSystem } from '../../../base/disk/file-system.js'
import { escapeControls, excerpt } from '../../../base/encoding/quoting.js'
import { nameFile, withSnapshot } from '../../../extras/backup/restore/restore.js'
import { findRecords } from '../../../extras/backup/restore/restore-topics.js'
import { recordsPathOf, SavedTopics } from '../../../topics/backup/index.js'
import { counted, printLine } from '../../output/printing.js'
import { ProgressLine } from '../../output/progress-line.js'
import type { Subcommand } from '../../parsing/subcommands.js'
import type { CommandProcess } from '../../serve/serve.js'
import { keyFileOf } from './key-file.js'
import { withSnapshotFiles } from './snapshot-objects.js'

/** Runs `metastore snapshot status`. */
export async function printStatus(
  command: Subcommand<'snapshot status'>,
  process: CommandProcess,
): Promise<void> {
  const [path = ''] = command.operands
  const progress = new ProgressLine(process.stderr)
  const reading = { keyFile: keyFileOf(command.flags, process), progress, stderr: process.stderr }
  const status = await withSnapshotFiles(path, reading, (files) =>
    readStatus(path, files, progress),
  ).finally(() => progress.clear())
  const lines = command.flags.json ? [JSON.stringify(status)] : linesOf(status)
  for (const line of lines) printLine(process.stdout, line)
}

type Status = Awaited<ReturnType<typeof readStatus>>

/** Verifies a snapshot, and returns what `--json` prints. */
export function readStatus(path: string, files: Pick<FileSystem, 'open'>, progress: ProgressLine) {
  return withSnapshot(
    path,
    async (snapshot) => {
      const onChecked = (changes: number) =>
        progress.show(`checking: ${counted(changes, 'change')}`)
      const { changes, leases, sizeBytes } = await snapshot.check(onChecked).catch(nameFile(path))
      const { revision, compactedRevision, auth, hasChecksum, storageVersion, savedBy } = snapshot
      const topics = await SavedTopics.read(snapshot)
      const records = (await findRecords(path, snapshot, topics, files))?.summary
      return {
        path,
        revision,
        compactedRevision: compactedRevision < 0 ? undefined : compactedRevision,
        changes,
        leases,
        users: auth.users.length,
        sizeBytes,
        savedBy,
        storageVersion,
        checksum: hasChecksum ? 'valid' : 'none',
        topics: topics.count,
        records: records?.records,
        recordsPath: records && recordsPathOf(path),
      }
    },
    files,
  )
}

function linesOf(status: Status): string[] {
  const { compactedRevision, topics, records } = status
  const undeclared = status.savedBy === 'metastore' ? 'none (saved by metastore)' : 'before 3.6'
  const recordsPath = escapeControls(recordsPathOf(status.path))
  const recordsLine =
    records === undefined
      ? `records: left out (${recordsPath} does not exist)`
      : `records: ${records} in ${recordsPath} (checksum valid)`
  return [
    `revision: ${status.revision}`,
    `history: ${compactedRevision === undefined ? 'all' : `from revision ${compactedRevision}`}`,
    `changes: ${status.changes}`,
    `leases: ${status.leases}`,
    `users: ${status.users}`,
    `bytes: ${status.sizeBytes}`,
    `storage version: ${excerpt(status.storageVersion ?? undeclared)}`,
    `checksum: ${status.checksum}`,
    ...(topics > 0 || records !== undefined ? [`topics: ${topics}`, recordsLine] : []),
  ]
}
