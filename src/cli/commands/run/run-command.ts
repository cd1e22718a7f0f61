import { constants } from 'node:os'
import { quote } from '../../../base/encoding/quoting.js'
import { configurationError, messageOf } from '../../../base/errors/errors.js'
import { systemClock } from '../../../base/time/clock.js'
import type { Objection } from '../../../client/config/report-tracker.js'
import { objectionOf, type Reporter } from '../../../client/config/reporter.js'
import { LivePrefixes, type PrefixSnapshot } from '../../../client/index.js'
import { fromText, neighborWarning } from '../../../transfer/index.js'
import {
  caseWarnings,
  describeProblems,
  emptyPrefixWarning,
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
import { buildEnvironment, layersOf, VariableError } from './environment.js'
import { type Environment, type OnChange, Supervisor } from './supervisor.js'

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
  const prefixes = flags.prefix
  if (prefixes.length === 0)
    throw configurationError('run: missing --prefix, such as --prefix web/')
  const required = requiredPrefixes(flags, prefixes)
  const cacheFile = flags['cache-file']
  if (cacheFile === '') throw configurationError('--cache-file: requires a value')
  const onChange = parseOnChange(flags['on-change'] ?? 'none')
  const killTimeoutMs = new ClientFlags(flags, {}).duration('kill-timeout') ?? defaultKillTimeoutMs
  const options = {
    inherited: process.env,
    allowed: flags['allow-env'],
    isTyped: flags.typed,
    names: nameStyleOf(flags),
  }
  // A closed log pipe must not leave the program without its supervisor.
  process.stderr.on('error', () => {})
  const report = (message: string) => printProblem(process.stderr, message)
  const tooWide = emptyPrefixWarning(prefixes)
  if (tooWide !== undefined) report(`warning: ${tooWide}`)
  let reporter: Reporter | undefined
  const sources = new WeakMap<Environment, PrefixSnapshot>()
  const supervisor = new Supervisor({
    clock: systemClock,
    onChange,
    killTimeoutMs,
    killsAfterStop: flags['kill-timeout'] !== undefined,
    report,
    spawn: (environment) => new ChildProgram(operands, environment, report),
    onRestart: () => reporter?.stop(),
    onApplied: (environment) => reporter?.run(sources.get(environment) as PrefixSnapshot),
  })

  let isStarted = false
  let interruption: NodeJS.Signals | undefined
  const loading = new AbortController()
  for (const signal of forwardedSignals) {
    process.on(signal, () => {
      if (isStarted) return supervisor.receive(signal)
      if (!fatalSignals.includes(signal)) return
      interruption ??= signal
      loading.abort()
    })
  }

  const onError = (error: unknown): void => {
    report(`${isStarted ? 'keeping the current environment: ' : ''}${messageOf(error)}`)
  }

  return withStore(command, process, async (calls) => {
    let live: LivePrefixes | undefined
    reporter = reporterOf(flags.report, calls, { prefixes }, process.stderr)
    try {
      live = await LivePrefixes.open({
        calls,
        clock: systemClock,
        prefixes: prefixes.map((prefix) => Buffer.from(prefix)),
        required: required.map((prefix) => Buffer.from(prefix)),
        keepsLastKeys: true,
        cacheFile,
        signal: loading.signal,
        reporter,
        accept: (snapshot) => {
          const environment = buildEnvironment(layersOf(snapshot, prefixes), options)
          sources.set(environment, snapshot)
          supervisor.offer(environment)
        },
        onCurrent: (snapshot) => reporter?.accept(snapshot),
        onRejected: (error, snapshot) => {
          reporter?.reject(snapshot, objectionTo(error, options.names))
          supervisor.withdraw()
          onError(error)
        },
        onWarning: (message) => report(`warning: ${message}`),
        onError,
      })
      loading.signal.throwIfAborted()
      const { snapshot } = live
      if (snapshot.fromCache)
        report(`starting from the cache file, at revision ${snapshot.revision}`)
      for (const { prefix, entries } of layersOf(snapshot, prefixes)) {
        const keys = entries.map(([name]) => ({ key: fromText(prefix + name) }))
        const warning =
          keys.length === 0
            ? `no keys under ${quote(prefix)}`
            : neighborWarning(fromText(prefix), keys)
        if (warning !== undefined) report(`warning: ${warning}`)
        const renamed = caseWarnings(
          entries.map(([key]) => key),
          options.names,
        )
        if (renamed.length > 0) report(`warning: ${describeProblems(renamed, prefix)}`)
        const texts = entries.map(([name, value]) => [name, value.toString()] as const)
        const quoted = flags.typed ? [] : forgottenTyped(texts)
        if (quoted.length > 0) report(`warning: ${describeProblems(quoted, prefix)}`)
      }
      isStarted = true
      const exited = supervisor.run()
      const followsChanges =
        onChange !== 'none' || cacheFile !== undefined || reporter !== undefined
      if (!followsChanges) await live.close()
      return await exited
    } catch (error) {
      if (interruption === undefined) throw error
      return exitCodeOf(interruption)
    } finally {
      await Promise.all([live?.close(), reporter?.close()])
    }
  })
}

function objectionTo(error: unknown, names: NameStyle): Objection {
  if (!(error instanceof VariableError)) return objectionOf(error)
  // Such a style makes names from the fields inside a value, and the problems quote those names.
  if (splitsValues(names)) return { reason: 'the keys cannot be made into variables; see the log' }
  const [problem] = error.problems
  if (problem?.keys.length !== 1) return objectionOf(error)
  return { key: Buffer.from(problem.keys[0] ?? ''), reason: problem.reason }
}

function parseOnChange(text: string): OnChange {
  if (text === 'restart' || text === 'none') return text
  const name = /^signal:(?:SIG)?(.+)$/i.exec(text)?.[1]
  const signal = `SIG${name?.toUpperCase()}`
  if (Object.hasOwn(constants.signals, signal)) return { signal: signal as NodeJS.Signals }
  throw configurationError(
    `--on-change: must be restart, none or signal:NAME, such as signal:HUP, not ${quote(text)}`,
  )
}
