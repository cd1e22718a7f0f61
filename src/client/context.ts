import type { CancelSignal } from '../base/cancel-signal.js'
import type { Clock } from '../base/clock.js'
import { hasCode } from '../base/errors.js'
import type { ProcessRef } from '../base/process-ref.js'
import type { KeyValue } from '../wire/index.js'
import type { StoreCalls } from './concurrency/index.js'
import { KeyCodec } from './keys.js'
import type { Rpc } from './rpc.js'
import { UnreadableValueError, type ValueCodec } from './values.js'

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

/** The dependencies of a client. */
export interface ClientConnection {
  readonly calls: StoreCalls
  readonly rpc: Rpc
  readonly clock: Clock
  /** Keeps the process alive while a request is in flight. */
  readonly processRef: ProcessRef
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

  /** @throws MetastoreError `value-unreadable`, which names the key */
  entryOf(keyValue: Pick<KeyValue, 'key' | 'value' | 'modRevision'>): Entry<Value> {
    const key = this.keys.decode(keyValue.key)
    try {
      return { key, value: this.values.decode(keyValue.value), revision: keyValue.modRevision }
    } catch (error) {
      if (!hasCode(error, 'value-unreadable')) throw error
      throw new UnreadableValueError(key, keyValue.modRevision, error.message)
    }
  }
}
