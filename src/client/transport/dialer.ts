import { MetastoreError } from '../../base/errors/errors.js'
import type { Clock, Timer } from '../../base/time/clock.js'
import { DialError, describeFailure } from './dial-error.js'
import type { Grpc } from './load-grpc.js'
import { type Lookup, NameLookup, systemLookup } from './name-lookup.js'
import {
  type ConnectionFailure,
  type ServerAddress,
  ServerConnection,
} from './server-connection.js'

/** Attempts that nobody waits for are dropped, because they keep the process alive. */
const abandonAfterMs = 2500
const maxAttemptsPerEndpoint = 4
/** etcd closes the connections of clients that ping more often than every 5 s. */
const firstPingIntervalMs = 6000
const maxPingIntervalMs = 2 * 60 * 60 * 1000

export interface DialerOptions {
  /** At least one. */
  readonly addresses: readonly ServerAddress[]
  readonly clock: Clock
  readonly lookup?: Lookup
}

/** The owner of the connections that a {@link Dialer} has established. */
export interface DialerListener {
  probeTimeoutMs(): number
  onConnected(connection: ServerConnection): void
  onStalled(connection: ServerConnection): void
  /** The connection takes no more calls. */
  onClosing(connection: ServerConnection): void
}

interface Endpoint {
  readonly address: ServerAddress
  readonly name: NameLookup
  /** Oldest first. */
  readonly attempts: Set<ServerConnection>
}

/**
 * Connects to the endpoints in turn. A slow attempt continues beside later ones and the first to
 * succeed wins, so only the caller's timeout limits a name lookup or a handshake.
 */
export class Dialer {
  readonly #clock: Clock
  readonly #listener: DialerListener
  readonly #endpoints: readonly Endpoint[]
  readonly #connections = new Set<ServerConnection>()
  /** The latest failure of each endpoint since a connection was last established, oldest first. */
  readonly #failures = new Map<Endpoint, string>()
  /** Modulo the endpoint count, the index of the next one to try. */
  #next = 0
  #pingIntervalMs = firstPingIntervalMs
  #abandonTimer: Timer | undefined
  /** Settles the pending {@link dial}. */
  #settle: ((error?: MetastoreError) => void) | undefined

  constructor(
    { addresses, clock, lookup = systemLookup }: DialerOptions,
    listener: DialerListener,
  ) {
    this.#clock = clock
    this.#listener = listener
    this.#endpoints = addresses.map((address) => ({
      address,
      name: new NameLookup(address.host, lookup, clock),
      attempts: new Set(),
    }))
  }

  /** Counts each known address of a name. */
  get serverCount(): number {
    return this.#endpoints.reduce((sum, { name }) => sum + name.serverCount, 0)
  }

  /** Meaningful until the first connection is established. */
  get hasTriedAll(): boolean {
    return this.#next >= this.#endpoints.length
  }

  /** When the last name was first resolved. Infinite while one is being looked up. */
  get resolvedAtMs(): number {
    return Math.max(...this.#endpoints.map(({ name }) => name.knownSinceMs))
  }

  /**
   * Starts an attempt at the next endpoint, and resolves when any attempt has succeeded. Only one
   * call may be pending.
   * @throws MetastoreError `unreachable` if this attempt fails or `waitMs` pass, or `client-closed`
   */
  dial(grpc: Grpc, waitMs: number): Promise<void> {
    this.#abandonTimer?.cancel()
    const endpoint = this.#endpoints[this.#next++ % this.#endpoints.length] as Endpoint
    const { address, name } = endpoint
    return new Promise((resolve, reject) => {
      const settle = (error?: MetastoreError): void => {
        if (this.#settle !== settle) return
        this.#settle = undefined
        timer.cancel()
        if (error === undefined) resolve()
        else reject(error)
      }
      const fail = (failure: ConnectionFailure): void => {
        if (this.#settle !== settle) return
        this.#abandonTimer = this.#clock.schedule(abandonAfterMs, () => this.#dropAttempts())
        this.#failures.delete(endpoint)
        settle(new DialError(address, failure, this.#failures.values()))
        this.#failures.set(endpoint, describeFailure(address, failure))
      }
      const timer = this.#clock.schedule(waitMs, () =>
        fail({ reason: name.isWaiting ? 'name lookup timed out' : 'connection timed out' }),
      )
      this.#settle = settle
      this.#attempt(grpc, endpoint, fail)
    })
  }

  /** Destroys every connection. Idempotent. */
  close(): void {
    this.#dropAttempts()
    for (const connection of this.#connections) connection.destroy()
    this.#connections.clear()
    this.#settle?.(new MetastoreError('client-closed'))
  }

  #attempt(grpc: Grpc, endpoint: Endpoint, fail: (failure: ConnectionFailure) => void): void {
    const { address, name, attempts } = endpoint
    if (attempts.size >= maxAttemptsPerEndpoint) {
      // The oldest may be slow and nearly done. New ones notice that the network has recovered.
      const [, second] = attempts
      second?.destroy()
      attempts.delete(second as ServerConnection)
    }
    const pingIntervalMs = this.#pingIntervalMs
    const listener = this.#listener
    const options = { grpc, address, name, clock: this.#clock, pingIntervalMs }
    const connection: ServerConnection = new ServerConnection(options, {
      probeTimeoutMs: () => listener.probeTimeoutMs(),
      onConnected: () => {
        attempts.delete(connection)
        this.#dropAttempts()
        this.#failures.clear()
        this.#connections.add(connection)
        this.#next = this.#endpoints.indexOf(endpoint) + 1
        listener.onConnected(connection)
        this.#settle?.()
      },
      onStalled: () => listener.onStalled(connection),
      onClosing: () => listener.onClosing(connection),
      onTooManyPings: () => {
        const doubledMs = Math.min(2 * pingIntervalMs, maxPingIntervalMs)
        this.#pingIntervalMs = Math.max(this.#pingIntervalMs, doubledMs)
      },
      onLost: (failure) => {
        attempts.delete(connection)
        if (this.#connections.delete(connection)) listener.onClosing(connection)
        else fail(failure)
      },
    })
    attempts.add(connection)
  }

  #dropAttempts(): void {
    this.#abandonTimer?.cancel()
    for (const { attempts } of this.#endpoints) {
      for (const connection of attempts) connection.destroy()
      attempts.clear()
    }
  }
}
