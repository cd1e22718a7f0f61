import { stat } from 'node:fs/promises'
import { resolve } from 'node:path'
import { isS3Url } from '../../../archive/target/index.js'
import { escapeControls, quote } from '../../../base/encoding/quoting.js'
import { configurationError } from '../../../base/errors/errors.js'
import { silentLogger } from '../../../base/logging/logger.js'
import { ProcessRef } from '../../../base/time/process-ref.js'
import { hasUnusedRestore, type RecoveryFacts } from '../../../extras/recovery/recover/facts.js'
import { isSoleMember } from '../../../extras/recovery/recover/former-voters.js'
import type { RecoveryPlan } from '../../../extras/recovery/recover/plan.js'
import {
  type Recovery,
  type RecoveryRequest,
  recover,
} from '../../../extras/recovery/recover/recover.js'
import { readConfigText, readConfiguration } from '../../../member/configuration/index.js'
import { chooseDefaultDirectory } from '../../../system/default-directory.js'
import { system } from '../../../system/index.js'
import { lossJson } from '../../output/loss-printing.js'
import { printedCommand } from '../../output/printed-command.js'
import { printLine, printProblem } from '../../output/printing.js'
import { ProgressLine } from '../../output/progress-line.js'
import {
  accessJson,
  findingLines,
  listLines,
  planLines,
  planWarnings,
  sourceRows,
} from '../../output/recovery-printing.js'
import { printResult } from '../../output/result.js'
import { booleanOf, pointOf } from '../../parsing/request-flags.js'
import { serverFlagsIn } from '../../parsing/server-flags.js'
import type { Subcommand } from '../../parsing/subcommands.js'
import type { CommandProcess } from '../../serve/serve.js'
import { confirm } from '../shared/prompts.js'
import { keyFileOf } from './key-file.js'
import { archivePointOf } from './open-archive.js'
import { isOwnBackup, isSourceKey } from './recover-keys.js'
import { withSnapshotFiles } from './snapshot-objects.js'

/** Runs `metastore recover`. Exit code 0 means that the member can be started. */
export async function runRecover(
  command: Subcommand<'recover'>,
  process: CommandProcess,
): Promise<number> {
  const { flags } = command
  if (flags.json && !flags.yes && !flags['dry-run'])
    throw configurationError('recover: --json requires --yes or --dry-run')
  const given = serverFlagsIn(flags)
  const read = (entries: [string, string][]) =>
    readConfiguration({
      flags: new Map(entries),
      environment: process.env,
      readFile: readConfigText,
      isCommand: true,
    })
  const withoutKey = given.filter(([name]) => name !== 'backup-key-file')
  const own = read(withoutKey).configuration.backups
  const named = await sourceOf(flags.from)
  const settings = isSourceKey(flags, named, own) ? withoutKey : given
  const setup = read(settings)
  const { backups } = setup.configuration
  const dataDirectory = setup.hasDefaultDataDirectory
    ? await chooseDefaultDirectory(setup.configuration, silentLogger)
    : setup.configuration.dataDirectory
  const progress = new ProgressLine(process.stderr)
  let wasShown = false
  const warnAbout = (facts: RecoveryFacts, plan: RecoveryPlan): void => {
    for (const warning of planWarnings(facts, plan, setup.hasDefaultDataDirectory))
      printProblem(process.stderr, warning)
  }
  const request: RecoveryRequest = {
    to: archivePointOf(pointOf(command, 'to')),
    timeline: flags.timeline,
    keepsAccess: booleanOf('keep-access', flags['keep-access']),
    startKeyFile: own?.keyFile === backups?.keyFile ? undefined : own?.keyFile,
    isDryRun: flags['dry-run'],
    command: printedCommand(
      'recover',
      [],
      settings.flatMap(([name, value]) => [`--${name}`, value]),
      undefined,
    ).trimEnd(),
    onProgress: (step, done, total) => progress.showBar(step, done, total),
    async confirm(facts, plan) {
      progress.clear()
      wasShown = true
      const lines = flags.json ? [] : [...findingLines(facts), ...planLines(facts, plan), '']
      for (const line of lines) printLine(process.stdout, escapeControls(line))
      warnAbout(facts, plan)
      if (!flags.yes) await confirm('recover', 'Continue?', process)
      progress.show('checking for running members')
      return true
    },
  }
  const run = (from: RecoveryRequest['from']) =>
    recover(
      { ...setup.configuration, dataDirectory },
      { ...system, logger: silentLogger },
      { ...request, from },
    )
  const keyFile = keyFileOf(flags, process, setup.configuration)
  const from = typeof named === 'object' ? { ...named, keyFile } : named
  const flagged = flags['backup-key-file'] && keyFile
  if (typeof from !== 'object' && backups && flagged && resolve(flagged) !== backups.keyFile) {
    printProblem(
      process.stderr,
      "--backup-key-file has no effect on the member's own backup; set backup-key-file in its configuration file",
    )
  }
  if (own && own.keyFile !== backups?.keyFile && !isOwnBackup(from, own)) {
    printProblem(
      process.stderr,
      "--backup-key-file also applies to the member's own backup, so start the member with the same file",
    )
  }
  progress.show('reading the local data, the backup and the peers')
  const running =
    typeof from === 'object' && 'file' in from
      ? withSnapshotFiles(
          from.file,
          { keyFile, progress, stderr: process.stderr },
          (files, keyFile) => run({ ...from, files, keyFile }),
        )
      : run(from)
  // A member's sockets and timers do not keep the process alive.
  const recovery = await new ProcessRef().during(running).finally(() => progress.clear())
  await report(recovery, wasShown, command, process)
  if (!wasShown) warnAbout(recovery.facts, recovery.plan)
  if (recovery.start?.obstacle !== undefined) return 1
  return ['nothing', 'seed', 'join'].includes(recovery.plan.action) ? 0 : 1
}

