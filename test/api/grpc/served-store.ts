import { errorMapping, memberServices } from '../../../src/api/grpc/index.js'
import type { MemoryBudget } from '../../../src/base/budgets/memory-budget.js'
import { silentLogger } from '../../../src/base/logging/logger.js'
import { type Clock, systemClock } from '../../../src/base/time/clock.js'
import type { Host } from '../../../src/net/rpc/host.js'
import type { ReplaceableEngine } from '../../../src/store/engine/index.js'
import type { OpenStoreOptions, ReplicatedStore, Store } from '../../../src/store/index.js'
import { type Bound, unbound } from '../../support/bound-store.js'
import { type HostKind, newHost } from '../../support/hosts.js'
import { openMemberStore } from '../../support/member-store.js'
import { RawClient } from '../../support/raw-client.js'

/** A real store served on a socket, with a connected client. */
export interface ServedStore extends AsyncDisposable {
  readonly store: Bound<ReplicatedStore>
  readonly client: RawClient
  readonly endpoint: string
}

export interface ServeStoreOptions {
  readonly host: HostKind
  /** Defaults to a volatile in-memory engine. */
  readonly engine?: ReplaceableEngine
  /** Defaults to the system clock. */
  readonly clock?: Clock
  /** The interceptors' clock. Defaults to the system clock. */
  readonly hostClock?: Clock
  readonly budget?: MemoryBudget
  /** Overrides for the store's other options. */
  readonly changes?: Partial<Omit<OpenStoreOptions, 'node'>>
  /** Overrides for the default node, a single volatile leader. */
  readonly node?: Partial<OpenStoreOptions['node']>
}

const electionTimeoutMs = 100

export async function serveStore(options: ServeStoreOptions): Promise<ServedStore> {
  const { engine, budget, clock = systemClock } = options
  const store = await openMemberStore(
    {
      ...(engine === undefined ? {} : { engine }),
      clock,
      budget,
      electionTimeoutMs,
      ...options.changes,
    },
    options.node,
  )
  const host = makeHost(options.host, unbound(store), options.hostClock)
  const endpoint = `127.0.0.1:${await host.bind('127.0.0.1', 0)}`
  const client = new RawClient(endpoint)
  return {
    store,
    client,
    endpoint,
    async [Symbol.asyncDispose]() {
      client.close()
      await host.close({ graceMs: 0 })
      await store.close()
    },
  }
}

function makeHost(kind: HostKind, store: Bound<Store>, clock: Clock = systemClock): Host {
  const options = {
    ...memberServices({
      store,
      budget: store.budget,
      versions: { api: '3.7.1', storage: '3.7.0' },
      clock,
      electionTimeoutMs,
    }),
    errorToStatus: errorMapping(silentLogger),
    maxReceiveBytes: 2 * 1024 * 1024,
    maxConcurrentStreams: 1000,
  }
  return newHost(kind, options, () => {})
}
