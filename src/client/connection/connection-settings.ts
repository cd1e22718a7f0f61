import { parseGoDuration } from '../../base/encoding/go-syntax.js'
import { quote } from '../../base/encoding/quoting.js'
import { configurationError, type MetastoreError } from '../../base/errors/errors.js'
import { extraCredentials, type StoreOptions } from '../connect-store.js'
import { TlsSource } from '../transport/tls-source.js'
import { openPasswordFile } from './password-file.js'

const pemFlags = ['cacert', 'cert', 'key'] as const

const positiveDuration = 'a positive duration, such as 5s or 500ms'
const booleanText = /^(1|t|true|0|f|false)$/i

/**
 * What the variables of these flags must be. Any other value counts as unset, because a shell
 * exports it to every command.
 */
const variableRules: Readonly<Record<string, (text: string) => boolean>> = {
  'command-timeout': (text) => (parseGoDuration(text) ?? 0) > 0,
  'dial-timeout': (text) => parseGoDuration(text) !== undefined,
  'insecure-skip-tls-verify': (text) => booleanText.test(text),
  'insecure-transport': (text) => booleanText.test(text),
}

type ClientFlagName =
  | (typeof pemFlags)[number]
  | 'user'
  | 'password'
  | 'password-file'
  | 'auth-jwt-token'
  | 'command-timeout'
  | 'dial-timeout'
  | 'insecure-skip-tls-verify'
  | 'insecure-transport'
  | 'insecure-discovery'
  | 'discovery-srv'
  | 'discovery-srv-name'
/** `mirror` has a set of connection flags for each cluster. */
type Side = '' | 'from-' | 'to-'
const endpointFlags = { '': 'endpoints', 'from-': 'from', 'to-': 'to' } as const
type EndpointFlag = (typeof endpointFlags)[Side]
type ConnectionFlag = `${Side}${ClientFlagName}` | EndpointFlag

/** Environment variables, such as `process.env`. */
export type Environment = Readonly<Record<string, string | undefined>>

/** Reads etcdctl's connection settings, and a command's `Own` ones, from flags and variables. */
export class ConnectionSettings<Own extends string = never> {
  readonly #env: Environment
  readonly #flagOf: ((name: string) => string | undefined) | undefined

  /** @param flagOf Returns a flag's value. Without it, errors name only variables. */
  constructor(env: Environment, flagOf?: (name: string) => string | undefined) {
    this.#env = env
    this.#flagOf = flagOf
  }

  /**
   * Returns the flag's value, falling back to etcdctl's environment variable, such as
   * `ETCDCTL_USER`. An empty variable is treated as unset.
   */
  get(name: Own | ConnectionFlag): string | undefined {
    if (this.has(name)) return this.#flagOf?.(name)
    const text = this.#env[variableOf(name)]
    return !text || variableRules[name]?.(text) === false ? undefined : text
  }

  /** Returns a warning for each connection variable that is ignored. */
  variableWarnings(): string[] {
    return Object.keys(variableRules).flatMap(
      (name) => this.variableWarning(name as ClientFlagName) ?? [],
    )
  }

  /** Returns a warning if the flag's variable is ignored. A zero timeout plainly means none. */
  variableWarning(name: Own | ConnectionFlag): string | undefined {
    const text = this.#env[variableOf(name)]
    if (!text || this.get(name) !== undefined) return undefined
    if (name === 'command-timeout' && parseGoDuration(text) === 0) return undefined
    const expected = name.endsWith('timeout') ? positiveDuration : 'true or false'
    return `ignoring ${variableOf(name)}: must be ${expected}, not ${quote(text)}`
  }

  /**
   * Returns a duration in milliseconds, or undefined if it is unset. As in etcdctl, a dial timeout
   * that is not positive sets no limit of its own.
   * @throws MetastoreError `configuration-invalid`
   */
  duration(name: Own | ConnectionFlag): number | undefined {
    const text = this.get(name)
    if (text === undefined) return undefined
    const durationMs = parseGoDuration(text)
    if (durationMs !== undefined) {
      if (durationMs > 0) return Math.ceil(durationMs)
      if (name.endsWith('dial-timeout')) return undefined
    }
    throw this.#invalid(name, positiveDuration)
  }

  has(name: Own | ConnectionFlag): boolean {
    return this.#flagOf?.(name) !== undefined
  }

  endpoints(name: EndpointFlag = 'endpoints'): string[] {
    const endpoints = (this.get(name) ?? '127.0.0.1:2379').split(',').map(fromEtcdctlEndpoint)
    const usesTls = this.#wantsTls(name === 'endpoints' ? '' : `${name}-`, endpoints)
    return usesTls ? endpoints.map((each) => each.replace(/^unix:/, 'unixs:')) : endpoints
  }

