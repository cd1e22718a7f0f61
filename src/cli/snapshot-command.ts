import { readFileSync } from 'node:fs'
import { configurationError } from '../base/errors.js'
import { excerpt } from '../base/quoting.js'
import { readConfiguration } from '../member/configuration/index.js'
import { nameFile, restoreDataDirectory, withSnapshot } from '../member/restore.js'
import type { Subcommand } from './command-line.js'
import { counted, printLine } from './printing.js'
import { ProgressLine } from './progress-line.js'
import type { CommandProcess } from './serve.js'

const defaultRaise = 1_000_000_000

/** Runs `metastore snapshot status`. */
export async function printStatus(command: Subcommand, process: CommandProcess): Promise<void> {
  const [path = ''] = command.operands
  const progress = new ProgressLine(process.stderr)
  const text = await describe(path, progress).finally(() => progress.clear())
  process.stdout.write(`${text}\n`)
}

/** Runs `metastore snapshot restore`. */
export async function restoreSnapshot(
  { operands: [path = ''], flags }: Subcommand,
  { env, stdout, stderr }: CommandProcess,
): Promise<void> {
  const progress = new ProgressLine(stderr)
  const readFile = (file: string) => readFileSync(file, 'utf8')
  const { configuration } = readConfiguration({ flags, environment: env, readFile })
  const bumpRevision = flags.get('bump-revision')
  const raise = Number(bumpRevision ?? defaultRaise)
  if (!Number.isSafeInteger(raise) || raise < 0) {
    throw configurationError(
      `--bump-revision: must be a non-negative integer, not ${excerpt(bumpRevision ?? '')}`,
    )
  }
  const onRestored = (changes: number) => progress.show(`restoring: ${counted(changes, 'change')}`)
  const { revision, changes, leases } = await restoreDataDirectory({
    path,
    configuration,
    raisedBy: raise,
    onRestored,
  }).finally(() => progress.clear())
  const { dataDirectory, name } = configuration
  printLine(
    stdout,
    `restored ${counted(changes, 'change')} and ${counted(leases, 'lease')} for member ${name} into ${dataDirectory}`,
  )
  printLine(stdout, `revision ${revision}`)
}

function describe(path: string, progress: ProgressLine): Promise<string> {
  return withSnapshot(path, async (snapshot) => {
    const onChecked = (changes: number) => progress.show(`checking: ${counted(changes, 'change')}`)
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
