import { readFileSync } from 'node:fs'
import { parseArgs } from 'node:util'
import { MetastoreError, messageOf } from '../base/errors.js'
import { abridge, maxQuotedBytes } from '../base/quoting.js'
import type { ConnectOptions } from '../client/index.js'
import { configurationError } from '../member/configuration/index.js'
import type { CommandProcess } from './serve.js'
import { stopSignals } from './stop-signals.js'

/** Connection flags, named as in etcdctl. */
const names = ['user', 'password', 'cacert', 'cert', 'key'] as const

/** Returns the connection flag names with an optional prefix, such as `from-`. */
export function connectionFlags(prefix = ''): string[] {
  return names.map((name) => `${prefix}${name}`)
}

/** The flags and operands of a command that talks to servers. */
export class ClientFlags {
  readonly operands: readonly string[]
  readonly #values: Readonly<Record<string, string | boolean | undefined>>
  readonly #env: CommandProcess['env']

  /**
   * `named` flags take a value and `switches` do not.
   * @throws MetastoreError `configuration-invalid` for any other flag
   */
  constructor(
    command: string,
    words: readonly string[],
    env: CommandProcess['env'],
    named: readonly string[],
    switches: readonly string[] = [],
  ) {
    const text = named.map((name) => [name, { type: 'string' as const }])
    const boolean = switches.map((name) => [name, { type: 'boolean' as const }])
    try {
      const options = Object.fromEntries([...text, ...boolean])
      const parsed = parseArgs({ args: [...words], allowPositionals: true, options })
      this.#values = parsed.values as Record<string, string | boolean | undefined>
      this.operands = parsed.positionals
    } catch (error) {
      throw configurationError(`${command}: ${abridge(messageOf(error), maxQuotedBytes)}`)
    }
    this.#env = env
  }

  /**
   * Returns the flag's value, falling back to etcdctl's environment variable, such as
   * `ETCDCTL_USER`.
   */
  get(name: string): string | undefined {
    const variable = `ETCDCTL_${name.toUpperCase().replaceAll('-', '_')}`
    return (this.#values[name] as string | undefined) ?? this.#env[variable]
  }

  has(name: string): boolean {
    return this.#values[name] === true
  }

  /** @throws MetastoreError `configuration-invalid` if a file cannot be read */
  connectOptions(prefix = ''): ConnectOptions {
    const [user, ...rest] = this.get(`${prefix}user`)?.split(':') ?? []
    const password = rest.length > 0 ? rest.join(':') : this.get(`${prefix}password`)
    const [ca, cert, key] = ['cacert', 'cert', 'key'].map((name) => this.#pem(`${prefix}${name}`))
    return {
      ...(user !== undefined && { user }),
      ...(password !== undefined && { password }),
      ...((ca ?? cert ?? key) !== undefined && {
        tls: { ...(ca && { ca }), ...(cert && { cert }), ...(key && { key }) },
      }),
    }
  }

  #pem(name: string): Buffer | undefined {
    const file = this.get(name)
    try {
      return file === undefined ? undefined : readFileSync(file)
    } catch (error) {
      throw configurationError(`--${name}: ${messageOf(error)}`)
    }
  }
}

/** Aborts when the process receives a shutdown signal. */
export function stopSignal(process: CommandProcess): AbortSignal {
  const stop = new AbortController()
  for (const [name] of stopSignals()) {
    process.on(name, () =>
      stop.abort(new MetastoreError('request-canceled', `interrupted by ${name}`)),
    )
  }
  return stop.signal
}
