import { messageOf } from '../../../base/errors/errors.js'
import type { Clock } from '../../../base/time/clock.js'
import type { StoreCalls } from '../../../client/index.js'
import type { Rpc } from '../../../client/transport/rpc.js'
import {
  type CacheStorage,
  changedNames,
  changeRevisionOf,
  type Departure,
  type Environment,
  Follower,
  type Identity,
  LivePrefixes,
  type Objection,
  type OnChange,
  objectionOf,
  type PrefixSnapshot,
  type Probe,
  ProbeCommand,
  type Program,
  type Readiness,
  readinessOf,
  Supervisor,
  unusableValuesWarning,
} from '../../../settings/index.js'
import {
  caseWarnings,
  describeProblems,
  type FlatOptions,
  type NameStyle,
  splitsValues,
} from '../../../transfer/keys/index.js'
import { printProblem } from '../../output/printing.js'
import type { CommandProcess } from '../../serve/serve.js'
import { reporterOf } from '../shared/report-flag.js'
import { exitCodeOf } from './child-program.js'
import {
  buildEnvironment,
  type EnvironmentOptions,
  expandedLayers,
  type Layer,
  layersOf,
  VariableError,
} from './environment.js'
import { ExpandingSchemas } from './expanding-schemas.js'
import { SchemaError } from './settings-schema.js'

const defaultKillTimeoutMs = 10_000

/** These end the command while there is no program yet. */
export const fatalSignals: readonly NodeJS.Signals[] = ['SIGHUP', 'SIGINT', 'SIGQUIT', 'SIGTERM']

/** The flags of `run`. What is absent has the flag's default. */
export interface InstanceSettings {
  readonly prefixes: readonly string[]
  readonly required: readonly string[]
  readonly onChange: OnChange
  /** The prefix of the reports. */
  readonly under?: string | undefined
  readonly variables: EnvironmentOptions
  /** Throws to reject the keys. */
  readonly checkSchema?: ((layers: readonly Layer[]) => void) | undefined
  readonly readyTimeoutMs?: number | undefined
  readonly minReadyMs?: number | undefined
  readonly bakeMs?: number | undefined
  readonly isJob?: boolean | undefined
  readonly killTimeoutMs?: number | undefined
}

/** Everything outside an instance, so that a simulation can replace it. */
export interface InstanceHost {
  readonly clock: Clock
  readonly identity: Identity
  readonly cache?: CacheStorage | undefined
  readonly spawn: (environment: Environment) => Program
  readonly probe?: Probe<Environment> | undefined
  readonly stderr: CommandProcess['stderr']
}

/** The whole life of one `metastore run`. */
export class Instance {
  readonly #settings: InstanceSettings
  readonly #host: InstanceHost
  readonly #loading = new AbortController()
  #started: Supervisor | undefined
  #interruption: NodeJS.Signals | undefined

  constructor(settings: InstanceSettings, host: InstanceHost) {
    this.#settings = settings
    this.#host = host
  }

