import type { CallContext, CallStatus } from './call-context.js'
import type { CallCounts } from './call-counts.js'
import type { MethodDescriptor, Route } from './method.js'

/**
 * Runs code around a host's calls. It is invoked once per method when the host is created. Methods
 * for which it returns undefined have no overhead.
 */
export type Interceptor = (
  method: MethodDescriptor<unknown, unknown>,
) => MethodInterceptor | undefined

/**
 * Hooks around each call of one method. Use {@link CallContext.onEnd} to observe the outcome and
 * {@link CallContext.abort} to cancel a stream.
 */
export interface MethodInterceptor {
  /**
   * Runs before the handler: after the request of a unary call arrives, or before the first request
   * of a stream. If it throws, the error becomes the status and the handler is skipped. If it
   * returns a promise, later interceptors and the handler wait for it.
   */
  onCall?(context: CallContext): void | Promise<void>
  /**
   * Runs for each request, after {@link onCall} and before the handler receives it. If it throws,
   * the call fails with that error.
   */
  onRequest?(request: unknown, context: CallContext): void
  /**
   * Runs when a unary call that reached {@link onCall} completes, with the response if there is
   * one. Cheaper than a per-call listener. Must not throw.
   */
  onEnd?(context: CallContext, status: CallStatus, response: unknown, request: unknown): void
  /**
   * Runs before the handler of a stream that all interceptors have admitted. At most one
   * interceptor of a method may have it.
   */
  observeStream?(context: CallContext): StreamObserver
}

/** Sees each message of one stream, with its size. Must not throw. */
export interface StreamObserver {
  received(request: unknown, bytes: number): void
  sent(response: unknown, bytes: number): void
}

/** Per-method state in addition to the handler. */
export interface Intercepted {
  /** In execution order. */
  readonly interceptors: readonly MethodInterceptor[]
  readonly counts: CallCounts
}

export type InterceptedRoute = Route & Intercepted
