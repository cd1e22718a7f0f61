import type { CancelSignal } from '../../../base/async/cancel-signal.js'
import { hasCode, MetastoreError } from '../../../base/errors/errors.js'
import { nextTurn } from '../../../base/time/timers.js'
import type { CallContext } from '../../../net/rpc/call-context.js'
import { clientOf } from '../../../net/rpc/client-id.js'
import { type ResponseSink, type Route, stream } from '../../../net/rpc/method.js'
import type { Store } from '../../../store/store.js'
import { WatchService } from '../../../wire/generated/services.js'
import {
  encodeSharedParts,
  SharingWatchResponse,
  type WatchRequest,
  type WatchResponse,
} from '../../../wire/index.js'
import { PacedSink } from '../call-options.js'
import { BudgetedWatchSink, WaitingEvents } from './budgeted-watch-sink.js'
import { withEtcd3Release } from './etcd3-rejections.js'

/** A client that reconnects sends all of its create requests at once. */
const requestsPerTurn = 64

/** etcdserverpb.Watch. */
export function watchRoutes(store: Store): Route[] {
  const events = new WaitingEvents()
  const method = {
    ...WatchService.watch,
    response: SharingWatchResponse,
    encodeShared: encodeSharedParts,
  }
  return [
    stream(method, (requests, sink, context) => {
      const { responseMemory: memory } = context
      const budgeted = memory ? new BudgetedWatchSink(sink, context, memory, events) : sink
      return watch(store, requests, budgeted, context).catch(throwAsWatch)
    }),
  ]
}

/** Events continue after the client half-closes, until the stream ends. */
async function watch(
  store: Store,
  requests: AsyncIterable<WatchRequest>,
  sink: ResponseSink<WatchResponse>,
  context: CallContext,
): Promise<void> {
  const paced = new PacedSink(sink, context.signal)
  const { caller, peer } = context
  let wantsProgress = false
  const listener = withEtcd3Release(paced, context, () => wantsProgress)
  const watches = store.watch(listener, { caller, client: clientOf(peer, caller) })
  const unread = requests[Symbol.asyncIterator]()
  let served = 0
  /** Not in the loop, which would keep the latest request and its keys while the stream is idle. */
  const serveNext = ({ done, value: request }: IteratorResult<WatchRequest>): boolean => {
    if (done) return false
    wantsProgress = request.createRequest?.progressNotify ?? wantsProgress
    // A progress request visits every watch of the stream.
    served += request.progressRequest === undefined ? 1 : requestsPerTurn
    serve(watches, request)
    return true
  }
  paced.onDrain(() => watches.drained())
  try {
    while (await unread.next().then(serveNext)) {
      if (watches.backlog !== undefined) await watches.backlog
      if (served < requestsPerTurn) continue
      served = 0
      // Create and cancel responses ignore backpressure, so pause reading requests instead.
      await paced.ready()
      await nextTurn()
    }
    await aborted(context.signal)
  } finally {
    watches.close()
  }
}

function serve(watches: ReturnType<Store['watch']>, request: WatchRequest): void {
  if (request.createRequest !== undefined) watches.create(request.createRequest)
  else if (request.cancelRequest !== undefined) watches.cancel(request.cancelRequest.watchId)
  else if (request.progressRequest !== undefined) watches.requestProgress()
}

/** Rejects with the signal's reason. */
function aborted(signal: CancelSignal): Promise<never> {
  return new Promise((_resolve, reject) => {
    if (signal.aborted) reject(signal.reason)
    else signal.addEventListener('abort', () => reject(signal.reason), { once: true })
  })
}

function throwAsWatch(thrown: unknown): never {
  const canceled = hasCode(thrown, 'context-canceled')
  throw canceled ? new MetastoreError('watch-canceled') : thrown
}
