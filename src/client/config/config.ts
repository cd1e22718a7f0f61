import { isDeepStrictEqual } from 'node:util'
import { quote } from '../../base/encoding/quoting.js'
import { hasCode } from '../../base/errors/errors.js'
import { emptyPrefixWarning } from '../../transfer/keys/index.js'
import type { ClientContext } from '../context.js'
import { KeyError } from '../key-error.js'
import { warn } from '../listeners.js'
import type { LiveOptions } from '../live/live.js'
import { LiveEmitter, notify, report } from '../live/live-emitter.js'
import type { Objection } from '../rollout/report-tracker.js'
import { objectionOf, Reporter } from '../rollout/reporter.js'
import { type StandardSchema, type Validator, validatorOf } from '../schema.js'
import { checkOptions, textBytes, type UnreadableValueError } from '../values.js'
import { ChangeAttempt } from './change-attempt.js'
import { frozenCopy, mergeSettings, type Setting, settingsOf } from './config-tree.js'
import { LivePrefixes } from './live-prefixes.js'
import { folderOf, type PrefixSnapshot } from './prefix-snapshot.js'
import { mismatchError, mismatchSummary } from './schema-mismatch.js'

export interface ConfigOptions extends LiveOptions {
  /**
   * Saves the last good configuration in this file, with mode 0600. A service starts from it if the
   * first load takes more than 2 s, finds no cluster, fails the schema or finds that the cluster
   * has lost its history and all of the keys.
   */
  readonly cacheFile?: string | undefined
  /**
   * The prefixes that must have keys, or `true` for all. An empty one is rejected like a change that
   * fails the schema.
   */
  readonly required?: boolean | readonly string[] | undefined
  /**
   * Keeps a leased key under this prefix, from which `metastore instances` tells whether this
   * instance runs with the current settings or rejects them. It never holds a value. The prefix must
   * not overlap the watched ones. A report that cannot be written is a process warning, and is
   * retried in the background.
   */
  readonly report?: string | undefined
}

/** What a `change` listener of a configuration receives. */
export interface ConfigChange<Value> {
  readonly value: Value
  readonly previous: Value
  readonly revision: number
}

/** Leaves out the exception, any part of which can quote a value. */
const listenerFailure: Objection = { reason: 'a change listener failed; see the log' }

interface Validated<Value> {
  readonly settings: readonly Setting[]
  readonly input: unknown
  readonly value: Value
}

/**
 * The keys of one or more prefixes as a nested, validated object, which follows the cluster until it
 * is closed. With a `change` or `sync` listener, it keeps the process alive.
 */
export class Config<Value> extends LiveEmitter<ConfigChange<Value>> implements AsyncDisposable {
  readonly #context: ClientContext<unknown>
  readonly #prefixes: readonly string[]
  readonly #validate: Validator<Value>
  #live: LivePrefixes | undefined
  #reporter: Reporter | undefined
  /** What a report says in place of a schema's messages. */
  readonly #objections = new WeakMap<Error, Objection>()
  #current: Validated<Value> | undefined
  /** Becomes current together with its revision. */
  #staged: Validated<Value> | undefined
  #revision = 0
  /** What the listeners make of the current value. */
  #attempt = new ChangeAttempt()

  private constructor(
    context: ClientContext<unknown>,
    prefixes: readonly string[],
    validate: Validator<Value>,
  ) {
    super(context.connection.processRef)
    this.#context = context
    this.#prefixes = prefixes
    this.#validate = validate
  }

