import type { CancelSignal } from '../base/async/cancel-signal.js'
import { hasCode } from '../base/errors/errors.js'
import { isPromise } from '../base/runtime/realm.js'
import type { Clock } from '../base/time/clock.js'
import type { ProcessRef } from '../base/time/process-ref.js'
import type { KeyValue } from '../wire/index.js'
import type { Closing } from './closing.js'
import type { StoreCalls } from './concurrency/index.js'
import { KeyCodec } from './keys.js'
import { callListener, warn } from './listeners.js'
import { turnIfDue } from './time-slice.js'
import type { Rpc } from './transport/rpc.js'
import { andThen, UnreadableValueError, type ValueCodec } from './values.js'

/** A key, its value and the revision of its last modification. */
export interface Entry<Value> {
  readonly key: string
  readonly value: Value
  readonly revision: number
}

export interface ClientCallOptions {
  /** Aborting rejects the call. A write that was already sent may still be applied. */
  readonly signal?: CancelSignal | undefined
}

export interface MalformedValueOptions {
  /**
   * Receives each malformed value's error, and the value is skipped. By default, a client with a
   * schema emits a process warning, and one without throws from the loop.
   */
  readonly onError?: ((error: UnreadableValueError) => unknown) | undefined
}

type Version = Pick<KeyValue, 'key' | 'value' | 'modRevision'>

/** The dependencies of a client. */
export interface ClientConnection {
  readonly calls: StoreCalls
  readonly rpc: Rpc
  readonly clock: Clock
  /** The time that durations such as `15m` count back from. Defaults to `Date.now`. */
  readonly wallTimeMs?: (() => number) | undefined
  /** Keeps the process alive while a request is in flight. */
  readonly processRef: ProcessRef
  /** Whether any server has ever accepted a connection. Absent for an embedded server. */
  readonly wasReached?: (() => boolean) | undefined
  /** The deadline of a request. Absent for an embedded server. */
  readonly timeoutMs?: number | undefined
  /** Aborts when the client or its embedded server closes, with the error of pending calls. */
  readonly closed?: CancelSignal | undefined
  /** Keeps a closing client connected while the owners of leases give them up. */
  readonly closing?: Closing | undefined
  /** Opens another connection with the same options, which outlives this one. Absent for an embedded server. */
  readonly duplicate?: (() => ClientConnection) | undefined
  /** Idempotent. */
  close(): Promise<void>
}

/** What the features of one client view share: its connection, value type and namespace. */
export class ClientContext<Value> {
  readonly connection: ClientConnection
  /** Takes and returns stored keys, which include the namespace. */
  readonly calls: StoreCalls
  readonly values: ValueCodec<Value>
  readonly keys: KeyCodec

  constructor(connection: ClientConnection, values: ValueCodec<Value>, keys = new KeyCodec()) {
    this.connection = connection
    this.calls = connection.calls
    this.values = values
    this.keys = keys
  }

  withValues<Other>(values: ValueCodec<Other>): ClientContext<Other> {
    return new ClientContext(this.connection, values, this.keys)
  }

  /** Returns the context of a nested namespace. */
  within(prefix: string): ClientContext<Value> {
    return new ClientContext(this.connection, this.values, this.keys.within(prefix))
  }

  /** Runs a call whose promise goes to the program. See {@link Closing.deferCancellation}. */
  run<T>(call: () => Promise<T>): Promise<T> {
    const { closing } = this.connection
    return closing === undefined ? call() : closing.deferCancellation(call())
  }

  /** @throws MetastoreError `value-unreadable`, which names the key */
  entryOf({ key: stored, value, modRevision }: Version): Entry<Value> | Promise<Entry<Value>> {
    const key = this.keys.decode(stored)
    const fail = (error: unknown): never => {
      if (!hasCode(error, 'value-unreadable')) throw error
      const options = error.cause === undefined ? {} : { cause: error.cause }
      throw new UnreadableValueError(key, modRevision, error.message, options)
    }
    try {
      const decoded = this.values.decode(value)
      const entry = andThen(decoded, (value) => ({ key, value, revision: modRevision }))
      return isPromise(entry) ? entry.catch(fail) : entry
    } catch (error) {
      return fail(error)
    }
  }

  /** @throws MetastoreError `value-unreadable` for the first malformed value */
  async entriesOf(versions: readonly Version[]): Promise<Entry<Value>[]> {
    const entries: Entry<Value>[] = []
    for (const version of versions) {
      const entry = this.entryOf(version)
      entries.push(isPromise(entry) ? await entry : entry)
    }
    return entries
  }

  /**
   * Like {@link entryOf}, for a stream that outlives a malformed value. Reports the error and
   * returns undefined, unless there is neither `onError` nor a schema.
   */
  async entryOrReport(
    version: Version,
    { onError = this.values.check && warn }: MalformedValueOptions,
  ): Promise<Entry<Value> | undefined> {
    try {
      return await this.entryOf(version)
    } catch (error) {
      if (onError === undefined || !(error instanceof UnreadableValueError)) throw error
      callListener(onError, error)
      await turnIfDue(this.connection.clock)
      return undefined
    }
  }
}
