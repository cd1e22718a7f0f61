import { systemClock } from '../../src/base/time/clock.js'
import { GrpcJsHost } from '../../src/net/rpc/grpc-js-host.js'
import type { Host, HostOptions } from '../../src/net/rpc/host.js'
import { Http2Host } from '../../src/net/rpc/http2-host.js'

/** All values of `--grpc-server`. */
export const hostKinds = ['own', 'grpc-js'] as const
export type HostKind = (typeof hostKinds)[number]

/** The default host for test members: METASTORE_TEST_HOST, or the built-in one. */
export const testHost: HostKind = readHost(process.env.METASTORE_TEST_HOST)

/** Only the built-in host calls `onInternalError`, because grpc-js does not report its errors. */
export function newHost(
  kind: HostKind,
  options: HostOptions,
  onInternalError: (error: unknown) => void,
): Host {
  return kind === 'grpc-js'
    ? new GrpcJsHost(options)
    : new Http2Host({ ...options, clock: systemClock, onInternalError })
}

function readHost(text: string | undefined): HostKind {
  const kind = hostKinds.find((known) => known === (text ?? 'own'))
  if (kind === undefined) throw new Error(`METASTORE_TEST_HOST: unknown host ${text}`)
  return kind
}

/** The number of calls whose handlers are running on a host. */
export const runningCalls = (host): number => host.calls.size
