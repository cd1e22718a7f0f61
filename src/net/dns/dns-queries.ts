import { systemCodeOf } from '../../base/disk/io-errors.js'
import type { Clock } from '../../base/time/clock.js'
import type { DnsClient, NameSources } from './name-sources.js'

export const notFound = 'ENOTFOUND'
export const timedOut = 'ETIMEOUT'
export const canceled = 'ECANCELLED'

type Query<T> = (client: DnsClient) => Promise<T>

/**
 * The queries for one name. Each goes from server to server until one returns records or says that
 * there are none. Node's client would stop at the first SERVFAIL, REFUSED or NOTIMP.
 */
export class DnsQueries {
  readonly #clock: Clock
  readonly #sources: NameSources
  readonly #servers: readonly string[]
  readonly #timeoutMs: number
  readonly #clients = new Set<DnsClient>()
  #isCanceled = false

  constructor(clock: Clock, sources: NameSources, servers: readonly string[], timeoutMs: number) {
    this.#clock = clock
    this.#sources = sources
    this.#servers = servers
    this.#timeoutMs = timeoutMs
  }

  /** If all servers fail, rejects with a timeout if there was one, or else with the last error. */
  async ask<T>(query: Query<T>): Promise<T> {
    let failure: unknown
    for (const server of this.#servers) {
      try {
        return await this.#askServer(server, query)
      } catch (error) {
        if (isAbsent(error) || this.#isCanceled) throw error
        if (systemCodeOf(failure) !== timedOut) failure = error
      }
    }
    throw failure
  }

  cancel(): void {
    this.#isCanceled = true
    for (const client of this.#clients) client.cancel()
  }

  async #askServer<T>(server: string, query: Query<T>): Promise<T> {
    // One client per query, because c-ares shortens its timeout after a few quick responses.
    const client = this.#sources.openDns(server, this.#timeoutMs)
    this.#clients.add(client)
    // Node notices the client's own timeout up to a second late.
    const timer = this.#clock.schedule(this.#timeoutMs, () => client.cancel())
    try {
      return await query(client)
    } catch (error) {
      if (systemCodeOf(error) !== canceled || this.#isCanceled) throw error
      throw Object.assign(new Error(`${server} did not respond`), { code: timedOut })
    } finally {
      timer.cancel()
      this.#clients.delete(client)
    }
  }
}

/** Whether a server said that the name, or its records of this type, do not exist. */
export function isAbsent(error: unknown): boolean {
  const code = systemCodeOf(error)
  return code === notFound || code === 'ENODATA'
}
