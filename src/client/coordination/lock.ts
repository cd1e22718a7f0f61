import type { TxnRequest, TxnResponse } from '../../wire/index.js'
import type { CallOptions, Ownership, StoreCalls } from '../concurrency/index.js'
import type { ClientContext } from '../context.js'
import type { KeyCodec } from '../keys.js'
import { encodeChecked } from '../values.js'

const ownerships = new WeakMap<object, Ownership>()

/** A lock held by this client. */
export class Lock implements AsyncDisposable {
  readonly #ownership: Ownership
  readonly #keys: KeyCodec

  constructor(ownership: Ownership, keys: KeyCodec) {
    this.#keys = keys
    this.#ownership = ownership
    ownerships.set(this, ownership)
  }

  /** The lock's key, such as `jobs/694d8f1a2b3c4d5e`. */
  get key(): string {
    return this.#keys.decode(this.#ownership.key)
  }

  /**
   * Aborts as soon as another client might hold the lock. Pass it to the work that the lock
   * protects, and pass the lock as `ifHeld` to its writes.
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
  readonly #context: ClientContext<unknown>

  constructor(ownership: Ownership, context: ClientContext<unknown>) {
    this.#ownership = ownership
    this.#context = context
    ownerships.set(this, ownership)
  }

  /** Aborts as soon as another client might be the leader. */
  get lost(): AbortSignal {
    return this.#ownership.lost
  }

  /**
   * Updates the leader's value.
   * @throws MetastoreError `not-elected` if leadership was lost
   */
  proclaim(value: Value): Promise<void> {
    return this.#context.run(async () => {
      await this.#ownership.proclaim(await encodeChecked(this.#context.values, value))
    })
  }

  /** Passes leadership to the next candidate, like {@link Lock.release}. Idempotent. */
  resign(): Promise<void> {
    return this.#ownership.release()
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.resign()
  }
}

/** @throws TypeError if `held` is neither a {@link Lock} nor a {@link Leadership} */
export function ownershipOf(held: object): Ownership {
  const ownership = ownerships.get(held)
  if (ownership === undefined) throw new TypeError('ifHeld must be a lock or a leadership')
  return ownership
}

/**
 * Runs a transaction, which is fenced if there is a lock or leadership.
 * @throws MetastoreError `session-expired` if that is no longer held
 */
export function fencedTxn(
  calls: StoreCalls,
  request: Pick<TxnRequest, 'compare' | 'success'>,
  { ifHeld, signal, reason }: CallOptions & { readonly ifHeld?: object | undefined },
): Promise<TxnResponse> {
  if (ifHeld === undefined) return calls.txn(request, { signal, reason })
  return ownershipOf(ifHeld).txnIfHeld(calls, request, { signal, reason })
}
