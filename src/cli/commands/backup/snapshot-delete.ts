import { isS3Url, openTarget } from '../../../archive/target/index.js'
import { systemFileSystem } from '../../../base/disk/file-system.js'
import { excerpt } from '../../../base/encoding/quoting.js'
import { configurationError, MetastoreError } from '../../../base/errors/errors.js'
import { ProcessRef } from '../../../base/time/process-ref.js'
import { deleteTimeline, planDeletion } from '../../../extras/backup/delete-timeline.js'
import { printPreview } from '../../output/dry-run.js'
import { printResult } from '../../output/result.js'
import type { Subcommand } from '../../parsing/subcommands.js'
import type { CommandProcess } from '../../serve/serve.js'
import { confirm } from '../shared/prompts.js'
import { keyFileOf } from './key-file.js'

/** Runs `metastore snapshot delete`. It handles no signal, because it can be killed at any point. */
export async function runDelete(
  command: Subcommand<'snapshot delete'>,
  process: CommandProcess,
): Promise<void> {
  const { operands, flags } = command
  const { timeline } = flags
  if (!timeline) throw configurationError('snapshot delete: --timeline is required')
  const [location = ''] = operands
  if (!isS3Url(location) && !(await systemFileSystem.exists(location)))
    throw new MetastoreError('backup-not-found', `${excerpt(location)}: no such directory`)
  const target = await openTarget(location, { keyFile: keyFileOf(flags, process) })
  const run = async () => {
    const files = await planDeletion(target, timeline)
    const names = [...files.snapshots, `continuous/${timeline}-*`].join(', ')
    const what = `timeline ${timeline} from ${target.locate()} (${names})`
    const fields = { timeline, snapshots: files.snapshots }
    if (flags['dry-run'])
      return printPreview({ action: `delete ${what}`, fields }, command, process)
    if (!flags.yes) {
      await confirm('snapshot delete', `Permanently delete ${what}?`, process)
      // It may have become current while the question was open.
      await planDeletion(target, timeline)
    }
    await deleteTimeline(target, files)
    await printResult([`Deleted ${what}.`], fields, command, process)
  }
  await new ProcessRef().during(run()).finally(() => target.close())
}
