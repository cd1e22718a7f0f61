import type { Route } from '../../../net/rpc/method.js'
import type { Store } from '../../../store/store.js'
import { KvService } from '../../../wire/generated/services.js'
import {
  EncodingDeleteRangeResponse,
  EncodingRangeResponse,
  EncodingTxnResponse,
  RangeStreamResponse,
} from '../../../wire/index.js'
import { storeRoute, streamingRoute } from '../call-options.js'
import { segmentRange } from './range-segments.js'

/** etcdserverpb.KV. */
export function kvRoutes(store: Store): Route[] {
  return [
    storeRoute(
      {
        ...KvService.range,
        response: EncodingRangeResponse,
        segment: (...args) => segmentRange(store, ...args),
      },
      (request, options) => store.range(request, options),
    ),
    streamingRoute(
      KvService.rangeStream,
      async function* (request, options) {
        for await (const rangeResponse of store.rangeStream(request, options)) {
          yield RangeStreamResponse.create({ rangeResponse })
        }
      },
      ({ rangeResponse }) => {
        if (rangeResponse !== undefined) rangeResponse.kvs = []
      },
    ),
    storeRoute(KvService.put, (request, options) => store.put(request, options)),
    storeRoute(
      { ...KvService.deleteRange, response: EncodingDeleteRangeResponse },
      (request, options) => store.deleteRange(request, options),
    ),
    storeRoute({ ...KvService.txn, response: EncodingTxnResponse }, (request, options) =>
      store.txn(request, options),
    ),
    storeRoute(KvService.compact, (request, options) => store.compact(request, options)),
  ]
}