  /** Handles a signal that this process received. */
  receive(signal: NodeJS.Signals): void {
    if (this.#started) this.#started.receive(signal)
    else if (fatalSignals.includes(signal)) {
      this.#interruption ??= signal
      this.#loading.abort()
    }
  }

  /** Resolves with the exit code. Call it once. Only `--expand` needs more than the {@link StoreCalls}. */
  async run(calls: StoreCalls & Rpc): Promise<number> {
    const { prefixes, required, onChange, under, variables: options } = this.#settings
    const { readyTimeoutMs, minReadyMs, bakeMs, isJob, killTimeoutMs } = this.#settings
    const { clock, identity, cache, spawn, probe, stderr } = this.#host
    const report = (message: string) => printProblem(stderr, message)
    const warn = (message: string) => report(`warning: ${message}`)
    const onError = (error: unknown) => report(this.#describe(error))
    const schemas = this.#schemasOn(calls)
    const { environmentOf, sourceOf, fallbackOf } = environmentsOf(this.#settings, schemas, warn)
    let live: LivePrefixes | undefined
    const reporter = reporterOf(under, calls, { prefixes }, stderr, { clock, identity })
    const workedBefore = (): Environment | undefined =>
      follower ? follower.stable?.values : live?.kept && fallbackOf(live.kept)
    const command = probe && new ProbeCommand(probe, workedBefore)
    const follower: Follower<Environment> | undefined =
      onChange === 'rolling' && under !== undefined && reporter !== undefined
        ? new Follower<Environment>({
            calls,
            clock,
            under,
            prefixes,
            reporter,
            report,
            probe: command?.probe,
            timeoutMs: readyTimeoutMs,
            minReadyMs,
            bakeMs,
            isJob,
            valuesOf: environmentOf,
            isSame: (a, b) => changedNames(a, b).length === 0,
            replace: ({ values }) => supervisor.replace(values),
            blamesProbe: () => supervisor.blameProbe(),
            onWarning: warn,
          })
        : undefined
    const { signal } = this.#loading
    let departure: Departure = 'announce'
    const needsVerdict = (reporter ?? cache ?? probe ?? minReadyMs) !== undefined
    // Without an action, a change is meant for the next start, which may fall in an outage.
    let cachesUntried = false
    const supervisor = new Supervisor({
      clock,
      onChange,
      killTimeoutMs: killTimeoutMs ?? defaultKillTimeoutMs,
      killsAfterStop: killTimeoutMs !== undefined,
      report,
      follower,
      readiness: needsVerdict ? this.#readinessOf(command?.probe, report) : undefined,
      isProbeMissing: () => command?.isMissing === true,
      spawn,
      onRestart: () => reporter?.stop(),
      onApplied: (environment) => {
        live?.works(sourceOf(environment))
        cachesUntried = onChange === 'none'
        if (cachesUntried) live?.keep(live.snapshot)
      },
      onFailed: (environment, reason) => {
        const snapshot = sourceOf(environment)
        if (needsVerdict) report(`rejecting revision ${changeRevisionOf(snapshot)}: ${reason}`)
        live?.failed(snapshot, { reason })
      },
    })
    try {
      live = await LivePrefixes.open({
        calls,
        clock,
        prefixes: prefixes.map((prefix) => Buffer.from(prefix)),
        required: required.map((prefix) => Buffer.from(prefix)),
        requiredOption: '--required',
        keepsLastKeys: true,
        datesChanges: needsVerdict,
        cacheFile: cache,
        signal,
        reporter,
        isRolling: follower !== undefined,
        awaitsVerdict: true,
        prepare: schemas && ((session) => schemas.refresh(session)),
        accept: (snapshot) => {
          const values = environmentOf(snapshot)
          supervisor.offer(values)
          follower?.offer({ snapshot, values })
        },
        standIn: async () => follower?.standIn(),
        onCurrent: (snapshot) => {
          reporter?.accept(snapshot)
          follower?.refresh()
          if (cachesUntried) live?.keep(snapshot)
        },
        onRejected: (error, snapshot) => {
          reporter?.reject(snapshot, objectionTo(error, options.names))
          supervisor.withdraw()
          follower?.refresh()
          onError(error)
        },
        onError,
      })
      signal.throwIfAborted()
      describeStart(live, this.#settings, report)
      const first = await follower?.start(live, signal)
      signal.throwIfAborted()
      this.#started = supervisor
      const exited = supervisor.run(first?.values)
      if (onChange === 'none' && cache === undefined && reporter === undefined) await live.close()
      const code = await exited
      if (code !== 0 && !supervisor.wasStopped) departure = 'vanish'
      return code
    } catch (error) {
      if (this.#interruption === undefined) throw error
      return exitCodeOf(this.#interruption)
    } finally {
      await Promise.all([live?.close(), follower?.close() ?? reporter?.close(departure)])
    }
  }

  #describe(error: unknown): string {
    return `${this.#started ? 'keeping the current environment: ' : ''}${messageOf(error)}`
  }

  #schemasOn(server: Rpc): ExpandingSchemas | undefined {
    const { prefixes, variables } = this.#settings
    return variables.expands ? new ExpandingSchemas(server, prefixes, variables.names) : undefined
  }

  #readinessOf(
    probe: Probe<Environment> | undefined,
    report: (message: string) => void,
  ): Readiness<Environment> {
    const { readyTimeoutMs: timeoutMs, minReadyMs } = this.#settings
    const { clock } = this.#host
    const onFirstFailure = (reason: string) => report(`not ready yet: ${reason}`)
    return readinessOf({ clock, probe, timeoutMs, minReadyMs, report, onFirstFailure })
  }
}

/** Turns snapshots into checked environments, and remembers which came from which. */
function environmentsOf(
  { prefixes, variables: options, checkSchema }: InstanceSettings,
  schemas: ExpandingSchemas | undefined,
  warn: (message: string) => void,
) {
  const sources = new WeakMap<Environment, PrefixSnapshot>()
  const sourceOf = (environment: Environment) => sources.get(environment) as PrefixSnapshot
  const environmentOf = (snapshot: PrefixSnapshot): Environment => {
    const layers = expandedLayers(layersOf(snapshot, prefixes), options)
    const environment = buildEnvironment(layers, options)
    checkSchema?.(layers)
    schemas?.check(layers)
    sources.set(environment, snapshot)
    return environment
  }
  const fallbackOf = (snapshot: PrefixSnapshot): Environment | undefined => {
    try {
      return environmentOf(snapshot)
    } catch (error) {
      warn(unusableValuesWarning(snapshot, error))
      return undefined
    }
  }
  return { environmentOf, sourceOf, fallbackOf }
}

function describeStart(
  { snapshot, error }: LivePrefixes,
  { prefixes, variables }: InstanceSettings,
  report: (message: string) => void,
): void {
  const revision = changeRevisionOf(snapshot)
  if (snapshot.fromCache) report(`starting from the cache file, at revision ${revision}`)
  else if (error !== undefined) report(`starting with revision ${revision}`)
  const warn = (message: string) => report(`warning: ${message}`)
  for (const layer of layersOf(snapshot, prefixes)) warnAbout(layer, variables, warn)
}

function warnAbout(
  { prefix, entries }: Layer,
  { names }: FlatOptions,
  warn: (message: string) => void,
): void {
  const renamed = caseWarnings(
    entries.map(([key]) => key),
    names,
  )
  if (renamed.length > 0) warn(describeProblems(renamed, prefix))
}

function objectionTo(error: unknown, names: NameStyle): Objection {
  if (error instanceof SchemaError) {
    const schema = error.isStored ? 'the stored schema' : '--schema'
    return { reason: `the keys do not match ${schema}; see the log` }
  }
  if (!(error instanceof VariableError)) return objectionOf(error)
  // Such a style makes names from the fields inside a value, and the problems quote those names.
  if (splitsValues(names)) return { reason: 'the keys cannot be made into variables; see the log' }
  const [problem] = error.problems
  if (problem?.keys.length !== 1) return objectionOf(error)
  return { key: Buffer.from(problem.keys[0] ?? ''), reason: problem.reason }
}
