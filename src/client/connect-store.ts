import { quote } from '../base/encoding/quoting.js'
import { configurationError } from '../base/errors/errors.js'
import { redactUrl } from '../base/network/redact-url.js'
import { parseSocketUrl, type SocketUrl, serverNameOf } from '../base/network/socket-url.js'
import { systemClock } from '../base/time/clock.js'
import type { Login } from './transport/channel.js'
import { commonNameOf } from './transport/error-context.js'
import { PasswordSource } from './transport/password-source.js'
import { RemoteStore, type RemoteStoreOptions } from './transport/remote-store.js'
import type { ServerAddress } from './transport/server-connection.js'
import { type ClientTlsOptions, TlsSource } from './transport/tls-source.js'
import { checkOptions } from './values.js'

export interface ConnectOptions {
  /**
   * Timeout for each call, including retries, and for a watch's initial connection. Defaults to
   * 10,000, or about 3,000 if no server has ever been reached.
   */
  readonly timeoutMs?: number
  /** How long calls wait if no server has ever been reached. At most {@link timeoutMs} for a call. */
  readonly dialTimeoutMs?: number
  /**
   * The user to authenticate as. Requires {@link password}. Defaults to the client certificate's
   * common name, if any.
   */
  readonly user?: string
  /**
   * A function is called at each login, and has 10 s to return the current password or token. Once
   * it has worked, watches, leases and consumers outlast a failed login, and other calls fail with
   * a temporary `login-failed`.
   */
  readonly password?: string | (() => string | Promise<string>)
  /** TLS settings. By default, `https://` endpoints are verified against Node's trusted CAs. */
  readonly tls?: ClientTlsOptions
}

/** The key of the credentials that only the command line passes. A symbol keeps them out of the API. */
export const extraCredentials: unique symbol = Symbol('extraCredentials')

export interface StoreOptions extends Omit<ConnectOptions, 'tls'> {
  readonly tls?: ClientTlsOptions | TlsSource | undefined
  readonly [extraCredentials]?: { readonly fallback?: Login; readonly token?: string }
}

const defaultTimeoutMs = 10_000
/**
 * Short enough to report a wrong address within the 5 s test timeout of Vitest and Jest, and long
 * enough for a server that is still starting.
 */
const defaultFirstContactTimeoutMs = 3000
const defaultPort = 2379
const defaultTls: ServerAddress['tls'] = { current: () => ({}) }
const endpointPattern = /^(?:(https?):\/\/)?(?:\[([^\]]+)\]|([^:/[\]]+))(?::(\d{1,5}))?\/?$/

/**
 * Returns a low-level etcd API client. The caller must close it. It does not keep the process
 * alive.
 * @throws MetastoreError `configuration-invalid`
 */
export function connectStore(endpoints: readonly string[], options: StoreOptions): RemoteStore {
  return new RemoteStore(remoteStoreOptions(endpoints, options))
}

/** @throws MetastoreError `configuration-invalid` */
export function remoteStoreOptions(
  endpoints: string | readonly string[] | undefined,
  options: StoreOptions,
): RemoteStoreOptions {
  checkOptions(options, 'timeoutMs', 'user', 'password', 'tls', 'dialTimeoutMs')
  const { timeoutMs = defaultTimeoutMs, user, password } = options
  const tls =
    options.tls instanceof TlsSource ? options.tls : options.tls && new TlsSource(options.tls)
  // Rejects invalid certificates now, not at the first connection.
  tls?.current()
  const names = splitEndpoints(endpoints)
  const addresses = names.map((endpoint) => parseEndpoint(endpoint, tls))
  if (!(timeoutMs > 0)) {
    throw configurationError(`timeoutMs must be greater than 0, got ${timeoutMs}`)
  }
  const { dialTimeoutMs = options.timeoutMs ?? defaultFirstContactTimeoutMs } = options
  if (!(dialTimeoutMs > 0)) {
    throw configurationError(`dialTimeoutMs must be greater than 0, got ${dialTimeoutMs}`)
  }
  if ((user === undefined) !== (password === undefined)) {
    throw configurationError('user and password must be set together')
  }
  if (!['undefined', 'string', 'function'].includes(typeof password)) {
    throw configurationError('password must be a string, or a function that returns one')
  }
  const { fallback, token } = options[extraCredentials] ?? {}
  const login =
    user === undefined || password === undefined
      ? undefined
      : {
          user,
          password:
            typeof password === 'string' ? password : new PasswordSource(password, systemClock),
          ...(fallback && { fallback }),
        }
  return {
    endpoints: names,
    optionsFor: (endpoint) => remoteStoreOptions(endpoint, { ...options, tls }),
    addresses,
    login,
    token,
    certificateUser: commonNameOf(tls?.cert),
    clock: systemClock,
    timeoutMs,
    firstContactTimeoutMs: dialTimeoutMs,
    waitsForLookup: (options.dialTimeoutMs ?? options.timeoutMs) === undefined,
  }
}

