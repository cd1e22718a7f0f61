import { historyRoutes } from '../../../../src/api/grpc/services/history.js'
import { keysRoutes } from '../../../../src/api/grpc/services/keys.js'
import { topicsRoutes } from '../../../../src/api/grpc/services/topics.js'
import { CancelSource } from '../../../../src/base/async/cancel-signal.js'
import { program } from '../../../../src/base/caller.js'
import { MetastoreError } from '../../../../src/base/errors/errors.js'
import { type Client, textClient } from '../../../../src/client/client.js'
import { inProcessPeer } from '../../../../src/net/rpc/in-process-peer.js'
import { unbound } from '../../../support/bound-store.js'
import { seededRandom } from '../../../support/seeded-random.js'
import { Connection } from '../../rollout/connection.js'
import type { ClientPort } from '../../world/client-port.js'
import { SimulatedProcess } from '../../world/process.js'
import type { Site } from '../site.js'

/** How soon a client notices that its member is gone or has no leader. */
const noticeMs = 100

/** The members as one client sees them. It stays with a member until that stops or loses its leader. */
export class Endpoints {
  readonly onNetwork = new Set<() => void>()
  readonly clock
  readonly random
  /** The member that the client is connected to. */
  name: string | undefined
  writes = 0
  readonly #site: Site
  #port: ClientPort | undefined
  readonly #pending = new Set<CancelSource>()

  constructor(site: Site, seed: number) {
    this.#site = site
    this.clock = site.cluster.clock
    this.random = seededRandom(seed)
    this.#poll()
  }

  get isUp(): boolean {
    return this.#port !== undefined
  }

  /** What `Connection` calls. The caller may do everything. */
  readonly store = new Proxy({} as never, {
    get: (_, name: string) =>
      name === 'watch'
        ? (sink) => this.#watch(sink)
        : (request) =>
            this.#serve(({ services }, signal) => services.store[name](request, { signal })),
  })

  range(request) {
    return this.store.range(request)
  }

  call(method, request) {
    return this.#serve(async ({ services: { store, topics } }, signal) => {
      const routes = [
        ...keysRoutes(unbound(store)),
        ...historyRoutes(unbound(store)),
        ...topicsRoutes(unbound(topics)),
      ]
      const { unary } = routes.find((route) => route.method.path === method.path)
      const response = await unary(request, { signal, caller: program, peer: inProcessPeer })
      return method.response.decode(method.response.encode(response))
    })
  }

  #watch(sink) {
    try {
      return this.#port.services.store.watch(sink)
    } catch {
      // The member is stopping. The client starts the watch again when it reconnects.
      return { create() {}, requestProgress() {}, close() {} }
    }
  }

  /** A request that its member cannot finish fails when the connection breaks. */
  #serve<T>(handle: (port: ClientPort, signal: CancelSource) => Promise<T>): Promise<T> {
    const source = new CancelSource()
    this.#pending.add(source)
    return new Promise<T>((resolve, reject) => {
      source.addEventListener('abort', () => reject(source.reason))
      if (!this.#isConnected()) return
      handle(this.#port, source).then(resolve, (error) => {
        if (['server-stopped', 'no-leader'].includes(error.code)) this.#use(undefined)
        else reject(error)
      })
    }).finally(() => this.#pending.delete(source))
  }

  #isUsable(name: string): boolean {
    const site = this.#site
    return site.machine(name).port?.isOpen === true && site.hasLeader(name)
  }

  #isConnected(): boolean {
    return this.isUp && this.#site.machine(this.name).port === this.#port && this.#port.isOpen
  }

  #poll(): void {
    if (this.isUp && !(this.#isConnected() && this.#isUsable(this.name))) this.#use(undefined)
    const usable = this.isUp ? [] : this.#site.names.filter((name) => this.#isUsable(name))
    if (usable.length > 0) this.#use(usable[this.random.below(usable.length)])
    this.clock.schedule(noticeMs, () => this.#poll())
  }

  #use(name: string | undefined): void {
    this.name = name
    this.#port = name && this.#site.machine(name).port
    for (const listener of [...this.onNetwork]) listener()
    for (const source of [...this.#pending]) source.abort(new MetastoreError('connection-lost'))
  }
}

export interface ConnectedClient {
  readonly client: Client
  readonly endpoints: Endpoints
  /** The program's timers. Ending it kills the program. */
  readonly process: SimulatedProcess
}

/** Starts a process with the real client. Only its transport is simulated. */
export function connect(site: Site, seed: number, options = {}): ConnectedClient {
  const endpoints = new Endpoints(site, seed)
  const process = new SimulatedProcess(site.cluster.clock, seed)
  const connection = new Connection(endpoints as never, process, 'root')
  const client = textClient({
    calls: connection,
    rpc: connection as never,
    clock: process,
    processRef: { ref() {}, unref() {}, during: (work) => work } as never,
    wasReached: () => connection.wasReached,
    timeoutMs: 10_000,
    close: async () => connection.close(),
    ...options,
  })
  return { client, endpoints, process }
}
