import type { Codec } from '../base/bytes.js'
import type { CallContext } from './call-context.js'
import type { RequestLimits } from './request-limits.js'

/** Which sides of a call send a stream of messages instead of one. */
export type CallKind = 'unary' | 'server-stream' | 'client-stream' | 'bidi-stream'

/** One method of a gRPC service. */
export interface MethodDescriptor<Request, Response> {
  /** Such as `/etcdserverpb.KV/Put`. */
  readonly path: string
  readonly kind: CallKind
  readonly request: Codec<Request>
  readonly response: Codec<Response>
  /** Default: only the host's limit on the message size applies. */
  readonly limits?: RequestLimits
}

/** Answers one request with one response. What it throws becomes the call's status. */
export type UnaryHandler<Request, Response> = (
  request: Request,
  context: CallContext,
) => Promise<Response> | Response

/** Takes the responses of a streaming handler. */
export interface ResponseSink<Response> {
  /**
   * Sends one response after those before it. False: the client does not keep up, and the handler should wait until
   * the listener of {@link onDrain} is called. After the end of the call nothing is sent.
   */
  send(response: Response): boolean
  /** `listener` is called each time {@link send} has answered false and may be used again. There is one listener. */
  onDrain(listener: () => void): void
}

/**
 * Answers requests with any number of responses. The call ends when the promise settles. `requests` ends after the
 * client's last request, and throws the signal's reason when that aborts. The handler may loop over it once; a further
 * message is read from the client only when the handler asks for it.
 */
export type StreamHandler<Request, Response> = (
  requests: AsyncIterable<Request>,
  sink: ResponseSink<Response>,
  context: CallContext,
) => Promise<void>

export interface UnaryRoute {
  readonly method: MethodDescriptor<unknown, unknown>
  readonly unary: UnaryHandler<unknown, unknown>
}

export interface StreamRoute {
  readonly method: MethodDescriptor<unknown, unknown>
  readonly stream: StreamHandler<unknown, unknown>
}

/** A method and its handler, made with {@link unary} or {@link stream}, which check that the types agree. */
export type Route = UnaryRoute | StreamRoute

/** A route for a method of kind `unary`. */
export function unary<Request, Response>(
  method: MethodDescriptor<Request, Response>,
  handler: UnaryHandler<Request, Response>,
): Route {
  return { method, unary: handler } as unknown as Route
}

/** A route for a method of any other kind. */
export function stream<Request, Response>(
  method: MethodDescriptor<Request, Response>,
  handler: StreamHandler<Request, Response>,
): Route {
  return { method, stream: handler } as unknown as Route
}
