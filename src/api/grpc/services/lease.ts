import { identityOf } from '../../../base/budgets/fair-queue.js'
import { SharedLimit } from '../../../base/budgets/shared-limit.js'
import { MetastoreError, messageOf } from '../../../base/errors/errors.js'
import { nextTurn, setImmediate } from '../../../base/time/timers.js'
import type { CallContext } from '../../../net/rpc/call-context.js'
import { clientOf } from '../../../net/rpc/client-id.js'
import { type ResponseSink, type Route, stream } from '../../../net/rpc/method.js'
import type { Store } from '../../../store/store.js'
import { LeaseService } from '../../../wire/generated/services.js'
import type { LeaseKeepAliveRequest, LeaseKeepAliveResponse } from '../../../wire/index.js'
import { callOptions, PacedSink, storeRoute } from '../call-options.js'

/** etcdserverpb.Lease. */
export function leaseRoutes(store: Store): Route[] {
  const shared = new SharedLimit(maxInFlightOfAll)
  return [
    storeRoute(LeaseService.leaseGrant, (request, options) => store.leaseGrant(request, options)),
    storeRoute(LeaseService.leaseRevoke, (request, options) => store.leaseRevoke(request, options)),
    stream(LeaseService.leaseKeepAlive, (requests, sink, context) =>
      keepAlive(requests, new Renewals(store, sink, context, shared)),
    ),
    storeRoute(LeaseService.leaseTimeToLive, (request, options) =>
      store.leaseTimeToLive(request, options),
    ),
    storeRoute(LeaseService.leaseLeases, (_request, options) => store.leaseLeases(options)),
  ]
}

/** Maximum in-flight renewals per stream. At the limit, the stream stops reading. */
const maxInFlight = 1024
/** The same for all streams, besides one renewal of each. Each event loop turn may serve this many. */
const maxInFlightOfAll = 2048

/**
 * Sends one response per renewal, normally in order. Renewals share leadership confirmations.
 * Renewals of expired leases wait for the revocation without blocking others.
 */
async function keepAlive(
  requests: AsyncIterable<LeaseKeepAliveRequest>,
  renewals: Renewals,
): Promise<void> {
  for await (const request of requests) {
    renewals.begin(request)
    if (!renewals.isReady) await renewals.ready()
  }
  await renewals.ended()
}

class Renewals {
  readonly #store: Store
  readonly #context: CallContext
  readonly #sink: PacedSink<LeaseKeepAliveResponse>
  readonly #shared: SharedLimit
  readonly #identity: string
  #inFlight = 0
  /** Completed renewals that still count towards the shared limit. */
  #finished = 0
  /** Whether a renewal is in flight that the shared limit had no room for. */
  #isOverLimit = false
  #wake: () => void = () => {}

  constructor(
    store: Store,
    sink: ResponseSink<LeaseKeepAliveResponse>,
    context: CallContext,
    shared: SharedLimit,
  ) {
    this.#shared = shared
    this.#identity = identityOf(clientOf(context.peer, context.caller))
    this.#store = store
    this.#context = context
    this.#sink = new PacedSink(sink, context.signal)
  }

  begin(request: LeaseKeepAliveRequest): void {
    this.#inFlight++
    this.#isOverLimit = !this.#shared.tryTake(this.#identity, 1)
    void this.#renew(request, this.#isOverLimit)
  }

  /** Whether another renewal may begin. */
  get isReady(): boolean {
    return this.#hasRoom && !this.#sink.isFull
  }

  get #hasRoom(): boolean {
    return this.#inFlight < maxInFlight && !this.#isOverLimit
  }

  /** Resolves when another renewal may begin. */
  async ready(): Promise<void> {
    await this.#until(() => this.#hasRoom)
    await this.#sink.ready()
  }

  /**
   * Resolves when all renewals have completed.
   * @throws the first failure
   */
  async ended(): Promise<void> {
    await this.#until(() => this.#inFlight === 0)
    if (this.#context.signal.aborted) throw this.#context.signal.reason
  }

  /** The first failure aborts the stream, which also wakes the request loop. */
  async #renew(request: LeaseKeepAliveRequest, isOverLimit: boolean): Promise<void> {
    try {
      // The user's password may have changed since the stream opened.
      const { caller } = this.#context
      const options = { ...callOptions(this.#context), caller: caller.refresh?.() ?? caller }
      this.#sink.send(await this.#store.leaseKeepAlive(request, options))
    } catch (error) {
      const known = error instanceof MetastoreError
      const reason = known ? error : new MetastoreError('invariant-violated', messageOf(error))
      this.#context.abort(reason)
    }
    this.#inFlight--
    if (isOverLimit) {
      await nextTurn()
      this.#isOverLimit = false
    } else if (++this.#finished === 1) setImmediate(this.#releaseFinished)
    this.#wake()
  }

  /** In the next turn, because a single member confirms renewals without yielding to the event loop. */
  readonly #releaseFinished = (): void => {
    this.#shared.release(this.#identity, this.#finished)
    this.#finished = 0
  }

  async #until(condition: () => boolean): Promise<void> {
    while (!condition()) {
      await new Promise<void>((resolve) => {
        this.#wake = resolve
      })
    }
  }
}
