import { openTarget } from '../../../archive/target/index.js'
import { systemFileSystem } from '../../../base/disk/file-system.js'
import { quote } from '../../../base/encoding/quoting.js'
import { configurationError } from '../../../base/errors/errors.js'
import { silentLogger } from '../../../base/logging/logger.js'
import { systemClock } from '../../../base/time/clock.js'
import { ProcessRef } from '../../../base/time/process-ref.js'
import { acceptMissingArchive } from '../../../extras/backup/archive-memory.js'
import { chooseRunningTimeline } from '../../../extras/backup/choose-timeline.js'
import { readConfigText, readConfiguration } from '../../../member/configuration/index.js'
import { chooseDefaultDirectory } from '../../../system/default-directory.js'
import { printPreview } from '../../output/dry-run.js'
import { printResult } from '../../output/result.js'
import { serverFlagsIn } from '../../parsing/server-flags.js'
import type { Subcommand } from '../../parsing/subcommands.js'
import type { CommandProcess } from '../../serve/serve.js'
import { stopSignal } from '../shared/client-flags.js'
import { keyFileOf } from './key-file.js'

type Setup = ReturnType<typeof readConfiguration>

/** Runs `metastore accept`. */
export function runAccept(command: Subcommand<'accept'>, process: CommandProcess): Promise<void> {
  const [problem = ''] = command.operands
  if (problem !== 'backup-not-current' && problem !== 'backup-missing') {
    throw configurationError(
      `accept: ${quote(problem)} cannot be accepted; use backup-not-current or backup-missing`,
    )
  }
  const setup = readConfiguration({
    flags: new Map(serverFlagsIn(command.flags)),
    environment: process.env,
    readFile: readConfigText,
    isCommand: true,
  })
  return (problem === 'backup-missing' ? acceptMissing : keepCluster)(setup, command, process)
}

async function keepCluster(
  { configuration }: Setup,
  command: Subcommand<'accept'>,
  process: CommandProcess,
): Promise<void> {
  if (configuration.backups === undefined)
    throw configurationError("accept: pass a member's --config-file or --backup-directory")
  const keyFile = keyFileOf(command.flags, process, configuration)
  const target = await openTarget(configuration.backups.directory, { keyFile })
  const options = { signal: stopSignal(process, ['SIGHUP']), isDryRun: command.flags['dry-run'] }
  const choosing = chooseRunningTimeline(target, systemClock, options)
  const chosen = await new ProcessRef().during(choosing).finally(() => target.close())
  if (chosen === undefined) {
    const action = `make the running cluster current in ${target.locate()}`
    return printPreview({ action, fields: {} }, command, process)
  }
  const { id, end } = chosen
  const line = `Restores now read timeline ${id}, which is at revision ${end.revision}.`
  await printResult([line], { timeline: id, revision: end.revision }, command, process)
}

async function acceptMissing(
  { configuration, hasDefaultDataDirectory }: Setup,
  command: Subcommand<'accept'>,
  process: CommandProcess,
): Promise<void> {
  const dataDirectory = hasDefaultDataDirectory
    ? await chooseDefaultDirectory(configuration, silentLogger)
    : configuration.dataDirectory
  if (dataDirectory === undefined)
    throw configurationError("accept: pass the member's --config-file or --data-dir")
  const isDryRun = command.flags['dry-run']
  await acceptMissingArchive(systemFileSystem, dataDirectory, isDryRun)
  if (isDryRun) {
    const action = 'accept the loss of the earlier backup'
    return printPreview({ action, fields: { dataDirectory } }, command, process)
  }
  const line = 'Accepted the loss of the earlier backup. The problem clears within 10 seconds.'
  await printResult([line], { dataDirectory }, command, process)
}
