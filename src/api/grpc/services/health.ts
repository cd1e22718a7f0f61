import { MetastoreError } from '../../../base/errors/errors.js'
import { type Clock, pause } from '../../../base/time/clock.js'
import type { CallContext } from '../../../net/rpc/call-context.js'
import { type ResponseSink, type Route, stream, unary } from '../../../net/rpc/method.js'
import type { Store } from '../../../store/store.js'
import { HealthService } from '../../../wire/generated/services.js'
import { type HealthCheckRequest, HealthCheckResponse, ServingStatus } from '../../../wire/index.js'
import { lacksLeader } from '../interceptors.js'

/** Polling interval for Health.Watch. */
const pollIntervalMs = 1000

/** grpc.health.v1.Health. Only the empty service name, meaning the whole member, is supported. */
export function healthRoutes(serves: () => boolean, clock: Clock): Route[] {
  const health = () => (serves() ? ServingStatus.SERVING : ServingStatus.NOT_SERVING)
  return [
    unary(HealthService.check, (request) => check(health, request)),
    stream(HealthService.watch, (requests, sink, context) =>
      watch(health, clock, requests, sink, context),
    ),
  ]
}

function check(health: () => number, request: HealthCheckRequest): HealthCheckResponse {
  if (request.service !== '') throw new MetastoreError('unknown-service')
  return { status: health() }
}

/** Streams the current status and every change until the client cancels. */
async function watch(
  health: () => number,
  clock: Clock,
  requests: AsyncIterable<HealthCheckRequest>,
  sink: ResponseSink<HealthCheckResponse>,
  context: CallContext,
): Promise<void> {
  for await (const request of requests) {
    const look = () => (request.service === '' ? health() : ServingStatus.SERVICE_UNKNOWN)
    let told: number | undefined
    while (!context.signal.aborted) {
      const status = look()
      if (status !== told) sink.send(HealthCheckResponse.create({ status }))
      told = status
      await pause(clock, pollIntervalMs, context.signal)
    }
    return
  }
}

export function isServing(store: Store): boolean {
  const raft = store.getRaftStatus()
  return store.gate.isOpen && raft.state !== 'unknown' && !lacksLeader(raft)
}
