import { constants } from 'node:os'
import { quote } from '../../../base/encoding/quoting.js'
import { configurationError, messageOf } from '../../../base/errors/errors.js'
import { stateOf } from '../../../base/instances/instance-report.js'
import { systemClock } from '../../../base/time/clock.js'
import type { Objection } from '../../../client/config/report-tracker.js'
import { objectionOf } from '../../../client/config/reporter.js'
import { Rollout } from '../../../client/config/rollout.js'
import { LivePrefixes, type PrefixSnapshot } from '../../../client/index.js'
import { fromText, neighborWarning } from '../../../transfer/index.js'
import {
  caseWarnings,
  describeProblems,
  emptyPrefixWarning,
  type FlatOptions,
  forgottenTyped,
  type NameStyle,
  splitsValues,
} from '../../../transfer/keys/index.js'
import { printProblem } from '../../output/printing.js'
import { requiredPrefixes } from '../../parsing/request-flags.js'
import type { Subcommand } from '../../parsing/subcommands.js'
import type { CommandProcess } from '../../serve/serve.js'
import { ClientFlags, withStore } from '../client-flags.js'
import { nameStyleOf } from '../name-style.js'
import { reporterOf } from '../report-flag.js'
import { ChildProgram, exitCodeOf } from './child-program.js'
import {
  buildEnvironment,
  type EnvironmentOptions,
  type Layer,
  layersOf,
  VariableError,
} from './environment.js'
import { type ReadinessOptions, readinessOf } from './readiness.js'
import { readSchemaCheck, SchemaError } from './settings-schema.js'
import { type Environment, type OnChange, Supervisor } from './supervisor.js'

type Flags = Subcommand<'run'>['flags']

const defaultKillTimeoutMs = 10_000

/** These end the command while there is no program yet. */
const fatalSignals: readonly NodeJS.Signals[] = ['SIGHUP', 'SIGINT', 'SIGQUIT', 'SIGTERM']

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
  const { prefixes, required, cacheFile, onChange, probe, killTimeoutMs } = readFlags(flags)
  const options = {
    inherited: process.env,
    allowed: flags['allow-env'],
    isTyped: flags.typed,
    names: nameStyleOf(flags),
  }
  // A closed log pipe must not leave the program without its supervisor.
  process.stderr.on('error', () => {})
  const report = (message: string) => printProblem(process.stderr, message)
  const warn = (message: string) => report(`warning: ${message}`)
  const tooWide = emptyPrefixWarning(prefixes)
  if (tooWide !== undefined) warn(tooWide)
  const { environmentOf, sourceOf, fallbackOf } = await environmentsOf(flags, options, warn)

  let started: Supervisor | undefined
  let interruption: NodeJS.Signals | undefined
  const loading = new AbortController()
  for (const signal of forwardedSignals) {
    process.on(signal, () => {
      if (started) return started.receive(signal)
      if (!fatalSignals.includes(signal)) return
      interruption ??= signal
      loading.abort()
    })
  }

  const onError = (error: unknown): void => {
    report(`${started ? 'keeping the current environment: ' : ''}${messageOf(error)}`)
  }

  return withStore(command, process, async (calls) => {
    let live: LivePrefixes | undefined
    const reporter = reporterOf(flags.report, calls, { prefixes }, process.stderr)
    const clock = systemClock
    const idOf = (environment: Environment) => JSON.stringify(stateOf(sourceOf(environment)).marks)
    const rollout =
      onChange === 'rolling' && flags.report !== undefined
        ? new Rollout({ calls, clock, under: flags.report, prefixes, idOf, onWarning: warn })
        : undefined
    const needsVerdict = (reporter ?? cacheFile ?? probe.command) !== undefined
    // Without an action, a change is meant for the next start, which may fall in an outage.
    let cachesUntried = false
    const supervisor = new Supervisor({
      clock,
      onChange,
      killTimeoutMs,
      killsAfterStop: flags['kill-timeout'] !== undefined,
      report,
      rollout,
      readiness: needsVerdict ? readinessOf({ ...probe, clock, report }) : undefined,
      spawn: (environment) => new ChildProgram(operands, environment, report),
      onRestart: () => reporter?.stop(),
      onApplied: (environment) => {
        live?.works(sourceOf(environment))
        cachesUntried = onChange === 'none'
        if (cachesUntried) live?.keep(live.snapshot)
      },
      onFailed: (environment, reason) => {
        const snapshot = sourceOf(environment)
        if (needsVerdict) report(`rejecting revision ${snapshot.revision}: ${reason}`)
        live?.failed(snapshot, { reason })
      },
    })
    try {
      live = await LivePrefixes.open({
        calls,
        clock,
        prefixes: prefixes.map((prefix) => Buffer.from(prefix)),
        required: required.map((prefix) => Buffer.from(prefix)),
        keepsLastKeys: true,
        cacheFile,
        signal: loading.signal,
        reporter,
        awaitsVerdict: true,
        accept: (snapshot) => supervisor.offer(environmentOf(snapshot)),
        onCurrent: (snapshot) => {
          reporter?.accept(snapshot)
          if (cachesUntried) live?.keep(snapshot)
        },
        onRejected: (error, snapshot) => {
          reporter?.reject(snapshot, objectionTo(error, options.names))
          supervisor.withdraw()
          onError(error)
        },
        onWarning: warn,
        onError,
      })
      loading.signal.throwIfAborted()
      const { snapshot } = live
      if (snapshot.fromCache)
        report(`starting from the cache file, at revision ${snapshot.revision}`)
      for (const layer of layersOf(snapshot, prefixes)) warnAbout(layer, options, warn)
      started = supervisor
      const exited = supervisor.run(rollout && fallbackOf(live.lastGood))
      const followsChanges =
        onChange !== 'none' || cacheFile !== undefined || reporter !== undefined
      if (!followsChanges) await live.close()
      return await exited
    } catch (error) {
      if (interruption === undefined) throw error
      return exitCodeOf(interruption)
    } finally {
      await Promise.all([live?.close(), reporter?.close(), rollout?.close()])
    }
  })
}

