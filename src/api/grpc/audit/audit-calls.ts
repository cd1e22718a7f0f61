import { type ErrorCode, errorCatalogue } from '../../../base/errors/error-catalogue.js'
import type { MetastoreError } from '../../../base/errors/errors.js'
import type { CallContext, CallStatus } from '../../../net/rpc/call-context.js'
import type { HostOptions } from '../../../net/rpc/host.js'
import type { Interceptor } from '../../../net/rpc/interceptor.js'
import type { ResponseSink, Route, StreamHandler, StreamRoute } from '../../../net/rpc/method.js'
import type { Sender } from '../../../net/rpc/requests/request-limits.js'
import { ServerCall } from '../../../net/rpc/server-call.js'
import { TopicsService, WatchService } from '../../../wire/generated/services.js'
import type {
  AppendManyRequest,
  AppendManyResponse,
  WatchCreateRequest,
  WatchRequest,
  WatchResponse,
} from '../../../wire/index.js'
import { methodRows } from '../../../wire/methods.js'
import { credentialsOf } from '../permissions.js'
import { type AuditLog, type AuditOrigin, denials } from './audit-log.js'
import { actionOf, isDownload } from './audit-methods.js'

type Services = Pick<HostOptions, 'routes' | 'interceptors'>

/** The latest request of each call that has reached the interceptor. */
type Requests = WeakMap<Sender, unknown>

/** Adds auditing to the services, and with that to gRPC, JSON and WebSocket requests. */
export function withAudit({ routes, interceptors = [] }: Services, log: AuditLog): Services {
  const requests: Requests = new WeakMap()
  return {
    routes: routes
      .map((route) => withSenderDenials(route, log, requests))
      .map((route) => withWatchDenials(route, log))
      .map((route) => withBatchLines(route, log)),
    // First, so that it sees the requests that other interceptors reject.
    interceptors: [auditInterceptor(log, requests), ...interceptors],
  }
}

function auditInterceptor(log: AuditLog, requests: Requests): Interceptor {
  return ({ path, kind }) => {
    const action = actionOf(path)
    const isRead = methodRows.get(path)?.effect === 'read'
    const onRequest = (request: unknown, context: CallContext) =>
      void requests.set(context, request)
    const onEnd = (context: CallContext, status: CallStatus, response?: unknown) => {
      const request = requests.get(context)
      if (kind === 'unary') requests.delete(context)
      const error = errorOf(status)
      const isDenied = error !== undefined && denials.includes(error)
      if (isRead && !isDenied && !isDownload(action, request)) return
      if (path === TopicsService.appendMany.path && error === undefined) return
      log.record({ action, origin: originOf(context), request, response, error })
    }
    if (kind === 'unary') return { onRequest, onEnd }
    const onCall = (context: CallContext) => {
      requests.set(context, undefined)
      context.onEnd((status) => onEnd(context, status))
    }
    return { onCall, onRequest }
  }
}

const codesByMessage = new Map(
  Object.entries(errorCatalogue).map(([code, { message }]) => [message, code as ErrorCode]),
)

/** The message comes first, because locks and elections wrap the store's errors. */
function errorOf({ code, message, errorCode }: CallStatus): ErrorCode | undefined {
  if (code === 0) return undefined
  return codesByMessage.get(message) ?? (errorCode as ErrorCode | undefined) ?? 'server-failed'
}

function originOf(context: CallContext): AuditOrigin {
  const { user, reason } = context.caller
  return {
    author: user ?? credentialsOf(context).commonName,
    address: context.peer.address,
    reason,
  }
}

/** A large request from an unauthenticated client is denied before any interceptor runs. */
function withSenderDenials(route: Route, log: AuditLog, requests: Requests): Route {
  const { method } = route
  const { limits } = method
  // A bidirectional stream always reaches the interceptor before its first request.
  if (limits === undefined || method.kind === 'bidi-stream') return route
  const checked = new WeakSet<Sender>()
  const action = actionOf(method.path)
  const record = (sender: Sender, error: MetastoreError | undefined) => {
    if (error === undefined || checked.has(sender)) return error
    checked.add(sender)
    const origin = { author: credentialsOf(sender).commonName, address: sender.peer.address }
    const write = () => log.record({ action, origin, error: error.code })
    if (!(sender instanceof ServerCall)) write()
    else {
      // A compressed gRPC request is checked too, and proceeds if it turns out to be small.
      sender.onEnd((status) => {
        if (!requests.has(sender) && errorOf(status) === error.code) write()
      })
    }
    return error
  }
  const rejection = (sender: Sender) => record(sender, limits.rejection(sender))
  const finalRejection = async (sender: Sender) =>
    record(sender, await limits.finalRejection(sender))
  return { ...route, method: { ...method, limits: { ...limits, rejection, finalRejection } } }
}

/** A denied watch is canceled by a response, and its stream continues. */
function withWatchDenials(route: Route, log: AuditLog): Route {
  if (route.method.path !== WatchService.watch.path || !('stream' in route)) return route
  return observed<WatchRequest, WatchResponse>(route, (context) => {
    const running = new Map<bigint, WatchCreateRequest | undefined>()
    // The handler responds to each create request before it reads the next.
    return ({ created, canceled, watchId, cancelReason }, latestRequest) => {
      const latest = latestRequest?.createRequest
      if (created && !canceled) running.set(watchId, latest)
      if (!canceled) return
      const request = created ? latest : running.get(watchId)
      if (!created) running.delete(watchId)
      const error = denials.find((code) => cancelReason.endsWith(errorCatalogue[code].message))
      if (error) log.record({ action: 'Watch.Watch', origin: originOf(context), request, error })
    }
  })
}

/** Each batch of an AppendMany is logged as the Append that it replaces, with its own outcome. */
function withBatchLines(route: Route, log: AuditLog): Route {
  if (route.method.path !== TopicsService.appendMany.path || !('stream' in route)) return route
  return observed<AppendManyRequest, AppendManyResponse>(
    route,
    (context) =>
      ({ results }, sent) => {
        const origin = originOf(context)
        for (const { batch, baseOffset, errorCode } of results) {
          const request = { topic: sent?.topic, ...sent?.batches[batch] }
          const outcome = errorCode
            ? { error: errorCode as ErrorCode }
            : { response: { baseOffset } }
          log.record({ action: 'Topics.Append', origin, request, ...outcome })
        }
      },
  )
}

/** Shows each response, even one for a client that has left, to its call's observer, with the latest request. */
function observed<Request, Response>(
  route: StreamRoute,
  observerOf: (context: CallContext) => (response: Response, latest: Request | undefined) => void,
): Route {
  const stream: StreamHandler<Request, Response> = (requests, sink, context) => {
    const observe = observerOf(context)
    let latest: Request | undefined
    async function* remembered(): AsyncGenerator<Request> {
      for await (const request of requests) {
        latest = request
        yield request
      }
    }
    const observing: ResponseSink<Response> = {
      send(response) {
        observe(response, latest)
        return sink.send(response)
      },
      onDrain: (listener) => sink.onDrain(listener),
    }
    return route.stream(remembered(), observing, context)
  }
  return { ...route, stream: stream as StreamHandler<unknown, unknown> }
}
