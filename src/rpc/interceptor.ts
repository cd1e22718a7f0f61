import type { CallContext, CallStatus } from './call-context.js'
import type { CallCounts } from './call-counts.js'
import type { MethodDescriptor, Route } from './method.js'

/**
 * Runs code around the calls of a host. It is asked once for each method, when the host is made: the calls of a method
 * for which it answers undefined cost nothing.
 */
export type Interceptor = (
  method: MethodDescriptor<unknown, unknown>,
) => MethodInterceptor | undefined

/**
 * What an interceptor does around each call of one method. {@link CallContext.onEnd} tells it how the call ends, and
 * with {@link CallContext.abort} it can end a stream at any time.
 */
export interface MethodInterceptor {
  /**
   * Runs before the handler: of a unary call when the request is there, of a stream before the first request. An
   * error that it throws becomes the call's status, and the handler does not run. If it returns a promise, later
   * interceptors and the handler wait for it.
   */
  onCall?(context: CallContext): void | Promise<void>
  /**
   * Runs for each request after {@link onCall} and before the handler gets the request. An error that it throws ends
   * the call and becomes its status.
   */
  onRequest?(request: unknown, context: CallContext): void
  /**
   * Runs when a unary call has ended after {@link onCall}, with the handler's response; undefined: there is none. Costs
   * less than a listener for each call. Must not throw.
   */
  onEnd?(context: CallContext, status: CallStatus, response: unknown): void
}

/** What a host has for each method beside its handler. */
export interface Intercepted {
  /** In the order in which they run. */
  readonly interceptors: readonly MethodInterceptor[]
  readonly counts: CallCounts
}

export type InterceptedRoute = Route & Intercepted
