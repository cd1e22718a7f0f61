import { EventEmitter } from 'node:events'
import { inspect } from 'node:util'
import type { ErrorCode } from '../../base/errors/error-catalogue.js'
import { isError } from '../../base/runtime/realm.js'
import type { ProcessRef } from '../../base/time/process-ref.js'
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
type Payload<Change, Name extends EventName> = (Omit<LiveEvents<unknown>, 'change'> & {
  change: Change
})[Name]
type Listener<Change, Name extends EventName> = (value: Payload<Change, Name>) => unknown

/**
 * An EventEmitter whose listeners cannot break it or each other, and which adds a listener only
 * once. It keeps the process alive while anyone is waiting for changes.
 */
export abstract class LiveEmitter<Change> extends EventEmitter {
  readonly #processRef: ProcessRef
  #holdsProcess = false
  #isStopped = false

  protected constructor(processRef: ProcessRef) {
    super()
    this.#processRef = processRef
    this.setMaxListeners(0)
  }

  override on<Name extends EventName>(name: Name, listener: Listener<Change, Name>): this {
    if (this.#isNew(name, listener)) super.on(name, listener)
    return this.#changed()
  }

  override addListener<Name extends EventName>(name: Name, listener: Listener<Change, Name>): this {
    return this.on(name, listener)
  }

  override prependListener<Name extends EventName>(
    name: Name,
    listener: Listener<Change, Name>,
  ): this {
    if (this.#isNew(name, listener)) super.prependListener(name, listener)
    return this.#changed()
  }

  override once<Name extends EventName>(name: Name, listener: Listener<Change, Name>): this {
    return super.once(name, listener)
  }

  override off<Name extends EventName>(name: Name, listener: Listener<Change, Name>): this {
    return this.removeListener(name, listener)
  }

  override removeListener<Name extends EventName>(
    name: Name,
    listener: Listener<Change, Name>,
  ): this {
    if (typeof listener === 'function') super.removeListener(name, listener)
    return this.#changed()
  }

  override removeAllListeners(...name: [name?: EventName]): this {
    super.removeAllListeners(...name)
    return this.#changed()
  }

  /** Call when no more changes will come. */
  protected stopped(): void {
    this.#isStopped = true
    this.#changed()
  }

  #isNew(name: unknown, listener: unknown): boolean {
    if (name !== 'change' && name !== 'sync' && name !== 'error') {
      throw new TypeError('the event must be "change", "sync" or "error"')
    }
    if (typeof listener !== 'function') throw new TypeError('the listener must be a function')
    return !this.rawListeners(name).some((added) => added === listener)
  }

  #changed(): this {
    const count = this.listenerCount('change') + this.listenerCount('sync')
    const isAwaited = !this.#isStopped && count > 0
    if (isAwaited === this.#holdsProcess) return this
    this.#holdsProcess = isAwaited
    if (isAwaited) this.#processRef.ref()
    else this.#processRef.unref()
    return this
  }
}

/** Unlike `emit`, reports a listener's exception and carries on. */
export function notify<Change, Name extends 'change' | 'sync'>(
  emitter: LiveEmitter<Change>,
  name: Name,
  value: Payload<Change, Name>,
): void {
  for (const listener of emitter.rawListeners(name)) {
    callListener(listener as Listener<Change, Name>, value, (error) => report(emitter, error))
  }
}

export function report<Change>(emitter: LiveEmitter<Change>, thrown: unknown): void {
  const error = isError(thrown) ? thrown : new Error(inspect(thrown), { cause: thrown })
  const listeners = emitter.rawListeners('error')
  if (listeners.length === 0) warn(error)
  for (const listener of listeners) callListener(listener as Listener<Change, 'error'>, error)
}