  /** Resolves once there is a valid object. Use `client.config`. */
  static async open<Value>(
    context: ClientContext<unknown>,
    prefix: string | readonly string[],
    schema: StandardSchema<unknown, Value>,
    options: ConfigOptions = {},
  ): Promise<Config<Value>> {
    checkOptions(options, 'cacheFile', 'required', 'report', 'signal', 'onError')
    const { cacheFile, signal, onError } = options
    const { calls, clock, processRef } = context.connection
    const prefixes = foldersOf(prefix)
    const required = requiredOf(options.required ?? false, prefixes)
    const config = new Config(context, prefixes, validatorOf(schema))
    if (onError !== undefined) config.on('error', onError)
    // Errors about a value or the cache file already say what they are about.
    const explain = (error: unknown): unknown =>
      hasCode(error, 'value-unreadable', 'configuration-invalid')
        ? error
        : new KeyError(prefixes.join(', '), error, 'prefix')
    const stored = prefixes.map((each) => context.keys.encode(each))
    const reporter = reporterOf(context, options.report, stored)
    config.#reporter = reporter
    const tooWide = emptyPrefixWarning(stored)
    if (tooWide !== undefined) warn(tooWide)
    const opening = LivePrefixes.open({
      calls,
      clock,
      cacheFile,
      signal,
      prefixes: stored,
      required: required.map((each) => context.keys.encode(each)),
      nameOf: (key) => context.keys.decode(key),
      accept: (snapshot) => config.#stage(snapshot),
      reporter,
      awaitsVerdict: true,
      onCurrent: (snapshot, live) => {
        reporter?.accept(snapshot)
        config.#publish(snapshot, live)
      },
      onRejected: (error, snapshot) => {
        reporter?.reject(snapshot, config.#objectionTo(error))
        report(config, explain(error))
      },
      onWarning: warn,
      onError: (error) => report(config, explain(error)),
      onSync: (inSync) => notify(config, 'sync', inSync),
      onClose: () => {
        config.stopped()
        void reporter?.close()
      },
    })
    config.#live = await processRef.during(opening).catch((error: unknown) => {
      throw signal?.aborted ? error : explain(error)
    })
    return config
  }

  /** The last valid object. It is frozen, and is replaced only when its contents change. */
  get value(): Value {
    return this.#current?.value as Value
  }

  /** The revision at which `value` was read. It decreases if the cluster is restored. */
  get revision(): number {
    return this.#revision
  }

  /**
   * False after a start from the cache, or a disconnect, partition or lag, until it has caught up.
   * Also false while the cluster has lost all of the keys.
   */
  get inSync(): boolean {
    return this.#live?.inSync ?? false
  }

  /** Why the stored configuration is rejected, for as long as `value` is an older one. */
  get error(): UnreadableValueError | undefined {
    return this.#live?.error as UnreadableValueError | undefined
  }

  /**
   * Stops following the cluster, waits for the cache file, and deletes the report. `value` stays
   * readable. Idempotent.
   */
  async close(): Promise<void> {
    await this.#live?.close()
    if (this.#reporter) await this.#context.connection.processRef.during(this.#reporter.close())
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  async #stage(snapshot: PrefixSnapshot): Promise<void> {
    const current = this.#current
    const layers = settingsOf(snapshot, this.#prefixes, this.#context.keys)
    const settings = layers.flat()
    const input = mergeSettings(layers)
    if (current !== undefined && isDeepStrictEqual(input, current.input)) {
      this.#staged = { ...current, settings }
      return
    }
    const result = await this.#validate(input)
    if (result.issues) {
      const mismatch = {
        issues: result.issues,
        settings,
        previous: current?.settings ?? [],
        lastPrefix: this.#prefixes.at(-1) ?? '',
        revision: snapshot.revision,
      }
      const error = mismatchError(mismatch)
      const { key, reason } = mismatchSummary(mismatch)
      const stored = key === undefined ? undefined : this.#context.keys.encode(key)
      this.#objections.set(error, { key: stored, reason })
      throw error
    }
    this.#staged = { settings, input, value: frozenCopy(result.value, current?.value) as Value }
  }

  #objectionTo(error: unknown): Objection {
    const { keys } = this.#context
    return this.#objections.get(error as Error) ?? objectionOf(error, (key) => keys.encode(key))
  }

  #publish(snapshot: PrefixSnapshot, live: LivePrefixes): void {
    const { revision } = snapshot
    const previous = this.#current
    this.#current = this.#staged
    this.#revision = revision
    const judge = (works: boolean): void =>
      works ? live.works(snapshot) : live.failed(snapshot, listenerFailure, this.#attempt)
    if (previous === undefined || Object.is(previous.value, this.value)) {
      this.#attempt.reportTo(judge)
    } else {
      this.#attempt.reportTo(undefined)
      this.#attempt = new ChangeAttempt(judge)
      const change = { value: this.value, previous: previous.value, revision }
      const calls = this.rawListeners('change').map((listener) => () => listener(change))
      this.#attempt.run(calls, (error) => report(this, error))
    }
    if (!this.#attempt.hasVerdict) live.undecided(snapshot, this.#attempt)
  }
}

function reporterOf(
  { connection, keys }: ClientContext<unknown>,
  prefix: string | undefined,
  watched: readonly Buffer[],
): Reporter | undefined {
  if (prefix === undefined) return undefined
  textBytes(prefix, 'report')
  return new Reporter({
    connection,
    under: keys.encode(prefix).toString(),
    prefixes: watched.map(String),
    optionName: 'report',
    onWarning: warn,
  })
}

function requiredOf(required: boolean | readonly string[], prefixes: string[]): string[] {
  if (typeof required === 'boolean') return required ? prefixes : []
  const folders = required.flatMap(foldersOf)
  const stray = folders.find((each) => !prefixes.includes(each))
  if (stray === undefined) return folders
  throw new TypeError(`required: ${quote(stray)} is not one of the prefixes`)
}

function foldersOf(prefix: string | readonly string[]): string[] {
  const prefixes = [prefix].flat()
  if (prefixes.length === 0) throw new TypeError('the array of prefixes must not be empty')
  return prefixes.map((each) => {
    textBytes(each, 'the prefix')
    return folderOf(each)
  })
}
