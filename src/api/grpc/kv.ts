import type { CallContext } from '../../net/rpc/call-context.js'
import { type ResponseSink, type Route, stream } from '../../net/rpc/method.js'
import type { Store } from '../../store/store.js'
import { EncodingRangeResponse, type RangeRequest, RangeStreamResponse } from '../../wire/index.js'
import { callOptions, PacedSink, storeRoute } from './call-options.js'
import { KvService } from './generated/services.js'

/** etcdserverpb.KV. */
export function kvRoutes(store: Store): Route[] {
  return [
    storeRoute({ ...KvService.range, response: EncodingRangeResponse }, (request, options) =>
      store.range(request, options),
    ),
    stream(KvService.rangeStream, (requests, sink, context) =>
      rangeStream(store, requests, sink, context),
    ),
    storeRoute(KvService.put, (request, options) => store.put(request, options)),
    storeRoute(KvService.deleteRange, (request, options) => store.deleteRange(request, options)),
    storeRoute(KvService.txn, (request, options) => store.txn(request, options)),
    storeRoute(KvService.compact, (request, options) => store.compact(request, options)),
  ]
}

/** Applies backpressure: each chunk is read only after the previous one is consumed. */
async function rangeStream(
  store: Store,
  requests: AsyncIterable<RangeRequest>,
  sink: ResponseSink<RangeStreamResponse>,
  context: CallContext,
): Promise<void> {
  const options = callOptions(context)
  const paced = new PacedSink(sink, context.signal)
  for await (const request of requests) {
    for await (const rangeResponse of store.rangeStream(request, options)) {
      paced.send(RangeStreamResponse.create({ rangeResponse }))
      await paced.ready()
    }
    return
  }
}
