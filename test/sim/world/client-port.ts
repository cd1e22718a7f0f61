import { errorMapping } from '../../../src/api/grpc/index.js'
import { dataRequirement } from '../../../src/api/grpc/interceptors.js'
import type { CancelSignal } from '../../../src/base/async/cancel-signal.js'
import { emptyBuffer } from '../../../src/base/encoding/bytes.js'
import { silentLogger } from '../../../src/base/logging/logger.js'
import type { Clock } from '../../../src/base/time/clock.js'
import type { ClientListener, ClientListenerOptions } from '../../../src/member/environment.js'
import type { CallStatus } from '../../../src/net/rpc/call-context.js'
import { CallCounts } from '../../../src/net/rpc/call-counts.js'
import type { CallTransport } from '../../../src/net/rpc/call-transport.js'
import { RunningCalls } from '../../../src/net/rpc/host.js'
import { type UnaryRoute, unary } from '../../../src/net/rpc/method.js'
import { gateStep, wrapStore } from '../../../src/store/index.js'
import { KvService } from '../../../src/wire/generated/services.js'
import { PutResponse } from '../../../src/wire/index.js'
import { type Bound, boundStore, boundTopics, unbound } from '../../support/bound-store.js'

/** A write's response, or the status seen by its client and the underlying error. */
export type WriteResult<T> =
  { readonly response: T } | { readonly status: CallStatus; readonly error: unknown }

/**
 * The client port of one process. Writes pass through the server's own request handling and error mapping, so they get
 * the statuses that a gRPC client would see. Only the sockets are missing.
 */
export class ClientPort implements ClientListener {
  readonly urls: readonly string[]
  readonly advertisedUrls: readonly string[]
  readonly metricsUrls = []
  /** The services behind the port, bound to a caller. Requests to the store wait for its gate. */
  readonly services: Bound<ClientListenerOptions>
  isOpen = true
  /** Shortens the grace period at shutdown, so that more requests outlast it. */
  maxGraceMs: number | undefined
  private readonly calls = new RunningCalls(errorMapping(silentLogger), () => this.checkIdle())
  private readonly counts = new CallCounts(false)
  private onIdle: (() => void) | undefined

  constructor(
    private readonly clock: Clock,
    url: string,
    services: ClientListenerOptions,
  ) {
    this.urls = [url]
    this.advertisedUrls = services.configuration.advertiseClientUrls ?? this.urls
    const store = boundStore(gatedStore(services.store))
    this.services = { ...services, store, topics: boundTopics(services.topics) }
  }

  /** Runs `handler` as a write request. `deadline` aborts when the request's deadline passes. */
  write<T>(
    deadline: CancelSignal,
    handler: (signal: CancelSignal) => Promise<T>,
  ): Promise<WriteResult<T>> {
    return new Promise((resolve) => {
      let error: unknown
      // The handler has the real request and response, so the messages are placeholders.
      const route = unary(KvService.put, async (_request, { signal }) => {
        try {
          resolve({ response: await handler(signal) })
          return PutResponse.create()
        } catch (thrown) {
          error = thrown
          throw thrown
        }
      }) as UnaryRoute
      const transport = transportTo((status) => resolve({ status, error }))
      const interceptors = [dataRequirement(unbound(this.services.store))(route.method) ?? {}]
      const call = this.calls.add({ ...route, interceptors, counts: this.counts }, transport)
      deadline.addEventListener('abort', () => call.onDeadline())
      call.onMessage(emptyBuffer)
    })
  }

  /** Mimics the host's shutdown: in-flight writes get `graceMs` to finish, and are then aborted. */
  close(graceMs: number): Promise<void> {
    this.isOpen = false
    return new Promise((resolve) => {
      const timer = this.clock.schedule(Math.min(graceMs, this.maxGraceMs ?? graceMs), () => {
        this.calls.abortAll()
        resolve()
      })
      this.onIdle = () => {
        timer.cancel()
        resolve()
      }
      this.checkIdle()
    })
  }

  /** A simulated member does not ask whether its peers can serve, so its port never closes. */
  suspend(): void {}
  async resume(): Promise<void> {}

  destroy(): Promise<void> {
    return this.close(0)
  }

  private checkIdle(): void {
    if (this.calls.size === 0) this.onIdle?.()
  }
}

function transportTo(sendStatus: (status: CallStatus) => void): CallTransport {
  return {
    timeoutMs: undefined,
    peer: { address: 'simulated', certificate: undefined },
    metadata: () => undefined,
    startRead: () => {},
    sendMessage: () => 0,
    sendMessageParts: () => 0,
    sendStatus,
    reset: () => {},
  }
}

/** The whole store, whose public methods wait for its gate. */
function gatedStore(store) {
  if (store.gate.isOpen) return store
  const gated = wrapStore(store, [gateStep(store.gate)])
  return overlay(store, { ...gated, history: overlay(store.history, gated.history) })
}

function overlay(target, replacements) {
  return new Proxy(target, {
    get(_target, name) {
      if (Object.hasOwn(replacements, name)) return replacements[name]
      return typeof target[name] === 'function' ? target[name].bind(target) : target[name]
    },
  })
}
