import { abortable, type CancelSignal } from '../../base/async/cancel-signal.js'
import { isStaleAuth } from '../../base/errors/error-kinds.js'
import { hasCode, MetastoreError } from '../../base/errors/errors.js'
import { importMark } from '../../base/import-mark.js'
import { systemRandom } from '../../base/random.js'
import { reasonHeader } from '../../base/reason.js'
import { backoffMs } from '../../base/time/backoff.js'
import { failFastHeader } from '../../net/rpc/call-context.js'
import { authenticateMethod } from '../../wire/generated/auth-service.js'
import { AuthenticateRequest, AuthenticateResponse } from '../../wire/index.js'
import { DialError } from './dial-error.js'
import { Dialer, type DialerOptions } from './dialer.js'
import { lacksCredentials, withDenialContext } from './error-context.js'
import { loadGrpc } from './load-grpc.js'
import { responseOf, type StartCall } from './open-call.js'
import type { PasswordSource } from './password-source.js'
import type { RpcOptions } from './rpc.js'
import type { ServerConnection } from './server-connection.js'
import { explainTokenRejection } from './token-rejection.js'

/** How long a connection attempt runs alone before the next server is tried as well. */
const dialWait = { minMs: 250, maxMs: 1500 }
const firstProbeTimeoutMs = 1000
/** How long the probe timeout stays doubled after a move, in multiples of itself. */
const probeTimeoutMemory = 5
/** Makes a leaderless member reject requests immediately, so the client can fail over. */
const callMetadata = { hasleader: 'true' }
const loginMetadata = { ...callMetadata, [failFastHeader]: 'true' }

const backoff = { firstMs: 20, maxMs: 1000 }

export interface Login {
  readonly user: string
  readonly password: string | PasswordSource
  /** Used instead if the server rejects these credentials. */
  readonly fallback?: Login
}

/** A connection and the metadata sent with each request: `hasleader` and the auth token. */
export interface Link {
  readonly connection: ServerConnection
  readonly metadata: Readonly<Record<string, string>>
}

export interface ChannelOptions extends DialerOptions {
  /** If undefined, requests are anonymous or authenticated by the client certificate. */
  readonly login: Login | undefined
  /** A token obtained elsewhere. Used only without {@link login}. */
  readonly token?: string | undefined
  /** The common name of the client certificate, for error messages. */
  readonly certificateUser?: string | undefined
  /** Whether errors tell a caller of `connect` what to do. The command line has its own advice. */
  readonly givesAdvice?: boolean
  /** Whether it only examines one member of a cluster, which a new server must not replace. */
  readonly isProbe?: boolean
  /** Obtains a token from another member. A learner accepts tokens, but does not issue them. */
  readonly authenticateElsewhere?: (request: AuthenticateRequest) => Promise<AuthenticateResponse>
  /** How long requests and watches retry if no server has ever been reached. */
  readonly firstContactTimeoutMs: number
  /** Whether that timeout is only a default, which starts once the names are resolved. */
  readonly waitsForLookup?: boolean
  /** Called when the current connection is lost or left. */
  readonly onDisconnect?: () => void
}

/** Chooses one of several servers, connects to it on first use, and logs in. */
export class Channel {
  readonly #options: ChannelOptions
  /** Connections on which authentication has started. */
  readonly #links = new WeakMap<ServerConnection, Promise<Link>>()
  readonly #staleLinks = new WeakSet<Link>()
  readonly #dialer: Dialer
  #current: ServerConnection | undefined
  #dialing: Promise<void> | undefined
  /** The last move away from a stalled server, and the probe timeout that it led to. */
  #lastMove = { atMs: 0, probeTimeoutMs: firstProbeTimeoutMs }
  #isClosed = false
  #wasReached = false
  #hasRetired = false
  #certificateError: Error | undefined
  #login: Login | undefined