async function sourceOf(text: string | undefined): Promise<RecoveryRequest['from']> {
  if (text === undefined || text === 'local' || text === 'backup' || text === 'cluster') return text
  if (isS3Url(text)) return /\.db(\?|$)/.test(text) ? { file: text } : { url: text }
  const found = await stat(text).catch((cause: unknown) => {
    throw configurationError(
      `--from: ${quote(text)} is not local, backup, cluster, an s3:// URL or an accessible path`,
      cause,
    )
  })
  return found.isDirectory() ? { url: text } : { file: text }
}

function report(
  { facts, plan, isDone, result, start }: Recovery,
  wasShown: boolean,
  command: Subcommand<'recover'>,
  process: CommandProcess,
): Promise<void> {
  const { action, reason, givesUp } = plan
  const dryRun = command.flags['dry-run']
  const obstacle = start?.obstacle
  const next = [...plan.next, ...(obstacle?.split('\n') ?? [])]
  if (isDone || action === 'nothing') next.push(`start member ${facts.name} as usual`)
  const isSole = action === 'seed' && isSoleMember(facts)
  if (isDone && action === 'seed' && !isSole)
    next.push('on each other machine in turn: run metastore recover, and start the member')
  if (isDone) next.push(`${isSole ? 'then' : 'when all have started'}: metastore status --check`)
  const lines = wasShown ? [] : findingLines(facts)
  const state = obstacle === undefined ? 'ready to start' : 'prepared, but cannot start yet'
  if (isDone) lines.push(`Member ${facts.name} is ${state}.`)
  else
    lines.push(
      ...planLines(facts, plan),
      dryRun ? 'Dry run: nothing was changed.' : 'Nothing was changed.',
    )
  if (dryRun && action === 'seed' && facts.backup?.kind === 'data') {
    lines.push('A real run first checks that no member still writes to the backup.')
  }
  const old = hasUnusedRestore(facts) ? "The earlier run's unused restore" : 'Its old data'
  if (result?.setAside) lines.push(`${old} is in ${result.setAside}`)
  for (const warning of [...(result?.warnings ?? []), ...(start?.warnings ?? [])])
    printProblem(process.stderr, warning)
  const source = plan.action === 'seed' ? plan.source : undefined
  const json = {
    action,
    source,
    reason,
    done: isDone,
    obstacle,
    sources: sourceRows(facts),
    givesUp,
    access: accessJson(plan),
    ...('losses' in plan && plan.losses && lossJson(plan.losses)),
    next,
    setAside: result?.setAside,
    ...(dryRun && { dryRun }),
  }
  return printResult(
    [...lines, ...listLines('Next:', next)].map((line) => escapeControls(line)),
    json,
    command,
    process,
  )
}
