import { EventEmitter } from 'node:events'
import { inspect } from 'node:util'
import type { ErrorCode } from '../../base/errors/error-catalogue.js'
import { isError } from '../../base/realm.js'
import { callListener, warn } from '../listeners.js'
import type { LiveChange } from './live-copy.js'

/**
 * A malformed value or a rejected reload, both of which are MetastoreErrors with a `key`. A
 * listener's exception is passed on unchanged.
 */
export interface LiveError extends Error {
  readonly code?: ErrorCode
  /** The key of a malformed value, or the prefix of a rejected reload. */
  readonly key?: string
  /** The revision of a malformed value. */
  readonly revision?: number
}

/** The events of a live map, and what their listeners receive. */
export interface LiveEvents<Value> {
  /** All changes of one revision or one reload. The map already contains them. */
  change: readonly LiveChange<Value>[]
  /** The new value of `inSync`. */
  sync: boolean
  /** None of these stops the map. Without a listener, it becomes a process warning. */
  error: LiveError
}

type EventName = keyof LiveEvents<unknown>
type Listener<Value, Name extends EventName> = (value: LiveEvents<Value>[Name]) => unknown

/**
 * An EventEmitter whose listeners cannot break it or each other, and which adds a listener only
 * once. It tells its subclass whether anyone is waiting for changes.
 */
export abstract class LiveEmitter<Value> extends EventEmitter {
  protected constructor() {
    super()
    this.setMaxListeners(0)
  }

  override on<Name extends EventName>(name: Name, listener: Listener<Value, Name>): this {
    if (this.#isNew(name, listener)) super.on(name, listener)
    return this.#changed()
  }

  override addListener<Name extends EventName>(name: Name, listener: Listener<Value, Name>): this {
    return this.on(name, listener)
  }

  override prependListener<Name extends EventName>(
    name: Name,
    listener: Listener<Value, Name>,
  ): this {
    if (this.#isNew(name, listener)) super.prependListener(name, listener)
    return this.#changed()
  }

  override once<Name extends EventName>(name: Name, listener: Listener<Value, Name>): this {
    return super.once(name, listener)
  }

  override off<Name extends EventName>(name: Name, listener: Listener<Value, Name>): this {
    return this.removeListener(name, listener)
  }

  override removeListener<Name extends EventName>(
    name: Name,
    listener: Listener<Value, Name>,
  ): this {
    if (typeof listener === 'function') super.removeListener(name, listener)
    return this.#changed()
  }

  override removeAllListeners(...name: [name?: EventName]): this {
    super.removeAllListeners(...name)
    return this.#changed()
  }

  /** Called after a listener was added or removed. */
  protected abstract listenersChanged(): void

  #isNew(name: unknown, listener: unknown): boolean {
    if (name !== 'change' && name !== 'sync' && name !== 'error') {
      throw new TypeError('the event must be "change", "sync" or "error"')
    }
    if (typeof listener !== 'function') throw new TypeError('the listener must be a function')
    return !this.rawListeners(name).some((added) => added === listener)
  }

  #changed(): this {
    this.listenersChanged()
    return this
  }
}

/** Unlike `emit`, reports a listener's exception and carries on. */
export function notify<Value, Name extends 'change' | 'sync'>(
  emitter: LiveEmitter<Value>,
  name: Name,
  value: LiveEvents<Value>[Name],
): void {
  for (const listener of emitter.rawListeners(name)) {
    callListener(listener as Listener<Value, Name>, value, (error) => report(emitter, error))
  }
}

export function report<Value>(emitter: LiveEmitter<Value>, thrown: unknown): void {
  const error = isError(thrown) ? thrown : new Error(inspect(thrown), { cause: thrown })
  const listeners = emitter.rawListeners('error')
  if (listeners.length === 0) warn(error)
  for (const listener of listeners) callListener(listener as Listener<Value, 'error'>, error)
}
