import { MetastoreError } from '../../base/errors/errors.js'
import { endpointOf } from '../../base/network/address.js'
import type { TlsFailure } from '../../net/tls/index.js'
import type { ConnectionFailure, ServerAddress } from './server-connection.js'

const localHosts: readonly string[] = ['localhost', '127.0.0.1', '0.0.0.0', '::1']

export function describeFailure(address: ServerAddress, { reason }: ConnectionFailure): string {
  return `cannot reach ${address.path ?? endpointOf(address)}: ${reason}`
}

/** A failed attempt to connect to one server. */
export class DialError extends MetastoreError {
  readonly #address: ServerAddress
  readonly #failure: ConnectionFailure

  /** @param earlier Why the other endpoints failed, so that the message does not blame just one. */
  constructor(address: ServerAddress, failure: ConnectionFailure, earlier: Iterable<string>) {
    super('unreachable', [...earlier, describeFailure(address, failure)].join('; '))
    this.#address = address
    this.#failure = failure
  }

  get tlsFailure(): TlsFailure | undefined {
    return this.#failure.tlsFailure
  }

  /** How to start a server, if nothing listens at a local address. */
  get startAdvice(): string | undefined {
    const { host, port, path } = this.#address
    if (!this.#failure.hasNoListener || (path === undefined && !localHosts.includes(host)))
      return undefined
    const portFlag = port === 2379 ? '' : ` --port ${port}`
    const flag = path === undefined ? portFlag : ` --listen-client-urls unix://${path}`
    return `restart that server with its usual settings or, if there is none yet, start one with \`metastore${flag}\``
  }
}