function readFlags(flags: Flags) {
  const prefixes = flags.prefix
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
  const probe = probeOf(flags)
  const killTimeoutMs = new ClientFlags(flags, {}).duration('kill-timeout') ?? defaultKillTimeoutMs
  return { prefixes, required, cacheFile, onChange, probe, killTimeoutMs }
}

/** Turns snapshots into checked environments, and remembers which came from which. */
async function environmentsOf(
  flags: Flags,
  options: EnvironmentOptions,
  warn: (message: string) => void,
) {
  const checkSchema =
    flags.schema === undefined ? undefined : await readSchemaCheck(flags.schema, warn)
  const sources = new WeakMap<Environment, PrefixSnapshot>()
  const sourceOf = (environment: Environment) => sources.get(environment) as PrefixSnapshot
  const environmentOf = (snapshot: PrefixSnapshot): Environment => {
    const layers = layersOf(snapshot, flags.prefix)
    const environment = buildEnvironment(layers, options)
    checkSchema?.(layers)
    sources.set(environment, snapshot)
    return environment
  }
  const fallbackOf = (cached: PrefixSnapshot | undefined): Environment | undefined => {
    try {
      return cached && environmentOf(cached)
    } catch (error) {
      warn(`the cache file cannot serve as a fallback: ${messageOf(error)}`)
      return undefined
    }
  }
  return { environmentOf, sourceOf, fallbackOf }
}

function warnAbout(
  { prefix, entries }: Layer,
  { names, isTyped }: FlatOptions,
  warn: (message: string) => void,
): void {
  const keys = entries.map(([name]) => ({ key: fromText(prefix + name) }))
  const warning =
    keys.length === 0 ? `no keys under ${quote(prefix)}` : neighborWarning(fromText(prefix), keys)
  if (warning !== undefined) warn(warning)
  const renamed = caseWarnings(
    entries.map(([key]) => key),
    names,
  )
  if (renamed.length > 0) warn(describeProblems(renamed, prefix))
  const texts = entries.map(([name, value]) => [name, value.toString()] as const)
  const quoted = isTyped ? [] : forgottenTyped(texts)
  if (quoted.length > 0) warn(describeProblems(quoted, prefix))
}

function probeOf(flags: Flags): Pick<ReadinessOptions, 'command' | 'timeoutMs'> {
  const command = flags.ready
  const timeoutMs = new ClientFlags(flags, {}).duration('ready-timeout')
  if (command?.trim() === '') throw configurationError('--ready: must not be empty')
  if (command === undefined && timeoutMs !== undefined) {
    throw configurationError('--ready-timeout requires --ready')
  }
  return { command, timeoutMs }
}

function objectionTo(error: unknown, names: NameStyle): Objection {
  if (error instanceof SchemaError) return { reason: 'the keys do not match --schema; see the log' }
  if (!(error instanceof VariableError)) return objectionOf(error)
  // Such a style makes names from the fields inside a value, and the problems quote those names.
  if (splitsValues(names)) return { reason: 'the keys cannot be made into variables; see the log' }
  const [problem] = error.problems
  if (problem?.keys.length !== 1) return objectionOf(error)
  return { key: Buffer.from(problem.keys[0] ?? ''), reason: problem.reason }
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
