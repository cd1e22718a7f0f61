import { readFileSync } from 'node:fs'
import { configurationError, MetastoreError, messageOf } from '../base/errors.js'
import { ProcessRef } from '../base/process-ref.js'
import { type ConnectOptions, connectStore, type RemoteStore } from '../client/index.js'
import type { Subcommand } from './command-definition.js'
import type { CommandProcess } from './serve.js'
import { stopSignals } from './stop-signals.js'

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
   * `ETCDCTL_USER`.
   */
  get(name: string): string | undefined {
    const variable = `ETCDCTL_${name.toUpperCase().replaceAll('-', '_')}`
    return this.#values.get(name) ?? this.#env[variable]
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
