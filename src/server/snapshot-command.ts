import { readFileSync } from 'node:fs'
import { Command } from 'commander'
import { excerpt } from '../base/quoting.js'
import { configurationError, readInvocation } from './configuration/index.js'
import { printLine } from './printing.js'
import { ProgressLine } from './progress-line.js'
import { nameFile, restoreDataDirectory, withSnapshot } from './restore.js'
import type { CommandProcess } from './serve.js'

const usage = `Usage: metastore snapshot <command>

  save FILE [flags]      write a snapshot of a running server to it
  status FILE            check a snapshot, and print what it holds
  restore FILE [flags]   make the data directory of a new member from it

FILE is a snapshot of metastore or etcd, or the file member/snap/db of an etcd that has stopped.

save takes etcdctl's flags and variables (ETCDCTL_ENDPOINTS and so on):

  --endpoints <urls>         the first one that answers is saved (default: 127.0.0.1:2379)
  --cacert, --cert, --key    authorities to trust, and the client's own certificate and key (PEM)
  --user <name:password>     who calls, where there are users; it needs the role root

restore takes the flags of the server that say who the member is and where its data lives: --name,
--data-dir, --wal-dir, --engine, --initial-cluster, --initial-advertise-peer-urls and
--initial-cluster-token. For a cluster, restore each member from the same file.

  --bump-revision <number>   how much to raise the revision (default: 1000000000). What clients
                             remember of the old cluster is then older than everything in the new
                             one, and history is compacted. 0 keeps revisions and history`

const defaultRaise = 1_000_000_000

/** Runs `metastore snapshot …`. @throws MetastoreError whose message is for the user */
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
    throw configurationError(`snapshot ${excerpt(verb)}: there are save, status and restore`)
  }
  if (path === undefined) throw configurationError(`snapshot ${verb}: needs a file`)
  const excess = stray ?? (verb === 'status' ? flags[0] : undefined)
  if (excess !== undefined)
    throw configurationError(`snapshot ${verb}: ${excerpt(excess)} has no meaning`)
  if (verb === 'status') {
    const text = await describe(path, progress).finally(() => progress.clear())
    stdout.write(`${text}\n`)
    return
  }
  const readFile = (file: string) => readFileSync(file, 'utf8')
  const invocation = readInvocation({ words: flags, environment: env, readFile })
  if (invocation.kind !== 'serve') throw configurationError('--version: has no meaning here')
  const { configuration } = invocation
  const raise = Number(bumpRevision ?? defaultRaise)
  if (!Number.isSafeInteger(raise) || raise < 0) {
    throw configurationError(
      `--bump-revision: ${excerpt(bumpRevision ?? '')} is no whole number from 0 on`,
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
    const history = compactedRevision < 0 ? 'all' : `from revision ${compactedRevision} on`
    return [
      `revision: ${revision}`,
      `history: ${history}`,
      `changes: ${changes}`,
      `leases: ${leases}`,
      `users: ${auth.users.length}`,
      `bytes: ${sizeBytes}`,
      `storage version: ${excerpt(storageVersion)}`,
      `checksum: ${hasChecksum ? 'right' : 'none'}`,
    ].join('\n')
  })
}
