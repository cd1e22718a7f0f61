import {
  type CancelSignal,
  CancelSource,
  readCanceledError,
} from '../../base/async/cancel-signal.js'
import type { ClientContext, Entry } from '../context.js'
import { KeyError } from '../key-error.js'
import type { KeyRange } from '../keys.js'
import { checkOptions, type UnreadableValueError } from '../values.js'
import { type LiveChange, LiveCopy, type Update } from './live-copy.js'
import { LiveEmitter, type LiveError, notify, report } from './live-emitter.js'
import { LiveSession } from './live-session.js'
import { keepReloading } from './reloads.js'

export interface LiveOptions {
  /** Aborting cancels the first load, or closes the map. */
  readonly signal?: CancelSignal | undefined
  /** An `error` listener that also hears of malformed values in the first load. */
  readonly onError?: ((error: LiveError) => unknown) | undefined
}

/**
 * A read-only local copy of the keys with a prefix, which follows the cluster until it is closed.
 * It stays readable during an outage. Like a pending watch loop, an open map with a `change` or
 * `sync` listener keeps the process alive.
 */
export class LiveMap<Value>
  extends LiveEmitter<readonly LiveChange<Value>[]>
  implements Iterable<[string, Value]>, AsyncDisposable
{
  readonly #context: ClientContext<Value>
  readonly #prefix: string
  readonly #range: Required<KeyRange>
  readonly #copy: LiveCopy<Value>
  readonly #closed = new CancelSource()
  #inSync = false

  private constructor(context: ClientContext<Value>, prefix: string) {
    super(context.connection.processRef)
    this.#prefix = prefix
    this.#context = context
    this.#range = context.keys.range(prefix)
    this.#copy = new LiveCopy(context)
  }

  /** Resolves after the first load. Use `client.live`. */
  static async open<Value>(
    context: ClientContext<Value>,
    prefix: string,
    options: LiveOptions = {},
  ): Promise<LiveMap<Value>> {
    checkOptions(options, 'signal', 'onError')
    const { signal, onError } = options
    const map = new LiveMap(context, prefix)
    if (onError !== undefined) map.on('error', onError)
    const abort = (): void => map.#stop(readCanceledError(signal?.reason))
    map.#closed.addEventListener('abort', () => signal?.removeEventListener('abort', abort))
    signal?.addEventListener('abort', abort)
    const loaded = new Promise<void>((resolve, reject) => {
      map.#closed.addEventListener('abort', () => reject(map.#closed.reason))
      if (signal?.aborted) abort()
      map.#follow(resolve).catch((error) => map.#stop(new KeyError(prefix, error, 'prefix')))
    })
    await context.connection.processRef.during(loaded)
    return map
  }

  /** False from when a disconnect, partition or lag is noticed until the map has caught up. */
  get inSync(): boolean {
    return this.#inSync
  }

  /** The revision of the last change or load. It decreases if the cluster is restored. */
  get revision(): number {
    return this.#copy.revision
  }

  /** The keys whose stored value is malformed. The map keeps their last good value, if any. */
  get errors(): ReadonlyMap<string, UnreadableValueError> {
    return this.#copy.errors
  }

  get size(): number {
    return this.#copy.entries.size
  }

  /** `key` includes the prefix. */
  get(key: string): Value | undefined {
    return this.getEntry(key)?.value
  }

  getEntry(key: string): Entry<Value> | undefined {
    return this.#copy.entries.get(key)
  }

  has(key: string): boolean {
    return this.#copy.entries.has(key)
  }

  keys(): IterableIterator<string> {
    return this.#copy.entries.keys()
  }

  *values(): IterableIterator<Value> {
    for (const { value } of this.#copy.entries.values()) yield value
  }

  *entries(): IterableIterator<[string, Value]> {
    for (const { key, value } of this.#copy.entries.values()) yield [key, value]
  }

  [Symbol.iterator](): IterableIterator<[string, Value]> {
    return this.entries()
  }

  forEach(callback: (value: Value, key: string, map: this) => void): void {
    for (const [key, value] of this) callback(value, key, this)
  }

  /** Stops following the cluster. The last values stay readable. Idempotent. */
  async close(): Promise<void> {
    this.#stop(undefined)
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  #follow(onLoaded: () => void): Promise<void> {
    return keepReloading({
      clock: this.#context.connection.clock,
      closed: this.#closed,
      runSession: (source, onInSync) =>
        this.#runSession(source, () => {
          onInSync()
          onLoaded()
        }),
      hasLoaded: () => this.revision > 0,
      onInterrupted: () => this.#setInSync(false),
      onError: (error) => report(this, new KeyError(this.#prefix, error, 'prefix')),
    })
  }

  #runSession(source: CancelSource, onInSync: () => void): Promise<unknown> {
    const { calls, clock } = this.#context.connection
    const copy = this.#copy
    const commit = (updates: readonly Update<Value>[], revision: number): void => {
      if (!source.aborted) this.#commit(updates, revision)
    }
    return new LiveSession({
      calls,
      clock,
      source,
      range: this.#range,
      replace: async (keyValues, revision) => commit(await copy.diff(keyValues), revision),
      apply: async (events, revision) => commit(await copy.decode(events), revision),
      setInSync: (inSync) => {
        this.#setInSync(inSync)
        if (inSync) onInSync()
      },
    }).run()
  }

  #commit(updates: readonly Update<Value>[], revision: number): void {
    const changes = this.#copy.commit(updates, revision)
    if (changes.length > 0) notify(this, 'change', changes)
    for (const update of updates) if (update.type === 'unreadable') report(this, update.error)
  }

  #stop(reason: unknown): void {
    this.#closed.abort(reason)
    this.stopped()
    this.#setInSync(false)
  }

  #setInSync(inSync: boolean): void {
    if (this.#inSync === inSync) return
    this.#inSync = inSync
    notify(this, 'sync', inSync)
  }
}
