import { readFileSync } from 'node:fs'
import { configurationError, MetastoreError, messageOf } from '../base/errors.js'
import { ProcessRef } from '../base/process-ref.js'
import { quote } from '../base/quoting.js'
import { type ConnectOptions, connectStore, type RemoteStore } from '../client/index.js'
import { parseGoDuration } from '../member/configuration/index.js'
import type { Subcommand } from './command-definition.js'
import type { CommandProcess } from './serve.js'
import { stopSignals } from './stop-signals.js'

const maxTimeoutMs = 24 * 60 * 60 * 1000

/** The flags of a command that talks to servers. */
export class ClientFlags {
  readonly #values: ReadonlyMap<string, string>
  readonly #env: CommandProcess['env']

  constructor(values: ReadonlyMap<string, string>, env: CommandProcess['env']) {
    this.#values = values
    this.#env = env
  }

  /**
   * Returns the flag's value, falling back to etcdctl's environment variable, such as
   * `ETCDCTL_USER`. An empty variable is treated as unset.
   */
  get(name: string): string | undefined {
    return this.#values.get(name) ?? (this.#env[variableOf(name)] || undefined)
  }

  /**
   * Returns a duration in milliseconds.
   * @throws MetastoreError `configuration-invalid`
   */
  duration(name: string): number | undefined {
    const text = this.get(name)
    if (text === undefined) return undefined
    const durationMs = parseGoDuration(text) ?? 0
    if (durationMs > 0 && durationMs <= maxTimeoutMs) return Math.ceil(durationMs)
    throw this.#invalid(name, 'a positive duration of at most 24h, such as 5s or 500ms')
  }

  has(name: string): boolean {
    return this.#values.has(name)
  }

  endpoints(name = 'endpoints'): string[] {
    return (this.get(name) ?? '127.0.0.1:2379').split(',')
  }

  /** @throws MetastoreError `configuration-invalid` if a file cannot be read */
  connectOptions(prefix = ''): ConnectOptions {
    const [user, ...rest] = this.get(`${prefix}user`)?.split(':') ?? []
    const password = rest.length > 0 ? rest.join(':') : this.get(`${prefix}password`)
    const [ca, cert, key] = ['cacert', 'cert', 'key'].map((name) => this.#pem(`${prefix}${name}`))
    const timeoutMs = this.duration(`${prefix}command-timeout`)
    const dialTimeoutMs = this.duration(`${prefix}dial-timeout`)
    const insecureSkipVerify = this.#boolean(`${prefix}insecure-skip-tls-verify`) === true
    const wantsTls = insecureSkipVerify || this.#boolean(`${prefix}insecure-transport`) === false
    // As in etcdctl, an explicit http:// overrides the two switches.
    const usesTls = wantsTls && !this.endpoints().some((each) => each.startsWith('http://'))
    return {
      ...(timeoutMs !== undefined && { timeoutMs }),
      ...(dialTimeoutMs !== undefined && { dialTimeoutMs }),
      ...(user !== undefined && { user }),
      ...(password !== undefined && { password }),
      ...((usesTls || (ca ?? cert ?? key) !== undefined) && {
        tls: { ...(ca && { ca }), ...(cert && { cert }), ...(key && { key }), insecureSkipVerify },
      }),
    }
  }

  #boolean(name: string): boolean | undefined {
    const text = this.get(name)
    if (text === undefined) return undefined
    if (/^(1|t|true)$/i.test(text)) return true
    if (/^(0|f|false)$/i.test(text)) return false
    throw this.#invalid(name, 'true or false')
  }

  #invalid(name: string, expected: string): MetastoreError {
    const origin = this.has(name) ? `--${name}` : variableOf(name)
    return configurationError(`${origin}: must be ${expected}, not ${quote(this.get(name) ?? '')}`)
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

function variableOf(name: string): string {
  return `ETCDCTL_${name.toUpperCase().replaceAll('-', '_')}`
}

/** Connects as the command's flags say, and keeps the process alive until `work` is done. */
export function withStore<T>(
  command: Subcommand,
  process: CommandProcess,
  work: (store: RemoteStore, flags: ClientFlags) => Promise<T>,
  defaultTimeoutMs?: number,
): Promise<T> {
  const flags = new ClientFlags(command.flags, process.env)
  const store = connectStore(flags.endpoints(), {
    ...(defaultTimeoutMs !== undefined && { timeoutMs: defaultTimeoutMs }),
    ...flags.connectOptions(),
  })
  return new ProcessRef().during(work(store, flags)).finally(() => store.close())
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