  constructor(options: ChannelOptions) {
    this.#options = options
    this.#login = options.login
    this.#dialer = new Dialer(options, {
      probeTimeoutMs: () => this.#probeTimeoutMs(),
      onConnected: (connection) => this.#adopt(connection),
      onStalled: (connection) => this.#onStalled(connection),
      onClosing: (connection) => this.retire(connection),
    })
  }

  /** Whether any server has ever accepted a connection. */
  get wasReached(): boolean {
    return this.#wasReached
  }

  get serverCount(): number {
    return this.#dialer.serverCount
  }

  /** See `StoreCalls.admission`. */
  loginState(): 'pending' | Error | undefined {
    if (!this.#wasReached) return this.#dialer.hasTriedAll ? this.#certificateError : undefined
    const hasCredentials = (this.#login ?? this.#options.certificateUser) !== undefined
    return hasCredentials && !this.#hasRetired ? 'pending' : undefined
  }

  /** Returns the error of `request` for its caller, with what the client knows about it. */
  explain(error: unknown, request?: object): unknown {
    if (error instanceof DialError) return this.#explainDial(error)
    if (!hasCode(error, 'permission-denied', 'user-name-empty')) return error
    const message = this.explainText(error.message, request)
    return message === error.message
      ? error
      : new MetastoreError(error.code, message, { cause: error })
  }

  #explainDial(cause: DialError): MetastoreError {
    if (cause.tlsFailure !== undefined)
      return new MetastoreError('tls-failed', cause.message, { cause })
    const { givesAdvice, isProbe } = this.#options
    const advice = givesAdvice && !isProbe && !this.#wasReached ? cause.startAdvice : undefined
    if (advice === undefined) return cause
    return new MetastoreError(cause.code, `${cause.message}; ${advice}`, { cause })
  }

  /** Like {@link explain}, for a message or a watch's cancel reason. */
  explainText(message: string, request?: object): string {
    const { token, certificateUser, givesAdvice } = this.#options
    if (givesAdvice && lacksCredentials(message)) {
      return `${message}: authentication is enabled, so pass { user, password } to connect()`
    }
    const user = this.#login?.user ?? (token === undefined ? certificateUser : undefined)
    return withDenialContext(message, user, request)
  }

  /** No delay until every server has been tried, then exponential backoff. */
  retryDelayMs(failures: number): number {
    const rounds = failures - this.#dialer.serverCount
    return rounds < 0 ? 0 : backoffMs(backoff, rounds, systemRandom)
  }

  /** Whether to give up on an operation started at `startMs` because no server was ever reached. */
  shouldGiveUp(error: unknown, startMs: number): boolean {
    const { clock, firstContactTimeoutMs, waitsForLookup } = this.#options
    const sinceMs = waitsForLookup ? Math.max(startMs, this.#dialer.resolvedAtMs) : startMs
    const isLate = clock.nowMs() - sinceMs >= firstContactTimeoutMs
    return isLate && this.#dialer.hasTriedAll && !this.#wasReached && hasCode(error, 'unreachable')
  }

  /** Whether a learner rejected a request, which had no effect, and another server can be tried. */
  needsVoter(error: unknown): boolean {
    return hasCode(error, 'learner-refuses') && this.#dialer.serverCount > 1
  }

  /** Whether a request was rejected for its token. See {@link dropLogin}. */
  needsLogin(error: unknown): boolean {
    return this.#options.login !== undefined && isStaleAuth(error, 'password')
  }

  /** Makes the next request log in again on the same connection, whose open streams continue. */
  dropLogin(link: Link): void {
    // A late rejection of the old token must not discard the new one.
    if (!this.#staleLinks.has(link)) this.#links.delete(link.connection)
    this.#staleLinks.add(link)
  }

  /** Whether a server has rejected the link's token. */
  isStale(link: Link): boolean {
    return this.#staleLinks.has(link)
  }

  /**
   * Returns the current connection, or makes one attempt to connect and authenticate to the next
   * server.
   * @throws MetastoreError `unreachable`, `client-closed`, `login-failed`, or the signal's reason
   */
  async connect(signal: CancelSignal): Promise<Link> {
    const connection = await this.#connect(signal)
    const { token } = this.#options
    if (this.#login === undefined) {
      return { connection, metadata: token ? { ...callMetadata, token } : callMetadata }
    }
    let link = this.#links.get(connection)
    if (link === undefined) {
      link = this.#logIn(connection, this.#login)
      this.#links.set(connection, link)
      link.catch((error: unknown) => {
        this.#links.delete(connection)
        // Another server would reject the password too.
        if (!hasCode(error, 'login-failed')) this.retire(connection)
      })
    }
    return abortable(link, signal)
  }

  async #logIn(connection: ServerConnection, login: Login): Promise<Link> {
    const { user, password } = login
    const send = (text: string): Promise<Link> =>
      logIn(connection, { name: user, password: text }, this.#options.authenticateElsewhere)
    try {
      const link = await (typeof password === 'string' ? send(password) : password.use(send))
      this.#login = login
      return link
    } catch (error) {
      if (login.fallback === undefined || !hasCode(error, 'login-failed')) throw error
      return this.#logIn(connection, login.fallback)
    }
  }

  async #connect(signal: CancelSignal): Promise<ServerConnection> {
    if (this.#current === undefined && !this.#isClosed) await abortable(this.#dial(), signal)
    if (this.#current !== undefined) return this.#current
    throw new MetastoreError(this.#isClosed ? 'client-closed' : 'unreachable')
  }

  /** Stops using a connection, so the next request goes to the next server. */
  retire(connection: ServerConnection): void {
    this.#hasRetired = true
    connection.close()
    if (this.#current !== connection) return
    this.#current = undefined
    this.#options.onDisconnect?.()
  }

  /** Idempotent. */
  close(): void {
    this.#isClosed = true
    this.#dialer.close()
    this.#current = undefined
  }

  #dial(): Promise<void> {
    const timeoutMs = this.#wasReached ? dialWait.maxMs : this.#options.firstContactTimeoutMs
    const waitMs = Math.min(Math.max(timeoutMs, dialWait.minMs), dialWait.maxMs)
    this.#dialing ??= loadGrpc()
      .then((grpc) => (this.#isClosed ? undefined : this.#dialer.dial(grpc, waitMs)))
      .catch((error: unknown) => {
        if (error instanceof DialError && error.tlsFailure === 'certificate-rejected') {
          this.#certificateError = new MetastoreError('tls-failed', error.message, { cause: error })
        }
        throw error
      })
      .finally(() => {
        this.#dialing = undefined
      })
    return this.#dialing
  }

  /** The current connection stays in use until another is established, in case all are as slow. */
  #onStalled(connection: ServerConnection): void {
    if (connection === this.#current) this.#dial().catch(() => {})
    else connection.abandonReads()
  }

  #adopt(connection: ServerConnection): void {
    const previous = this.#current
    if (previous !== undefined && !previous.isStalled) {
      connection.close()
      return
    }
    this.#wasReached = true
    this.#current = connection
    if (previous === undefined) return
    const probeTimeoutMs = 2 * this.#probeTimeoutMs()
    this.#lastMove = { atMs: this.#options.clock.nowMs(), probeTimeoutMs }
    previous.close()
    previous.abandonReads()
    this.#options.onDisconnect?.()
  }

  /** Grows with each move in a row, so that a read that stalls every server still finishes. */
  #probeTimeoutMs(): number {
    const { atMs, probeTimeoutMs } = this.#lastMove
    const isRecent = this.#options.clock.nowMs() - atMs < probeTimeoutMemory * probeTimeoutMs
    return isRecent ? probeTimeoutMs : firstProbeTimeoutMs
  }
}

async function logIn(
  connection: ServerConnection,
  request: AuthenticateRequest,
  authenticateElsewhere: ChannelOptions['authenticateElsewhere'],
): Promise<Link> {
  try {
    const link = { connection, metadata: loginMetadata }
    const start = callOn(link, authenticateMethod.path, AuthenticateRequest.encode(request))
    // Never canceled, because all users of the connection share this login.
    const { token } = await responseOf(start, undefined).then(
      (response) => AuthenticateResponse.decode(response),
      (error: unknown) => {
        if (authenticateElsewhere === undefined || !hasCode(error, 'learner-refuses')) throw error
        return authenticateElsewhere(request)
      },
    )
    return { connection, metadata: { ...callMetadata, token } }
  } catch (error) {
    // Like etcd's clients, work both before and after authentication is enabled.
    if (hasCode(error, 'auth-not-enabled')) return { connection, metadata: callMetadata }
    // A login is a write. Reads and watches must not fail for it while another member has room.
    if (hasCode(error, 'no-space')) {
      throw new MetastoreError('no-space', error.message, { cause: error, detail: 'unreachable' })
    }
    throw explainTokenRejection(error, request.password, Date.now())
  }
}

/** Returns a link whose requests carry what is to be recorded with their revision. */
export function withOrigin(
  link: Link,
  {
    reason,
    isImport,
  }: { readonly reason?: string | undefined; readonly isImport?: boolean | undefined },
): Link {
  if (!reason && !isImport) return link
  const metadata = {
    ...link.metadata,
    ...(reason && { [reasonHeader]: encodeURIComponent(reason) }),
    ...(isImport && { [importMark.header]: importMark.value }),
  }
  return { ...link, metadata }
}

/** Returns a function that sends `request` on the link. */
export function callOn(
  { connection, metadata }: Link,
  path: string,
  request: Buffer,
  { needsLeader = true, isRead }: RpcOptions = {},
): StartCall {
  const headers = needsLeader ? metadata : { ...metadata, hasleader: 'false' }
  return (receiver) =>
    connection.call({ path, metadata: headers, message: request, isRead }, receiver)
}

/** Whether the request certainly had no effect, so that even a write can be sent again. */
export function hadNoEffect(error: unknown): boolean {
  return hasCode(error, 'unreachable', 'tls-failed', 'no-leader')
}
