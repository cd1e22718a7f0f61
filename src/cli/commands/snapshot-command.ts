import { escapeControls, excerpt } from '../../base/encoding/quoting.js'
import { configurationError } from '../../base/errors/errors.js'
import { nameFile, restoreDataDirectory, withSnapshot } from '../../member/backup/restore.js'
import { findRecords } from '../../member/backup/restore-topics.js'
import {
  checkInitialCluster,
  readConfigText,
  readConfiguration,
} from '../../member/configuration/index.js'
import { system } from '../../member/system/index.js'
import { recordsPathOf, SavedTopics } from '../../topics/backup/index.js'
import { counted, printLine, printProblem } from '../output/printing.js'
import { ProgressLine } from '../output/progress-line.js'
import type { Subcommand } from '../parsing/command-definition.js'
import type { CommandProcess } from '../serve/serve.js'

const defaultRaise = 1_000_000_000

/** Runs `metastore snapshot status`. */
export async function printStatus(command: Subcommand, process: CommandProcess): Promise<void> {
  const [path = ''] = command.operands
  const progress = new ProgressLine(process.stderr)
  const status = await readStatus(path, progress).finally(() => progress.clear())
  const lines = command.flags.has('json') ? [JSON.stringify(status)] : linesOf(status)
  for (const line of lines) printLine(process.stdout, line)
}

/** Runs `metastore snapshot restore`. */
export async function restoreSnapshot(
  { operands: [path = ''], flags }: Subcommand,
  { env, stdout, stderr }: CommandProcess,
): Promise<void> {
  const progress = new ProgressLine(stderr)
  const { configuration } = readConfiguration({ flags, environment: env, readFile: readConfigText })
  await checkInitialCluster(configuration, { clock: system.clock, lookUp: system.network.lookUp })
  const bumpRevision = flags.get('bump-revision')
  const raise = Number(bumpRevision ?? defaultRaise)
  if (!Number.isSafeInteger(raise) || raise < 0) {
    throw configurationError(
      `--bump-revision: must be a non-negative integer, not ${excerpt(bumpRevision ?? '')}`,
    )
  }
  const onRestored = (changes: number) => progress.show(`restoring: ${counted(changes, 'change')}`)
  const { revision, changes, leases, topics, records } = await restoreDataDirectory({
    path,
    configuration,
    raisedBy: raise,
    onRestored,
  }).finally(() => progress.clear())
  const { dataDirectory, name } = configuration
  if (flags.has('json')) {
    const recordsFields = { records: records?.records, recordsPath: records?.path }
    const result = { name, dataDirectory, revision, changes, leases, topics, ...recordsFields }
    printLine(stdout, JSON.stringify(result))
  } else {
    printLine(
      stdout,
      `restored ${counted(changes, 'change')} and ${counted(leases, 'lease')} for member ${name} into ${dataDirectory}`,
    )
    if (records !== undefined) {
      printLine(
        stdout,
        `restored ${counted(records.records, 'record')} in ${counted(topics, 'topic')} from ${records.path}`,
      )
    }
    printLine(stdout, `revision ${revision}`)
  }
  if (records === undefined && topics > 0) {
    printProblem(
      stderr,
      `the records of ${counted(topics, 'topic')} are left out because ${recordsPathOf(path)} does not exist; partitions start empty`,
    )
  }
}

type Status = Awaited<ReturnType<typeof readStatus>>

/** Verifies a snapshot, and returns what `--json` prints. */
function readStatus(path: string, progress: ProgressLine) {
  return withSnapshot(path, async (snapshot) => {
    const onChecked = (changes: number) => progress.show(`checking: ${counted(changes, 'change')}`)
    const { changes, leases, sizeBytes } = await snapshot.check(onChecked).catch(nameFile(path))
    const { revision, compactedRevision, auth, hasChecksum, storageVersion, savedBy } = snapshot
    const topics = await SavedTopics.read(snapshot)
    const records = (await findRecords(path, snapshot, topics))?.summary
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
  })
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
