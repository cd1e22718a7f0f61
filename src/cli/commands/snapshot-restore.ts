import { isS3Url } from '../../archive/target/index.js'
import { excerpt } from '../../base/encoding/quoting.js'
import { configurationError } from '../../base/errors/errors.js'
import { checkedTarget, restoreDataDirectory } from '../../member/backup/restore.js'
import {
  checkInitialCluster,
  readConfigText,
  readConfiguration,
} from '../../member/configuration/index.js'
import { system } from '../../member/system/index.js'
import { recordsPathOf } from '../../topics/backup/index.js'
import { counted } from '../output/printing.js'
import { ProgressLine } from '../output/progress-line.js'
import type { Subcommand } from '../parsing/command-definition.js'
import type { CommandProcess } from '../serve/serve.js'
import { printReport, type RestoreReport, type RestoreRequest } from './restore-report.js'
import { withSnapshotFiles } from './snapshot-objects.js'

const defaultRaise = 1_000_000_000

/** Runs `metastore snapshot restore`. */
export async function restoreSnapshot(command: Subcommand, process: CommandProcess): Promise<void> {
  const { flags } = command
  const path = pathOf(command)
  const progress = new ProgressLine(process.stderr)
  const sources = { flags, environment: process.env, readFile: readConfigText }
  const { configuration } = readConfiguration(sources)
  await checkInitialCluster(configuration, { clock: system.clock, lookUp: system.network.lookUp })
  const request = { configuration, raisedBy: raiseOf(command), progress }
  const restoring =
    path === undefined
      ? (await import('./archive-restore.js')).restoreArchive(command, request, process)
      : restoreFile(path, request)
  const report = await restoring.finally(() => progress.clear())
  printReport(report, configuration, flags.has('json'), process)
}

/** Returns undefined with `--from`. */
function pathOf({ operands: [path], flags }: Subcommand): string | undefined {
  const fail = (problem: string) => configurationError(`snapshot restore: ${problem}`)
  if (flags.has('from')) {
    if (path !== undefined) throw fail('give a file or --from, not both')
    if (flags.get('from') === '') throw fail('--from needs a directory or s3://BUCKET/PREFIX')
    return undefined
  }
  const stray = ['to', 'timeline'].find((name) => flags.has(name))
  if (stray !== undefined) throw fail(`--${stray} needs --from`)
  if (path === undefined) throw fail('missing file name')
  return path
}

function raiseOf({ flags }: Subcommand): number {
  const text = flags.get('bump-revision')
  const raise = Number(text ?? defaultRaise)
  if (Number.isSafeInteger(raise) && raise >= 0) return raise
  throw configurationError(
    `--bump-revision: must be a non-negative integer, not ${excerpt(text ?? '')}`,
  )
}

async function restoreFile(path: string, request: RestoreRequest): Promise<RestoreReport> {
  const onRestored = (changes: number) =>
    request.progress.show(`restoring: ${counted(changes, 'change')}`)
  // Fails before a long download.
  if (isS3Url(path)) await checkedTarget(request)
  const restored = await withSnapshotFiles(path, request.progress, (files) =>
    restoreDataDirectory({ ...request, path, onRestored }, files),
  )
  return { ...restored, recordsPath: recordsPathOf(path) }
}
