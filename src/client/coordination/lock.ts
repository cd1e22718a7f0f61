import type { Ownership } from '../concurrency/index.js'
import type { KeyCodec } from '../keys.js'
import { encodeChecked, type ValueCodec } from '../values.js'

/** A lock held by this client. */
export class Lock implements AsyncDisposable {
  readonly #ownership: Ownership
  readonly #keys: KeyCodec

  constructor(ownership: Ownership, keys: KeyCodec) {
    this.#keys = keys
    this.#ownership = ownership
  }

  /** The lock's key, such as `jobs/694d8f1a2b3c4d5e`. */
  get key(): string {
    return this.#keys.decode(this.#ownership.key)
  }

  /**
   * Aborts as soon as another client might hold the lock. Pass it to the work that the lock
   * protects.
   */
  get lost(): AbortSignal {
    return this.#ownership.lost
  }

  /**
   * Passes the lock to the next waiter immediately, or after `ttlSeconds` if no server is
   * reachable. Idempotent.
   */
  release(): Promise<void> {
    return this.#ownership.release()
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.release()
  }
}

/** This client's leadership of an election. */
export class Leadership<Value> implements AsyncDisposable {
  readonly #ownership: Ownership
  readonly #values: ValueCodec<unknown>

  constructor(ownership: Ownership, values: ValueCodec<unknown>) {
    this.#ownership = ownership
    this.#values = values
  }

  /** Aborts as soon as another client might be the leader. */
  get lost(): AbortSignal {
    return this.#ownership.lost
  }

  /**
   * Updates the leader's value.
   * @throws MetastoreError `not-elected` if leadership was lost
   */
  async proclaim(value: Value): Promise<void> {
    await this.#ownership.proclaim(await encodeChecked(this.#values, value))
  }

  /** Passes leadership to the next candidate, like {@link Lock.release}. Idempotent. */
  resign(): Promise<void> {
    return this.#ownership.release()
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.resign()
  }
}
