import { type ByteString, fromByteString, toByteString } from '../../../base/encoding/bytes.js'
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
  WatchRequest,
  WatchResponse,
} from '../../../wire/index.js'
import { methodRows } from '../../../wire/methods.js'
import { credentialsOf } from '../permissions.js'
import { isEtcd3Release } from '../services/etcd3-rejections.js'
import { type AuditLog, type AuditOrigin, denials } from './audit-log.js'
import { actionOf, isDownload } from './audit-methods.js'

type Services = Pick<HostOptions, 'routes' | 'interceptors'>

/** The latest request of each call that has reached the interceptor. */
type Requests = WeakMap<Sender, unknown>

/** Copies, because a request's keys refer to the socket's read buffer. */
interface WatchedKeys {
  readonly key: ByteString
  readonly rangeEnd: ByteString
}

/** Adds auditing to the services, and with that to gRPC, JSON and WebSocket requests. */
export function withAudit({ routes, interceptors = [] }: Services, log: AuditLog): Services {
  const requests: Requests = new WeakMap()
  return {
    routes: routes.map((route) =>
      log.covers(actionOf(route.method.path))
        ? withBatchLines(withWatchDenials(withSenderDenials(route, log, requests), log), log)
        : route,
    ),
    // First, so that it sees the requests that other interceptors reject.
    interceptors: [auditInterceptor(log, requests), ...interceptors],
  }
}

function auditInterceptor(log: AuditLog, requests: Requests): Interceptor {
  return ({ path, kind }) => {
    const action = actionOf(path)
    if (!log.covers(action)) return undefined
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
    // A watch is logged with its own keys, and its stream may stay open for long.
    return path === WatchService.watch.path ? { onCall } : { onCall, onRequest }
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
    const running = new Map<bigint, WatchedKeys | undefined>()
    // The handler responds to create requests in their order.
    const unanswered: WatchedKeys[] = []
    return {
      onRequest({ createRequest }) {
        if (createRequest === undefined) return
        const { key, rangeEnd } = createRequest
        unanswered.push({ key: toByteString(key), rangeEnd: toByteString(rangeEnd) })
      },
      onResponse(response) {
        const { created, canceled, watchId, cancelReason } = response
        if (created && !canceled && !isEtcd3Release(response))
          running.set(watchId, unanswered.shift())
        if (!canceled) return
        const keys = created ? unanswered.shift() : running.get(watchId)
        if (!created) running.delete(watchId)
        const error = denials.find((code) => cancelReason.endsWith(errorCatalogue[code].message))
        if (error === undefined) return
        const request = keys && {
          key: fromByteString(keys.key),
          rangeEnd: fromByteString(keys.rangeEnd),
        }
        log.record({ action: 'Watch.Watch', origin: originOf(context), request, error })
      },
    }
  })
}

/** Each batch of an AppendMany is logged as the Append that it replaces, with its own outcome. */
function withBatchLines(route: Route, log: AuditLog): Route {
  if (route.method.path !== TopicsService.appendMany.path || !('stream' in route)) return route
  return observed<AppendManyRequest, AppendManyResponse>(route, (context) => {
    let sent: AppendManyRequest | undefined
    return {
      onRequest(request) {
        sent = request
      },
      onResponse({ results }) {
        const origin = originOf(context)
        for (const { batch, baseOffset, errorCode } of results) {
          const request = { topic: sent?.topic, ...sent?.batches[batch] }
          const outcome = errorCode
            ? { error: errorCode as ErrorCode }
            : { response: { baseOffset } }
          log.record({ action: 'Topics.Append', origin, request, ...outcome })
        }
      },
    }
  })
}

interface Observer<Request, Response> {
  onRequest(request: Request): void
  onResponse(response: Response): void
}

/** Shows each request and response, even one for a client that has left, to its call's observer. */
function observed<Request, Response>(
  route: StreamRoute,
  observerOf: (context: CallContext) => Observer<Request, Response>,
): Route {
  const stream: StreamHandler<Request, Response> = (requests, sink, context) => {
    const observer = observerOf(context)
    const unread = requests[Symbol.asyncIterator]()
    // Not a generator, which would keep the latest request while the stream is idle.
    const next = async () => {
      const result = await unread.next()
      if (!result.done) observer.onRequest(result.value)
      return result
    }
    const close = async () => (await unread.return?.()) ?? { done: true as const, value: undefined }
    const observing: ResponseSink<Response> = {
      send(response) {
        observer.onResponse(response)
        return sink.send(response)
      },
      onDrain: (listener) => sink.onDrain(listener),
    }
    return route.stream(
      { [Symbol.asyncIterator]: () => ({ next, return: close }) },
      observing,
      context,
    )
  }
  return { ...route, stream: stream as StreamHandler<unknown, unknown> }
}
