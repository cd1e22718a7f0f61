import { isDeepStrictEqual } from 'node:util'
import { quote } from '../../base/encoding/quoting.js'
import { hasCode, MetastoreError } from '../../base/errors/errors.js'
import type { ClientConnection, ClientContext } from '../../client/context.js'
import { KeyError } from '../../client/key-error.js'
import type { LiveOptions } from '../../client/live/live.js'
import { LiveEmitter, notify, report } from '../../client/live/live-emitter.js'
import { type StandardSchema, type Validator, validatorOf } from '../../client/schema.js'
import { checkOptions, textBytes, UnreadableValueError } from '../../client/values.js'
import { folderOf } from '../../transfer/keys/prefix-rule.js'
import { changeRevisionOf } from '../source/change-revision.js'
import { LivePrefixes } from '../source/live-prefixes.js'
import type { PrefixSnapshot } from '../source/prefix-snapshot.js'
import type { Objection } from '../source/report-tracker.js'
import { type Identity, objectionOf, Reporter } from '../source/reporter.js'
import { ChangeAttempt } from './change-attempt.js'
import { type ConfigHost, processHost } from './config-host.js'
import { frozenCopy, mergeSettings, type Setting, settingsOf } from './config-tree.js'
import { expandedSettings } from './expanded-settings.js'
import { RollingConfig } from './rolling-config.js'
import { type RollingConfigOptions, rollingOptionsOf } from './rolling-options.js'
import { mismatchError, mismatchSummary } from './schema-mismatch.js'