  /** @throws MetastoreError `configuration-invalid` if a file cannot be read */
  connectOptions(prefix: Side = ''): StoreOptions {
    const [caFile, certFile, keyFile] = pemFlags.map((name) => this.get(`${prefix}${name}`))
    const timeoutMs = this.duration(`${prefix}command-timeout`)
    const dialTimeoutMs =
      this.get(`${prefix}dial-timeout`) === undefined
        ? undefined
        : (this.duration(`${prefix}dial-timeout`) ?? Number.POSITIVE_INFINITY)
    const insecureSkipVerify = this.boolean(`${prefix}insecure-skip-tls-verify`) === true
    const tls = new TlsSource({ caFile, certFile, keyFile, insecureSkipVerify }, (part) =>
      this.#nameOf(`${prefix}${part === 'ca' ? 'cacert' : part}`),
    )
    return {
      ...(timeoutMs !== undefined && { timeoutMs }),
      ...(dialTimeoutMs !== undefined && { dialTimeoutMs }),
      ...this.#credentials(prefix),
      ...(this.#wantsTls(prefix, this.endpoints(endpointFlags[prefix])) && { tls }),
    }
  }

  /** Whether the user is only a name, and no password is given. */
  lacksPassword(prefix: Side): boolean {
    const user = this.get(`${prefix}user`)
    const password = this.get(`${prefix}password`) ?? this.get(`${prefix}password-file`)
    return !!user && !user.includes(':') && password === undefined
  }

  /** Returns undefined without a password file, or if other flags override its variable. */
  #credentialsFromFile(prefix: Side): StoreOptions | undefined {
    const file = `${prefix}password-file` as const
    const password = `${prefix}password` as const
    const path = this.get(file)
    if (path === undefined) return undefined
    const user = this.get(`${prefix}user`)
    const isUserComplete = this.has(`${prefix}user`) && (!user || user.includes(':'))
    if (!this.has(file) && (this.has(password) || isUserComplete)) return undefined
    const setting = this.#originOf(file)
    if (this.has(file) ? this.has(password) : this.get(password) !== undefined) {
      throw configurationError(`${setting} cannot be combined with ${this.#originOf(password)}`)
    }
    if (!user) {
      throw configurationError(`${setting} needs ${this.#nameOf(`${prefix}user`)}, to log in as`)
    }
    return { user, password: openPasswordFile(path, setting) }
  }

  #credentials(prefix: Side): StoreOptions {
    const fromFile = this.#credentialsFromFile(prefix)
    if (fromFile !== undefined) return fromFile
    if (this.lacksPassword(prefix)) {
      const flags = this.#flagOf
        ? `pass --${prefix}user NAME:PASSWORD or --${prefix}password, or `
        : ''
      throw configurationError(
        `${this.#nameOf(`${prefix}user`)}: missing password; ${flags}set ${variableOf(`${prefix}password`)}`,
      )
    }
    const text = this.get(`${prefix}user`) ?? ''
    const password = this.get(`${prefix}password`) ?? ''
    const [user, ...rest] = text.split(':')
    if (!user) {
      const token = this.get(`${prefix}auth-jwt-token`)?.trim()
      if (!token) return {}
      if (/^[!-~]+$/.test(token)) return { [extraCredentials]: { token } }
      throw configurationError(
        `${this.#nameOf('auth-jwt-token')}: must be printable ASCII without spaces`,
      )
    }
    if (rest.length === 0) return { user, password }
    // Given a password, etcdctl takes the colon as part of the name. Released versions of this
    // command split at it, so both readings must log in.
    const fallback = { user: text, password }
    return { user, password: rest.join(':'), ...(password && { [extraCredentials]: { fallback } }) }
  }

  /** As in etcdctl, an explicit http:// overrides the TLS flags. */
  #wantsTls(prefix: Side, endpoints: readonly string[]): boolean {
    const isPlain = (endpoint: string) => endpoint.startsWith('http://')
    const skipsVerify = this.boolean(`${prefix}insecure-skip-tls-verify`) === true
    const isSecure = this.boolean(`${prefix}insecure-transport`) === false
    // Among TLS endpoints, an http:// one is probably a mistake, which the client then reports.
    if (pemFlags.some((name) => this.get(`${prefix}${name}`) !== undefined)) {
      return !endpoints.filter(Boolean).every(isPlain)
    }
    return (skipsVerify || isSecure) && !endpoints.some(isPlain)
  }

  /** @throws MetastoreError `configuration-invalid` */
  boolean(name: Own | ConnectionFlag): boolean | undefined {
    const text = this.get(name)
    if (text === undefined) return undefined
    if (booleanText.test(text)) return /^[1t]/i.test(text)
    throw this.#invalid(name, 'true or false')
  }

  #nameOf(name: string): string {
    return this.#flagOf ? `--${name}` : variableOf(name)
  }

  #originOf(name: Own | ConnectionFlag): string {
    return this.has(name) ? `--${name}` : variableOf(name)
  }

  #invalid(name: Own | ConnectionFlag, expected: string): MetastoreError {
    const origin = this.#originOf(name)
    return configurationError(`${origin}: must be ${expected}, not ${quote(this.get(name) ?? '')}`)
  }
}

/**
 * etcdctl also takes CSV quotes, a scheme in any case, a URL path and a port without a host. What
 * follows an invalid port may be the rest of a password, so it stays, to be rejected and hidden.
 */
function fromEtcdctlEndpoint(field: string): string {
  return field
    .trim()
    .replace(/^"|"$/g, '')
    .replace(/^https?(?=:\/\/)/i, (scheme) => scheme.toLowerCase())
    .replace(/^(https?:\/\/(?:\[[^\]]*\]|[^/?#:@]*)(?::\d+)?)[/?#].*/, '$1')
    .replace(/^(https?:\/\/)?(?=:\d+$)/, '$1localhost')
}

function variableOf(name: string): string {
  return `ETCDCTL_${name.toUpperCase().replaceAll('-', '_')}`
}
