import type { Codec } from '../../base/encoding/bytes.js'
import type { CallContext } from './call-context.js'
import type { SegmentedMessage } from './large-response.js'
import type { RequestLimits } from './requests/request-limits.js'

/** Which sides of a call stream their messages. */
export type CallKind = 'unary' | 'server-stream' | 'client-stream' | 'bidi-stream'

/** One method of a gRPC service. */
export interface MethodDescriptor<Request, Response> {
  /** For example, `/etcdserverpb.KV/Put`. */
  readonly path: string
  readonly kind: CallKind
  readonly request: Codec<Request>
  readonly response: Codec<Response>
  /** If unset, only the host's message size limit applies. */
  readonly limits?: RequestLimits
  /** A stream that finishes as soon as a unary call would, and so gets the grace period of a shutdown. */
  readonly isBrief?: true
  /** Splits the encoding of a large unary response between its fields. */
  segment?(request: Request, response: Response, parts: readonly Buffer[]): SegmentedMessage
  /** Encodes a streamed response in buffers that other streams may send too. Each has whole fields. */
  encodeShared?(response: Response): readonly Buffer[]
}

/** What a transport needs to know of a route. */
export interface ServedMethod {
  readonly method: Pick<MethodDescriptor<unknown, unknown>, 'path' | 'kind' | 'limits'>
}

/** Handles a unary call. A thrown error becomes the call's status. */
export type UnaryHandler<Request, Response> = (
  request: Request,
  context: CallContext,
) => Promise<Response> | Response

/** Receives the responses of a streaming handler. */
export interface ResponseSink<Response> {
  /**
   * Sends a response, preserving order. Returns false if the client is falling behind, in which
   * case the handler should wait for {@link onDrain}. Does nothing once the call has ended.
   */
  send(response: Response): boolean
  /**
   * Sets the single listener that is called when sending can resume after {@link send} returned
   * false.
   */
  onDrain(listener: () => void): void
}

/**
 * Handles a streaming call, which ends when the promise settles. `requests` can be iterated once
 * and is read on demand. It ends after the client's last request, and throws the signal's reason on
 * abort.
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

/**
 * A method and its handler. Create one with {@link unary} or {@link stream}, which check that the
 * types match.
 */
export type Route = UnaryRoute | StreamRoute

/** Creates a route for a unary method. */
export function unary<Request, Response>(
  method: MethodDescriptor<Request, Response>,
  handler: UnaryHandler<Request, Response>,
): Route {
  return { method, unary: handler } as unknown as Route
}

/** Creates a route for a streaming method. */
export function stream<Request, Response>(
  method: MethodDescriptor<Request, Response>,
  handler: StreamHandler<Request, Response>,
): Route {
  return { method, stream: handler } as unknown as Route
}
