import { constants } from 'node:os'
import { quote } from '../../../base/encoding/quoting.js'
import { configurationError } from '../../../base/errors/errors.js'
import { systemClock } from '../../../base/time/clock.js'
import { maskOutput } from '../../../domain/keys/secrets.js'
import {
  cacheFileAt,
  type Environment,
  newIdentity,
  type OnChange,
  type Probe,
} from '../../../settings/index.js'
import { folderOf } from '../../../transfer/keys/prefix-rule.js'
import { alteredVariables } from '../../altered-text.js'
import { printProblem } from '../../output/printing.js'
import { rejectWidePrefixes, requiredPrefixes } from '../../parsing/request-flags.js'
import type { Subcommand } from '../../parsing/subcommands.js'
import type { CommandProcess } from '../../serve/serve.js'
import { ClientFlags, withStore } from '../shared/client-flags.js'
import { nameStyleOf } from '../shared/name-style.js'
import { decodesValues } from '../shared/typed-flag.js'
import { HookError, runHook } from '../transfer/shell-hook.js'
import { ChildProgram } from './child-program.js'
import { fatalSignals, Instance } from './instance.js'
import { readSchemaCheck } from './settings-schema.js'

type Flags = Subcommand<'run'>['flags']

const unprobedWarning =
  'without --ready, a program counts as ready after 3 s, so a slower start lets the next instance restart too early; pass --ready with a command that checks the program'

/** A listener for SIGUSR1 also keeps Node from opening its inspector. */
const forwardedSignals: readonly NodeJS.Signals[] =
  process.platform === 'win32'
    ? ['SIGINT', 'SIGBREAK', 'SIGHUP']
    : [...fatalSignals, 'SIGUSR1', 'SIGUSR2', 'SIGALRM', 'SIGWINCH']

/** Runs `metastore run`, and resolves with the program's exit code. */
export async function runProgram(
  command: Subcommand<'run'>,
  process: CommandProcess,
): Promise<number> {
  const { flags, operands } = command
  const { cacheFile, probe, ...settings } = readFlags(flags)
  rejectWidePrefixes(command, settings.prefixes, 'read')
  const variables = {
    inherited: process.env,
    altered: alteredVariables(process.env),
    allowed: flags['allow-env'],
    isTyped: decodesValues(flags),
    expands: flags.expand,
    names: nameStyleOf(flags),
  }
  // A closed log pipe must not leave the program without its supervisor.
  process.stderr.on('error', () => {})
  const report = (message: string) => printProblem(process.stderr, message)
  const warn = (message: string) => report(`warning: ${message}`)
  if (settings.onChange === 'rolling' && probe === undefined) warn(unprobedWarning)
  const checkSchema =
    flags.schema === undefined ? undefined : await readSchemaCheck(flags.schema, warn)
  const instance = new Instance(
    { ...settings, variables, checkSchema },
    {
      clock: systemClock,
      identity: newIdentity(),
      cache: cacheFile === undefined ? undefined : cacheFileAt(cacheFile),
      spawn: (environment) => new ChildProgram(operands, environment, report),
      probe,
      stderr: process.stderr,
    },
  )
  for (const signal of forwardedSignals) process.on(signal, () => instance.receive(signal))
  return withStore(command, process, (calls) => instance.run(calls))
}

function readFlags(flags: Flags) {
  const prefixes = flags.prefix.map(folderOf)
  if (prefixes.length === 0)
    throw configurationError('run: missing --prefix, such as --prefix web/')
  const required = requiredPrefixes(flags, prefixes)
  const cacheFile = flags['cache-file']
  if (cacheFile === '') throw configurationError('--cache-file: requires a value')
  const onChange = parseOnChange(flags['on-change'] ?? 'none')
  if (onChange === 'rolling' && flags.report === undefined) {
    throw configurationError(
      '--on-change rolling requires --report, such as --report instances/web/',
    )
  }
  const durations = new ClientFlags(flags, {})
  const readyTimeoutMs = durations.duration('ready-timeout')
  const probe = probeOf(flags.ready)
  if (probe === undefined && readyTimeoutMs !== undefined) {
    throw configurationError('--ready-timeout requires --ready')
  }
  const minReadyMs = durations.duration('min-ready')
  const killTimeoutMs = durations.duration('kill-timeout')
  const bakeMs = durations.duration('bake-time')
  if (bakeMs !== undefined && onChange !== 'rolling') {
    throw configurationError('--bake-time requires --on-change rolling')
  }
  const isJob = flags.job
  if (isJob && onChange !== 'rolling')
    throw configurationError('--job requires --on-change rolling')
  const times = { readyTimeoutMs, minReadyMs, bakeMs, killTimeoutMs }
  return { prefixes, required, cacheFile, onChange, under: flags.report, probe, isJob, ...times }
}

function probeOf(command: string | undefined): Probe<Environment> | undefined {
  if (command === undefined) return undefined
  if (command.trim() === '') throw configurationError('--ready: must not be empty')
  return async (environment, signal) => {
    const env = Object.fromEntries(environment)
    try {
      await runHook({ name: 'ready', command, env, clock: systemClock }, undefined, signal)
    } catch (error) {
      if (!(error instanceof HookError)) throw error
      // A probe fails in most healthy starts, so its output reaches the log routinely.
      throw new HookError(error.message, maskOutput(error.output, environment), error.exitCode)
    }
  }
}

function parseOnChange(text: string): OnChange {
  if (text === 'rolling' || text === 'restart' || text === 'none') return text
  const name = /^signal:(?:SIG)?(.+)$/i.exec(text)?.[1]
  const signal = `SIG${name?.toUpperCase()}`
  if (Object.hasOwn(constants.signals, signal)) return { signal: signal as NodeJS.Signals }
  throw configurationError(
    `--on-change: must be restart, rolling, none or signal:NAME, such as signal:HUP, not ${quote(text)}`,
  )
}
