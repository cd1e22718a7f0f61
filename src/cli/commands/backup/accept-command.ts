import { openTarget } from '../../../archive/target/index.js'
import { systemFileSystem } from '../../../base/disk/file-system.js'
import { quote } from '../../../base/encoding/quoting.js'
import { configurationError } from '../../../base/errors/errors.js'
import { silentLogger } from '../../../base/logging/logger.js'
import { systemClock } from '../../../base/time/clock.js'
import { ProcessRef } from '../../../base/time/process-ref.js'
import { acceptMissingArchive } from '../../../extras/backup/archive-memory.js'
import { chooseRunningTimeline } from '../../../extras/backup/choose-timeline.js'
import { planForgetting } from '../../../extras/recovery/fence/forget-rehearsal.js'
import { readConfigText, readConfiguration } from '../../../member/configuration/index.js'
import { acceptedMarkers, Markers } from '../../../member/data-directory/markers.js'
import { chooseDefaultDirectory } from '../../../system/default-directory.js'
import { printPreview } from '../../output/dry-run.js'
import { printResult } from '../../output/result.js'
import { serverFlagsIn } from '../../parsing/server-flags.js'
import type { Subcommand } from '../../parsing/subcommands.js'
import type { CommandProcess } from '../../serve/serve.js'
import { stopSignal } from '../shared/client-flags.js'
import { confirm } from '../shared/prompts.js'
import { keyFileOf } from './key-file.js'

type Setup = ReturnType<typeof readConfiguration>

type Accept = (
  setup: Setup,
  command: Subcommand<'accept'>,
  process: CommandProcess,
) => Promise<void>

const problems = new Map<string, Accept>([
  ['backup-not-current', keepCluster],
  ['backup-missing', acceptMissing],
  ['recovery-ignored', forgetRehearsal],
  ...Object.keys(acceptedMarkers).map((problem) => [problem, removeMarkers] as const),
])

/** Runs `metastore accept`. */
export function runAccept(command: Subcommand<'accept'>, process: CommandProcess): Promise<void> {
  const [problem = ''] = command.operands
  const accept = problems.get(problem)
  if (accept === undefined) {
    const known = [...problems.keys()].join(', ')
    throw configurationError(`accept: ${quote(problem)} cannot be accepted; use one of ${known}`)
  }
  const setup = readConfiguration({
    flags: new Map(serverFlagsIn(command.flags)),
    environment: process.env,
    readFile: readConfigText,
    isCommand: true,
  })
  return accept(setup, command, process)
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

async function dataDirectoryOf({ configuration, hasDefaultDataDirectory }: Setup): Promise<string> {
  const dataDirectory = hasDefaultDataDirectory
    ? await chooseDefaultDirectory(configuration, silentLogger)
    : configuration.dataDirectory
  if (dataDirectory !== undefined) return dataDirectory
  throw configurationError("accept: pass the member's --config-file or --data-dir")
}

async function removeMarkers(
  setup: Setup,
  command: Subcommand<'accept'>,
  process: CommandProcess,
): Promise<void> {
  const problem = command.operands[0] as keyof typeof acceptedMarkers
  const dataDirectory = await dataDirectoryOf(setup)
  const isDryRun = command.flags['dry-run']
  await new Markers(systemFileSystem, dataDirectory).accept(problem, isDryRun)
  const fields = { dataDirectory }
  if (isDryRun) return printPreview({ action: `accept ${problem}`, fields }, command, process)
  const line = `Accepted ${problem}. That applies at the member's next start.`
  await printResult([line], fields, command, process)
}

async function forgetRehearsal(
  setup: Setup,
  command: Subcommand<'accept'>,
  process: CommandProcess,
): Promise<void> {
  const { configuration } = setup
  const { backups, walDirectory, engine } = configuration
  const dataDirectory = await dataDirectoryOf(setup)
  const keyFile = keyFileOf(command.flags, process, configuration)
  const target = backups && (await openTarget(backups.directory, { keyFile }))
  const forget = async () => {
    const disk = { fileSystem: systemFileSystem }
    const { files, run } = await planForgetting(
      { disk, dataDirectory, walDirectory, engine },
      target,
    )
    const names = files.join(', ')
    if (command.flags['dry-run'])
      return printPreview({ action: `delete ${names}`, fields: { files } }, command, process)
    const question = `After a real recovery, these files keep the replaced members from serving: ${names}\nWas it a rehearsal, so that they can be deleted?`
    if (!command.flags.yes) await confirm('accept', question, process)
    await run()
    await printResult([`Deleted ${names}.`], { files }, command, process)
  }
  await new ProcessRef().during(forget()).finally(() => target?.close())
}

async function acceptMissing(
  setup: Setup,
  command: Subcommand<'accept'>,
  process: CommandProcess,
): Promise<void> {
  const dataDirectory = await dataDirectoryOf(setup)
  const isDryRun = command.flags['dry-run']
  await acceptMissingArchive(systemFileSystem, dataDirectory, isDryRun)
  if (isDryRun) {
    const action = 'accept the loss of the earlier backup'
    return printPreview({ action, fields: { dataDirectory } }, command, process)
  }
  const line = 'Accepted the loss of the earlier backup. The problem clears within 10 seconds.'
  await printResult([line], { dataDirectory }, command, process)
}
