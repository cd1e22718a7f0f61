import type * as OpenTelemetry from '@opentelemetry/api'
import type { Clock } from '../../base/time/clock.js'
import type { CallContext, CallStatus } from '../../net/rpc/call-context.js'

/** One timed stage of a request. */
export interface Stage {
  /**
   * `leader`: confirming leadership and catching up. `read`: reading keys and responding. `log`:
   * waiting for the commit. `apply`: applying the command. `respond`: the remainder.
   */
  readonly name: 'leader' | 'read' | 'log' | 'apply' | 'respond'
  readonly fromMs: number
  readonly toMs: number
}

/** Measurements of one unary request, on the member's clock. */
export interface CallCost {
  /** Such as `/etcdserverpb.KV/Put`. */
  readonly path: string
  readonly context: CallContext
  readonly status: CallStatus
  readonly startedMs: number
  readonly endedMs: number
  readonly stages: readonly Stage[]
  /** Number of keys returned or deleted. */
  readonly keys: number
}

/** The global key under which OpenTelemetry registers its providers. */
const registryKey = Symbol.for('opentelemetry.js.api.1')

/**
 * Enables tracing if an OpenTelemetry SDK has been started. Otherwise loads nothing and returns
 * undefined.
 */
export async function loadTracing(clock: Clock): Promise<Tracing | undefined> {
  const registry = Reflect.get(globalThis, registryKey) as { readonly trace?: object } | undefined
  if (registry?.trace === undefined) return undefined
  return new Tracing(await import('@opentelemetry/api'), clock)
}

/** Records a span for each completed request, with a child span per stage. */
export class Tracing {
  readonly #api: typeof OpenTelemetry
  readonly #tracer: OpenTelemetry.Tracer
  readonly #clock: Clock

  constructor(api: typeof OpenTelemetry, clock: Clock) {
    this.#api = api
    this.#tracer = api.trace.getTracer('metastore')
    this.#clock = clock
  }

  record(cost: CallCost): void {
    const { propagation, ROOT_CONTEXT, SpanKind, SpanStatusCode, trace } = this.#api
    const { path, context, status, startedMs, endedMs, stages, keys } = cost
    const [, service = '', method = ''] = path.split('/')
    const originMs = Date.now() - this.#clock.nowMs()
    const caller = propagation.extract(ROOT_CONTEXT, context, metadataOf)
    const attributes = {
      'rpc.system': 'grpc',
      'rpc.service': service,
      'rpc.method': method,
      'rpc.grpc.status_code': status.code,
      'client.address': context.peer.address,
      'metastore.keys': keys,
      'metastore.request_bytes': context.receivedBytes,
      'metastore.response_bytes': context.sentBytes,
    }
    const options = { kind: SpanKind.SERVER, startTime: originMs + startedMs, attributes }
    const span = this.#tracer.startSpan(`${service}/${method}`, options, caller)
    const within = trace.setSpan(caller, span)
    for (const { name, fromMs, toMs } of span.isRecording() ? stages : []) {
      const stage = this.#tracer.startSpan(name, { startTime: originMs + fromMs }, within)
      stage.end(originMs + toMs)
    }
    if (status.code !== 0) {
      span.setStatus({ code: SpanStatusCode.ERROR, message: status.message })
    }
    span.end(originMs + endedMs)
  }
}

/** Reads the client's trace context from request metadata. */
const metadataOf: OpenTelemetry.TextMapGetter<CallContext> = {
  get: (context, key) => context.metadata(key.toLowerCase()),
  keys: () => [],
}
