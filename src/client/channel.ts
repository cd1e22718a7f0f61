import type { ConnectionOptions } from 'node:tls'
import { type Address, endpointOf } from '../base/address.js'
import { abortable, type CancelSignal, CancelSource } from '../base/cancel-signal.js'
import type { Clock } from '../base/clock.js'
import { type ErrorCode, errorCatalogue } from '../base/error-catalogue.js'
import { hasCode, MetastoreError } from '../base/errors.js'
import { type CallEnd, ClientConnection } from '../rpc/client-connection.js'
import { AuthenticateRequest, AuthenticateResponse } from '../wire/index.js'

/** After this time without an answer, the next server is tried. */
const connectTimeoutMs = 3000
/** etcd closes the connections of clients that ping more often. */
const pingIntervalMs = 5000
/** In effect no limit. */
const maxReceiveBytes = 2 ** 31 - 1
/** A member without a leader refuses calls with this metadata at once, so that another member can be asked. */
const callMetadata = { hasleader: 'true' }
const authenticatePath = '/etcdserverpb.Auth/Authenticate'

const firstRetryDelayMs = 20
const maxRetryDelayMs = 1000

/** A server, and how to connect to it over TLS; `tls` undefined: it speaks plain text. */
export interface ServerAddress extends Address {
  readonly tls: ConnectionOptions | undefined
}

export interface Login {
  readonly user: string
  readonly password: string
}

/** A connection, and what is said with each call on it: that a leader is needed, and who calls. */
export interface Link {
  readonly connection: ClientConnection
  readonly metadata: Readonly<Record<string, string>>
}

export interface ChannelOptions {
  /** At least one. */
  readonly addresses: readonly ServerAddress[]
  readonly clock: Clock
  /** Undefined: calls are made without a user, or with the one of the client's certificate. */
  readonly login: Login | undefined
  /** How long calls and watches look for a server, as long as none has ever been reached. */
  readonly firstContactTimeoutMs: number
}

/** A connection to one of several servers, made when a call needs it. */
export class Channel {
  readonly #addresses: readonly ServerAddress[]
  readonly #clock: Clock
  readonly #login: Login | undefined
  readonly #firstContactTimeoutMs: number
  /** Of the connections on which somebody has begun to log in. */
  readonly #links = new WeakMap<ClientConnection, Promise<Link>>()
  readonly #connections = new Set<ClientConnection>()
  /** Counts up; its remainder is the place of the next server to try. */
  #attempts = 0
  #current: ClientConnection | undefined
  #connecting: Promise<ClientConnection> | undefined
  #isClosed = false
  /** Whether any server has ever accepted a connection. */
  #wasReached = false

  constructor({ addresses, clock, login, firstContactTimeoutMs }: ChannelOptions) {
    this.#addresses = addresses
    this.#clock = clock
    this.#login = login
    this.#firstContactTimeoutMs = firstContactTimeoutMs
  }

  /**
   * How long to wait after so many failures in a row: not at all until each server has been tried, then longer each
   * time.
   */
  retryDelayMs(failures: number): number {
    const rounds = failures - this.#addresses.length
    return rounds < 0 ? 0 : Math.min(firstRetryDelayMs * 2 ** rounds, maxRetryDelayMs)
  }

  /** Whether to try no longer, after an error, what began at `startMs`: there may be no server at these addresses. */
  isHopeless(error: unknown, startMs: number): boolean {
    const isLate = this.#clock.nowMs() - startMs >= this.#firstContactTimeoutMs
    const wereAllTried = this.#attempts >= this.#addresses.length
    return isLate && wereAllTried && !this.#wasReached && hasCode(error, 'unreachable')
  }

  /** Whether a call was refused because of its token. On the next connection there is a new one. */
  needsLogin(error: unknown): boolean {
    const isRefused = hasCode(error, 'invalid-auth-token', 'auth-revision-old', 'user-name-empty')
    return isRefused && this.#login !== undefined
  }

