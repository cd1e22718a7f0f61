import type { CancelSignal } from '../base/async/cancel-signal.js'
import { hasCode, MetastoreError } from '../base/errors/errors.js'
import { defaultTtlSeconds, Session } from './concurrency/index.js'
import type { ClientConnection } from './context.js'
import { checkOptions } from './values.js'

export interface LeaseOptions {
  /**
   * How long the keys remain if this process crashes or is cut off. Defaults to 15. The server
   * enforces a minimum of 2.
   */
  readonly ttlSeconds?: number | undefined
  /** Aborting rejects the call. It has no effect once the call has resolved. */
  readonly signal?: CancelSignal | undefined
}

const sessions = new WeakMap<object, Session>()

/** A lease that is renewed in the background. Attach keys with `put(key, value, { lease })`. */
export class Lease implements AsyncDisposable {
  readonly #session: Session

  constructor(session: Session) {
    this.#session = session
    sessions.set(this, session)
  }

  /** etcdctl shows the ID in hexadecimal: `lease.id.toString(16)`. */
  get id(): bigint {
    return this.#session.lease
  }

  /**
   * Aborts when the lease may have expired, or within a third of its TTL after another client
   * revoked it. It does not abort on {@link revoke}.
   */
  get lost(): AbortSignal {
    return this.#session.lost
  }

  /**
   * Deletes the lease and its keys immediately, or after `ttlSeconds` if no server is reachable.
   * Idempotent.
   */
  revoke(): Promise<void> {
    return this.#session.close()
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.revoke()
  }
}

export async function grantLease(
  { calls, clock }: ClientConnection,
  options: LeaseOptions = {},
): Promise<Lease> {
  const ttlSeconds = readTtlSeconds(options)
  return new Lease(await Session.open({ calls, clock, ttlSeconds, signal: options.signal }))
}

/** @throws TypeError for invalid options */
export function readTtlSeconds(options: LeaseOptions): number {
  checkOptions(options, 'ttlSeconds', 'signal')
  return Math.ceil(options.ttlSeconds ?? defaultTtlSeconds)
}

/** @throws TypeError if `lease` is not a {@link Lease} */
export function sessionOf(lease: Lease): Session {
  const session = sessions.get(lease)
  if (session === undefined) throw new TypeError('lease must be the result of client.lease()')
  return session
}

/**
 * Runs a write that attaches a key to the session's lease, and ends the session if the server no
 * longer has it.
 * @throws MetastoreError `lease-not-found`, also if the lease is no longer being renewed
 */
export async function writeWithLease<T>(
  session: Session,
  write: (id: bigint) => Promise<T>,
): Promise<T> {
  if (session.isEnded) throw new MetastoreError('lease-not-found')
  try {
    return await write(session.lease)
  } catch (error) {
    if (hasCode(error, 'lease-not-found')) session.lose('the lease expired or was revoked')
    throw error
  }
}
