import { systemClock } from '../../src/base/time/clock.js'
import { GrpcJsHost } from '../../src/net/rpc/grpc-js-host.js'
import type { Host, HostOptions } from '../../src/net/rpc/host.js'
import { Http2Host } from '../../src/net/rpc/http2-host.js'
import { ThreadedHost } from './threaded-host.js'

/** All values of `--grpc-server`. */
export const hostKinds = ['own', 'grpc-js'] as const
export type HostKind = (typeof hostKinds)[number]

/** The default host for test members: METASTORE_TEST_HOST, or the built-in one. */
export const testHost: HostKind = readHost(process.env.METASTORE_TEST_HOST)

/** How many I/O threads the built-in host gets: METASTORE_TEST_IO_THREADS, or none. */
export const testIoThreads = Number(process.env.METASTORE_TEST_IO_THREADS ?? 0)

/** The flags that select the test host, unless `flags` choose their own. */
export function hostFlags(flags: readonly string[] = []): string[] {
  const isThreaded = testIoThreads > 0 && !flags.some((flag) => flag.endsWith('grpc-js'))
  return ['--grpc-server', testHost, ...(isThreaded ? [`--io-threads=${testIoThreads}`] : [])]
}

/** Only the built-in host calls `onInternalError`, because grpc-js does not report its errors. */
export function newHost(
  kind: HostKind,
  options: HostOptions,
  onInternalError: (error: unknown) => void,
): Host {
  // A test's own web handler cannot move to another thread.
  const isMovable = options.web === undefined || 'webSettings' in options
  if (kind === 'own' && testIoThreads > 0 && isMovable)
    return new ThreadedHost({ ...options, onInternalError }, testIoThreads)
  return newHostOnThisThread(kind, options, onInternalError)
}

/** For a test that spies on the host's modules or globals, of which an I/O thread has its own. */
export function newHostOnThisThread(
  kind: HostKind,
  options: HostOptions,
  onInternalError: (error: unknown) => void,
): Host {
  if (kind === 'grpc-js') return new GrpcJsHost(options)
  return new Http2Host({ ...options, clock: systemClock, onInternalError })
}

function readHost(text: string | undefined): HostKind {
  const kind = hostKinds.find((known) => known === (text ?? 'own'))
  if (kind === undefined) throw new Error(`METASTORE_TEST_HOST: unknown host ${text}`)
  return kind
}

/** The number of calls whose handlers are running on a host. */
export const runningCalls = (host): number => host.calls.size
