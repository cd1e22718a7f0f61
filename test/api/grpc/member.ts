import { errorMapping, memberServices } from '../../../src/api/grpc/index.js'
import { type Logger, silentLogger } from '../../../src/base/logging/logger.js'
import type { Host } from '../../../src/net/rpc/host.js'
import { newHost, testHost } from '../../support/hosts.js'
import { RawClient } from '../../support/raw-client.js'
import { FakeStore, ManualClock } from './fake-store.js'

export const electionTimeoutMs = 1000

/** The gRPC services backed by a fake store, with a connected client. */
export interface ServedMember extends AsyncDisposable {
  readonly store: FakeStore
  readonly clock: ManualClock
  readonly host: Host
  readonly endpoint: string
  readonly client: RawClient
  /** Logged errors. */
  readonly logged: unknown[]
}

export async function serveMember(): Promise<ServedMember> {
  const store = new FakeStore()
  const clock = new ManualClock()
  const logged: unknown[] = []
  const logger: Logger = {
    ...silentLogger,
    error: (_message, fields) => logged.push(fields?.error),
    with: () => logger,
  }
  const versions = { api: '3.7.1', storage: '3.7.0' }
  const options = {
    ...memberServices({ store, versions, clock, electionTimeoutMs }),
    errorToStatus: errorMapping(logger),
    maxReceiveBytes: 2 * 1024 * 1024,
    maxConcurrentStreams: 1000,
  }
  const host = newHost(testHost, options, (error) => logged.push(error))
  const endpoint = `127.0.0.1:${await host.bind('127.0.0.1', 0)}`
  const client = new RawClient(endpoint)
  return {
    store,
    clock,
    host,
    endpoint,
    client,
    logged,
    async [Symbol.asyncDispose]() {
      client.close()
      await host.close({ graceMs: 0 })
    },
  }
}
