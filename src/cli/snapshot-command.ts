import { readFileSync } from 'node:fs'
import { Command } from 'commander'
import { excerpt } from '../base/quoting.js'
import { configurationError, readInvocation } from '../member/configuration/index.js'
import { nameFile, restoreDataDirectory, withSnapshot } from '../member/restore.js'
import { printLine } from './printing.js'
import { ProgressLine } from './progress-line.js'
import type { CommandProcess } from './serve.js'

export const usage = `Usage: metastore snapshot <command>

  save FILE [flags]      Save a snapshot of a running server
  status FILE            Verify a snapshot and print a summary
  restore FILE [flags]   Create a new member's data directory from a snapshot

FILE is a metastore or etcd snapshot, or the member/snap/db file of a stopped etcd.

save accepts these etcdctl flags and their environment variables (such as ETCDCTL_ENDPOINTS):
  --endpoints <urls>         Endpoints; the first to respond is used (default: 127.0.0.1:2379)
  --cacert <path>            CA certificates (PEM) for verifying the server
  --cert, --key <path>       Client certificate and private key (PEM)
  --user <name:password>     Credentials, if authentication is enabled; requires the root role
  --password <password>      Password, if --user has only a name

restore accepts the server flags for member identity and data location: --name, --data-dir,
--wal-dir, --engine, --initial-cluster, --initial-advertise-peer-urls and --initial-cluster-token.
To restore a cluster, restore every member from the same file.
  --bump-revision <number>   Amount to add to the revision (default: 1000000000), so that revisions
                             cached by clients are older than any in the new cluster. History is
                             compacted. 0 preserves revisions and history`

const defaultRaise = 1_000_000_000

/**
 * Runs `metastore snapshot`.
 * @throws MetastoreError with a user-facing message
 */
export async function runSnapshotCommand(
  words: readonly string[],
  process: CommandProcess,
): Promise<void> {
  if (words[0] === 'save' && !words.some((word) => word === '--help' || word === '-h')) {
    const { saveSnapshot } = await import('./snapshot-save.js')
    await saveSnapshot(words.slice(1), process)
    return
  }
  const { env, stdout } = process
  const progress = new ProgressLine(process.stderr)
  const command = new Command()
    .option('--bump-revision <number>')
    .option('-h, --help')
    .helpOption(false)
  const { operands, unknown: flags } = command.parseOptions([...words])
  const { help, bumpRevision } = command.opts<{ help?: boolean; bumpRevision?: string }>()
  const [verb, path, stray] = operands
  if (help === true || verb === undefined) {
    stdout.write(`${usage}\n`)
    return
  }
  if (!['status', 'restore'].includes(verb)) {
    throw configurationError(
      `snapshot ${excerpt(verb)}: unknown command (expected save, status or restore)`,
    )
  }
  if (path === undefined) throw configurationError(`snapshot ${verb}: missing file name`)
  const excess = stray ?? (verb === 'status' ? flags[0] : undefined)
  if (excess !== undefined)
    throw configurationError(`snapshot ${verb}: unexpected argument ${excerpt(excess)}`)
  if (verb === 'status') {
    const text = await describe(path, progress).finally(() => progress.clear())
    stdout.write(`${text}\n`)
    return
  }
  const readFile = (file: string) => readFileSync(file, 'utf8')
  const invocation = readInvocation({ words: flags, environment: env, readFile })
  if (invocation.kind !== 'serve')
    throw configurationError('snapshot restore: unexpected argument --version')
  const { configuration } = invocation
  const raise = Number(bumpRevision ?? defaultRaise)
  if (!Number.isSafeInteger(raise) || raise < 0) {
    throw configurationError(
      `--bump-revision: must be a non-negative integer, not ${excerpt(bumpRevision ?? '')}`,
    )
  }
  const onRestored = (changes: number) => progress.show(`restoring: ${changes} changes`)
  const { revision, changes, leases } = await restoreDataDirectory({
    ...{ path, configuration, raisedBy: raise, onRestored },
  }).finally(() => progress.clear())
  const { dataDirectory, name } = configuration
  printLine(
    stdout,
    `restored ${changes} changes and ${leases} leases for member ${name} into ${dataDirectory}`,
  )
  printLine(stdout, `revision ${revision}`)
}

function describe(path: string, progress: ProgressLine): Promise<string> {
  return withSnapshot(path, async (snapshot) => {
    const onChecked = (changes: number) => progress.show(`checking: ${changes} changes`)
    const { changes, leases, sizeBytes } = await snapshot.check(onChecked).catch(nameFile(path))
    const { revision, compactedRevision, auth, hasChecksum } = snapshot
    const { storageVersion = 'before 3.6' } = snapshot
    const history = compactedRevision < 0 ? 'all' : `from revision ${compactedRevision}`
    return [
      `revision: ${revision}`,
      `history: ${history}`,
      `changes: ${changes}`,
      `leases: ${leases}`,
      `users: ${auth.users.length}`,
      `bytes: ${sizeBytes}`,
      `storage version: ${excerpt(storageVersion)}`,
      `checksum: ${hasChecksum ? 'valid' : 'none'}`,
    ].join('\n')
  })
}