  /**
   * The present connection, or one attempt to connect to the next server and to log in there.
   * @throws MetastoreError `unreachable`, `client-closed`, `login-failed`, or the signal's reason
   */
  async connect(signal: CancelSignal): Promise<Link> {
    const connection = await this.#connect(signal)
    if (this.#login === undefined) return { connection, metadata: callMetadata }
    let link = this.#links.get(connection)
    if (link === undefined) {
      link = logIn(connection, this.#login)
      this.#links.set(connection, link)
      link.catch(() => this.retire(connection))
    }
    return abortable(link, signal)
  }

  #connect(signal: CancelSignal): Promise<ClientConnection> {
    if (this.#isClosed) return Promise.reject(new MetastoreError('client-closed'))
    if (this.#current !== undefined) return Promise.resolve(this.#current)
    this.#connecting ??= this.#connectToNext().finally(() => {
      this.#connecting = undefined
    })
    return abortable(this.#connecting, signal)
  }

  /** Makes no further calls on a connection; the next one goes to the next server. */
  retire(connection: ClientConnection): void {
    connection.close()
    if (this.#current !== connection) return
    this.#current = undefined
    this.#attempts++
  }

  /** Idempotent. */
  close(): void {
    this.#isClosed = true
    for (const connection of this.#connections) connection.destroy()
    this.#connections.clear()
    this.#current = undefined
  }

  #connectToNext(): Promise<ClientConnection> {
    const address = this.#addresses[this.#attempts % this.#addresses.length] as ServerAddress
    return new Promise((resolve, reject) => {
      let isConnected = false
      const fail = (reason: string): void => {
        timer.cancel()
        connection.destroy()
        this.#connections.delete(connection)
        if (isConnected) this.retire(connection)
        else this.#attempts++
        reject(new MetastoreError('unreachable', `cannot reach ${endpointOf(address)}: ${reason}`))
      }
      const timer = this.#clock.schedule(connectTimeoutMs, () => fail('connection timed out'))
      const connection = new ClientConnection({
        ...address,
        clock: this.#clock,
        pingIntervalMs,
        maxReceiveBytes,
        onConnected: () => {
          timer.cancel()
          isConnected = true
          this.#wasReached = true
          this.#current = connection
          resolve(connection)
        },
        onClosing: () => this.retire(connection),
        onLost: fail,
      })
      connection.unref()
      this.#connections.add(connection)
    })
  }
}

async function logIn(connection: ClientConnection, { user, password }: Login): Promise<Link> {
  const request = AuthenticateRequest.encode({ name: user, password })
  try {
    const link = { connection, metadata: callMetadata }
    // Never canceled: whoever needs the connection waits for the same log-in.
    const response = await callUnary(link, authenticatePath, request, new CancelSource())
    const { token } = AuthenticateResponse.decode(response)
    return { connection, metadata: { ...callMetadata, token } }
  } catch (error) {
    // As etcd's clients do: the same program works before users are turned on, and after.
    if (hasCode(error, 'auth-not-enabled')) return { connection, metadata: callMetadata }
    throw error
  }
}

/**
 * Sends a request and resolves with the response.
 * @throws MetastoreError what the server answered; `unreachable` when nothing was sent; `connection-lost`; or the
 *   signal's reason
 */
export function callUnary(
  { connection, metadata }: Link,
  path: string,
  request: Buffer,
  signal: CancelSignal,
): Promise<Buffer> {
  if (signal.aborted) return Promise.reject(signal.reason)
  return new Promise((resolve, reject) => {
    let response: Buffer | undefined
    const abort = (): void => {
      call?.cancel()
      reject(signal.reason)
    }
    const call = connection.call(path, metadata, {
      onMessage: (bytes) => {
        response ??= bytes
      },
      onDrain: () => {},
      onEnd: (end) => {
        signal.removeEventListener('abort', abort)
        if (end.code === 0 && response !== undefined) resolve(response)
        else reject(errorOf(end))
      },
    })
    if (call === undefined) {
      reject(new MetastoreError('unreachable'))
      return
    }
    signal.addEventListener('abort', abort)
    call.send(request)
    call.halfClose()
  })
}

/** Clients of etcd tell errors apart by their texts. */
const codesByText: ReadonlyMap<string, ErrorCode> = new Map(
  Object.entries(errorCatalogue).map(([code, { message }]) => [
    message as string,
    code as ErrorCode,
  ]),
)

/** For errors with other texts, by gRPC's status codes. */
const codesByStatus: ReadonlyMap<number, ErrorCode> = new Map([
  [1, 'request-canceled'],
  [4, 'deadline-exceeded'],
  [12, 'unimplemented'],
  [14, 'connection-lost'],
])

/** The error with which a call ended. */
export function errorOf({ code: status, message, refused }: CallEnd): MetastoreError {
  if (refused) return new MetastoreError('unreachable', message)
  if (status === 0)
    return new MetastoreError('connection-lost', 'the server closed the stream without a response')
  const code = codesByText.get(message) ?? codesByStatus.get(status) ?? 'server-failed'
  return new MetastoreError(code, message)
}

/** The error with which a watch was refused. Its reason is such as `rpc error: code = … desc = …`. */
export function errorOfRefusal(reason: string): MetastoreError {
  const message = reason.replace(/^rpc error: code = \w+ desc = /, '')
  return new MetastoreError(codesByText.get(message) ?? 'watch-canceled', message)
}

/** Whether the request certainly had no effect, so that even a write can be sent again. */
export function hadNoEffect(error: unknown): boolean {
  return hasCode(error, 'unreachable', 'no-leader')
}

/** Whether the same request may succeed later or at another server. */
export function isTemporary(error: unknown): boolean {
  return error instanceof MetastoreError && error.status === 'Unavailable'
}
