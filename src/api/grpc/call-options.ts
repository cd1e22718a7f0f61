import type { CancelSignal } from '../../base/async/cancel-signal.js'
import type { CallContext } from '../../net/rpc/call-context.js'
import { clientOf } from '../../net/rpc/client-id.js'
import {
  type MethodDescriptor,
  type ResponseSink,
  type Route,
  stream,
  unary,
} from '../../net/rpc/method.js'
import type { CallerOptions } from '../../store/store.js'

/**
 * The request context passed to the store. The deadline arrives only as an abort, because the
 * server sets its own timeouts.
 */
export function callOptions(context: CallContext): CallerOptions {
  const { signal, caller, timing, peer } = context
  return { signal, caller, timing, client: clientOf(peer, caller) }
}

/** A unary route whose handler receives {@link callOptions}. */
export function storeRoute<Request, Response>(
  method: MethodDescriptor<Request, Response>,
  handler: (request: Request, options: CallerOptions) => Promise<Response> | Response,
): Route {
  return unary(method, (request, context) => handler(request, callOptions(context)))
}

/**
 * A server-streaming route. Applies backpressure: each response is produced only after the previous
 * one is consumed. `forget` empties a response once it is encoded, because the suspended generators
 * still refer to it and the memory budget counts only its encoding.
 */
export function streamingRoute<Request, Response>(
  method: MethodDescriptor<Request, Response>,
  handler: (request: Request, options: CallerOptions) => AsyncIterable<Response>,
  forget?: (response: Response) => void,
): Route {
  return stream(method, async (requests, sink, context) => {
    const paced = new PacedSink(sink, context.signal)
    for await (const request of requests) {
      for await (const response of handler(request, callOptions(context))) {
        paced.send(response)
        forget?.(response)
        await paced.ready()
      }
      return
    }
  })
}

/** A sink that lets a handler wait for backpressure to clear. */
export class PacedSink<Response> {
  readonly #sink: ResponseSink<Response>
  readonly #signal: CancelSignal
  #full = false
  #resume: () => void = () => {}

  /** Pending waits resolve when `signal` aborts. */
  constructor(sink: ResponseSink<Response>, signal: CancelSignal) {
    this.#sink = sink
    this.#signal = signal
    this.onDrain(() => {})
    signal.addEventListener('abort', () => this.#resume(), { once: true })
  }

  get isFull(): boolean {
    return this.#full
  }

  /** Queues a response. Returns false if the sink is full. */
  send(response: Response): boolean {
    this.#full = !this.#sink.send(response)
    return !this.#full
  }

  /** Sets the listener that is called whenever a full sink drains. */
  onDrain(listener: () => void): void {
    this.#sink.onDrain(() => {
      this.#full = false
      listener()
      this.#resume()
    })
  }

  /** Resolves when the sink has capacity or the request is aborted. */
  async ready(): Promise<void> {
    if (!this.#full || this.#signal.aborted) return
    await new Promise<void>((resolve) => {
      this.#resume = resolve
    })
  }
}