/**
 * Splits comma-separated endpoints and drops empty parts, such as the one after a trailing comma.
 * @throws MetastoreError `configuration-invalid` if none is left
 */
function splitEndpoints(endpoints: string | readonly string[] | undefined): string[] {
  const entries = endpoints === undefined ? [] : [endpoints].flat()
  const parts = entries.flatMap((entry: unknown) => {
    if (typeof entry === 'string') return entry.split(',').map((part) => part.trim())
    throw configurationError(
      `endpoints must be a string such as "127.0.0.1:2379" or an array of strings, not ${typeof entry}`,
    )
  })
  const nonEmpty = parts.filter((part) => part !== '')
  rejectCredentials(nonEmpty)
  if (nonEmpty.length > 0) return nonEmpty
  throw configurationError(
    `endpoints is ${endpoints === undefined ? 'undefined' : 'empty'}: pass at least one, such as "127.0.0.1:2379"; ` +
      'if it comes from an environment variable such as METASTORE_ENDPOINTS, check that the variable is set',
  )
}

/**
 * Looks at the whole list, because a comma in a password splits it, and its first half can pass for
 * a port. Past this check, endpoints are safe to print.
 */
function rejectCredentials(endpoints: readonly string[]): void {
  if (!endpoints.some((each) => each.includes('@') && parseSocketUrl(each) === undefined)) return
  throw configurationError(
    `invalid endpoint ${quote(redactUrl(endpoints.join()))}: it must not contain credentials; pass the user and password separately`,
  )
}

/**
 * Parses `host:port` with an optional scheme, or a Unix socket URL. The default port is 2379.
 * @throws MetastoreError `configuration-invalid`
 */
function parseEndpoint(endpoint: string, tls: ServerAddress['tls']): ServerAddress {
  const match = endpointPattern.exec(endpoint) ?? []
  const [, scheme, bracketed, plain, port = defaultPort] = match
  const host = bracketed ?? plain
  const socket = host === undefined ? parseSocketUrl(endpoint) : undefined
  if (socket !== undefined) return socketAddress(socket, tls)
  if (host === undefined || !(Number(port) > 0 && Number(port) < 65_536)) {
    throw configurationError(
      `invalid endpoint ${quote(endpoint)}: expected host:port, such as 127.0.0.1:2379`,
    )
  }
  if (scheme === 'http' && tls !== undefined) {
    throw configurationError(
      `endpoint ${quote(endpoint)} uses http://, but the tls option is set; use https://`,
    )
  }
  return { host, port: Number(port), tls: tls ?? (scheme === 'https' ? defaultTls : undefined) }
}

/** @throws MetastoreError `configuration-invalid` */
function socketAddress(url: SocketUrl, tls: ServerAddress['tls']): ServerAddress {
  const { text, path, isSecure } = url
  if (!isSecure && tls !== undefined) {
    throw configurationError(
      `endpoint ${quote(text)} uses unix://, but the tls option is set; use unixs://`,
    )
  }
  return { host: serverNameOf(url), port: 0, path, tls: isSecure ? (tls ?? defaultTls) : undefined }
}