// biome-ignore lint/suspicious/noExplicitAny: a wrapper that takes plain `ConfigOptions` must fit every schema.
export interface ConfigOptions<Value = any> extends LiveOptions {
  /**
   * Saves the last good configuration in this file, with mode 0600. A service starts from it if the
   * first load takes more than 2 s, finds no cluster, fails the schema or finds that the cluster
   * has lost its history and all of the keys.
   */
  readonly cacheFile?: string | undefined
  /**
   * The prefixes that must have keys, or `false` for none. By default all of them must. An empty one
   * is rejected like a change that fails the schema.
   */
  readonly required?: boolean | readonly string[] | undefined
  /** Allows an empty prefix outside a namespace, which selects every key. */
  readonly all?: boolean | undefined
  /**
   * Keeps a leased key under this prefix, from which `metastore instances` tells whether this
   * instance runs with the current settings or rejects them. It never holds a value. The prefix must
   * not overlap the watched ones. A report that cannot be written is a process warning, and is
   * retried in the background.
   */
  readonly report?: string | undefined
  /**
   * Makes the instances that share `report` and the prefixes try a change on one of them first,
   * and then take it a quarter at a time. A failed listener, a failing `ready` or a crash halts it,
   * and `value` returns to the stable object. Needs `report`.
   */
  readonly rolling?: boolean | RollingConfigOptions<Value> | undefined
  /**
   * Replaces `${NAME}` in a value with the value of another key, before the schema. Compose's
   * operators work, such as `${NAME:-default}` and `${NAME:?message}`.
   * `db/password` has the name `DB_PASSWORD`, and `$${` is a literal `${`. A bad reference is
   * rejected like a change that fails the schema.
   */
  readonly expand?: boolean | undefined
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
  readonly snapshot: PrefixSnapshot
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
  #rolling: RollingConfig<Validated<Value>, Value> | undefined
  /** What a report says in place of a schema's messages. */
  readonly #objections = new WeakMap<Error, Objection>()
  #current: Validated<Value> | undefined
  /** Becomes current together with its revision, or once this instance is admitted. */
  #staged: Validated<Value> | undefined
  #revision = 0
  #expands = false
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
    options: ConfigOptions<Value> = {},
    host: ConfigHost = processHost,
  ): Promise<Config<Value>> {
    checkOptions(
      options,
      'cacheFile',
      'required',
      'all',
      'report',
      'rolling',
      'expand',
      'signal',
      'onError',
    )
    const { cacheFile, signal, onError } = options
    const { calls, clock, closing, processRef } = context.connection
    const turns = rollingOptionsOf(options.rolling, options.report)
    const prefixes = foldersOf(prefix)
    const required = requiredOf(options.required ?? true, prefixes)
    for (const each of prefixes) context.keys.rejectWide(each, 'read', options.all)
    const config = new Config(context, prefixes, validatorOf(schema))
    config.#expands = options.expand ?? false
    if (onError !== undefined) config.on('error', onError)
    // Errors about a value or the cache file already say what they are about.
    const explain = (error: unknown): unknown =>
      hasCode(error, 'value-unreadable', 'configuration-invalid')
        ? error
        : new KeyError(prefixes.join(', '), error, 'prefix')
    const stored = prefixes.map((each) => context.keys.encode(each))
    const place = placeOf(context, options.report, stored, host, turns?.job)
    const reporter = place?.reporter
    const rolling = turns && place && config.#rollingOf(turns, place, host)
    config.#reporter = reporter
    config.#rolling = rolling
    let removeFarewell: (() => void) | undefined
    let closedBy: unknown
    const opening = LivePrefixes.open({
      calls,
      clock,
      cacheFile: cacheFile === undefined ? undefined : host.cacheAt(cacheFile),
      signal,
      prefixes: stored,
      required: required.map((each) => context.keys.encode(each)),
      nameOf: (key) => context.keys.decode(key),
      accept: async (snapshot) => {
        config.#staged = await config.#validated(snapshot, config.#staged)
        rolling?.follower.offer({ snapshot, values: config.#staged })
      },
      standIn: async () => rolling?.follower.standIn(),
      reporter,
      isRolling: rolling !== undefined,
      awaitsVerdict: true,
      onCurrent: (snapshot, live) => {
        reporter?.accept(snapshot)
        if (rolling === undefined) return config.#follow(snapshot, live)
        config.#updateRevision()
        rolling.follower.refresh()
      },
      onRejected: (error, snapshot) => {
        reporter?.reject(snapshot, config.#objectionTo(error))
        rolling?.follower.refresh()
        report(config, explain(error))
      },
      onError: (error) => report(config, explain(error)),
      onSync: (inSync) => notify(config, 'sync', inSync),
      onClose: (reason) => {
        closedBy ??= reason ?? new MetastoreError('client-closed')
        config.stopped()
        void (rolling ?? reporter)?.close().then(removeFarewell)
      },
    })
    config.#live = await processRef.during(opening).catch((error: unknown) => {
      throw signal?.aborted ? error : explain(error)
    })
    // An instance whose lease is only revoked would count as lost.
    if (reporter && closedBy === undefined)
      removeFarewell = closing?.addFarewell(() => config.close())
    if (rolling === undefined) return config
    await processRef.during(rolling.start(config.#live)).catch((error: unknown) => {
      closedBy ??= error
    })
    if (closedBy === undefined) return config
    await config.close()
    throw closedBy
  }

  /** The last valid object. It is frozen, and is replaced only when its contents change. */
  get value(): Value {
    return this.#current?.value as Value
  }

  /** The revision at which `value` was read. It decreases after a restore, or a return with `rolling`. */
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

  /**
   * Why the stored configuration is rejected, for as long as `value` is an older one. With `rolling`,
   * that may have happened on another instance.
   */
  get error(): UnreadableValueError | undefined {
    return (this.#live?.error ?? this.#rolling?.error) as UnreadableValueError | undefined
  }

  /**
   * Stops following the cluster, waits for the cache file, and deletes the report. `value` stays
   * readable. A job in a trial keeps its report until the process exits. Idempotent.
   */
  async close(): Promise<void> {
    const { processRef } = this.#context.connection
    await this.#live?.close()
    if (this.#reporter === undefined) return
    await processRef.during((this.#rolling ?? this.#reporter).close())
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  #rollingOf(
    options: RollingConfigOptions<Value>,
    place: Place,
    host: ConfigHost,
  ): RollingConfig<Validated<Value>, Value> {
    const { calls, clock } = place.connection
    const name = this.#prefixes.join(', ')
    return new RollingConfig<Validated<Value>, Value>({
      ...place,
      calls,
      clock,
      host,
      ...options,
      isSame: (a, b) => isDeepStrictEqual(a.input, b.input),
      valuesOf: (snapshot) => this.#validated(snapshot, this.#staged),
      value: () => this.value,
      publish: (next, onVerdict) => {
        const previous = this.#current
        if (!isDeepStrictEqual(next.input, previous?.input))
          this.#current = { ...next, value: frozenCopy(next.value, previous?.value) as Value }
        this.#updateRevision()
        if (!this.#announce(previous, onVerdict)) onVerdict(true)
      },
      errorOf: (snapshot, reason) => {
        const revision = changeRevisionOf(snapshot)
        return new UnreadableValueError(
          name,
          revision,
          `revision ${revision} is rejected: ${reason}`,
        )
      },
      onError: (error) => report(this, error),
    })
  }

  /** @throws UnreadableValueError */
  async #validated(
    snapshot: PrefixSnapshot,
    current: Validated<Value> | undefined,
  ): Promise<Validated<Value>> {
    const written = settingsOf(snapshot, this.#prefixes, this.#context.keys)
    const layers = this.#expands ? expandedSettings(written, snapshot.revision) : written
    const settings = layers.flat()
    const input = mergeSettings(layers)
    if (current !== undefined && isDeepStrictEqual(input, current.input)) {
      return { ...current, snapshot, settings }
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
    return { snapshot, settings, input, value: frozenCopy(result.value, current?.value) as Value }
  }

  #objectionTo(error: unknown): Objection {
    const { keys } = this.#context
    return this.#objections.get(error as Error) ?? objectionOf(error, (key) => keys.encode(key))
  }

  #follow(snapshot: PrefixSnapshot, live: LivePrefixes): void {
    const previous = this.#current
    this.#current = this.#staged
    this.#revision = snapshot.revision
    const judge = (works: boolean): void =>
      works ? live.works(snapshot) : live.failed(snapshot, listenerFailure, this.#attempt)
    if (!this.#announce(previous, judge)) this.#attempt.reportTo(judge)
    if (!this.#attempt.hasVerdict) live.undecided(snapshot, this.#attempt)
  }

  /** With `rolling`, the revision follows the store for as long as that gives the same object. */
  #updateRevision(): void {
    const current = this.#current
    const staged = this.#staged
    const stored = this.#live?.snapshot
    if (current === undefined || staged === undefined || stored === undefined) return
    const isStored = isDeepStrictEqual(current.input, staged.input)
    if (isStored) this.#current = { ...current, snapshot: stored }
    this.#revision = (isStored ? stored : current.snapshot).revision
  }

  /** Calls the `change` listeners. Returns false if the object is the first, or the same. */
  #announce(previous: Validated<Value> | undefined, onVerdict: (works: boolean) => void): boolean {
    if (previous === undefined || Object.is(previous.value, this.value)) return false
    this.#attempt.reportTo(undefined)
    this.#attempt = new ChangeAttempt(onVerdict)
    const change = { value: this.value, previous: previous.value, revision: this.#revision }
    const calls = this.rawListeners('change').map((listener) => () => listener(change))
    this.#attempt.run(calls, (error) => report(this, error))
    return true
  }
}

/** Where an instance reports. The prefixes are the stored ones. */
interface Place {
  readonly connection: ClientConnection
  /** Closes the connection, unless it is the client's. */
  disconnect(): Promise<void> | undefined
  readonly identity: Identity
  readonly under: string
  readonly prefixes: readonly string[]
  readonly reporter: Reporter
}

function placeOf(
  { connection: shared, keys }: ClientContext<unknown>,
  prefix: string | undefined,
  watched: readonly Buffer[],
  host: ConfigHost,
  isJob = false,
): Place | undefined {
  if (prefix === undefined) return undefined
  textBytes(prefix, 'report')
  const under = keys.encode(prefix).toString()
  // A job learns its outcome only after it has closed its client.
  const own = isJob ? shared.duplicate?.() : undefined
  const connection = own ?? shared
  const place = { connection, identity: host.newIdentity(), under, prefixes: watched.map(String) }
  const reporter = new Reporter({ ...place, optionName: 'report', onWarning: host.warn })
  return { ...place, reporter, disconnect: () => own?.close() }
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
