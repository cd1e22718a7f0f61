import type { CallOptions, ReplicatedStore } from '../../store/index.js'
import {
  type RangeRequest,
  RangeResponse,
  type RequestOp,
  type TxnResponse,
} from '../../wire/index.js'
import { txn } from './requests.js'

/** Reads a range of topic metadata. It is empty while the keys under `__metastore/` are user keys. */
export function rangeMetadata(
  store: ReplicatedStore,
  request: Partial<RangeRequest>,
  options?: CallOptions,
): Promise<RangeResponse> {
  return ifReserved(
    store,
    () => store.range(request, options),
    ({ header }) => RangeResponse.create({ header }),
  )
}

/** Like {@link rangeMetadata}, for several ranges at one revision. Without metadata, there are no responses. */
export function readMetadata(
  store: ReplicatedStore,
  ranges: readonly RequestOp[],
  options?: CallOptions,
): Promise<TxnResponse> {
  return ifReserved(
    store,
    () => store.txn(txn([], ranges), options),
    (response) => ({ ...response, responses: [] }),
  )
}

/** The read always runs: it checks permissions, and lets a lagging member catch up. */
async function ifReserved<Response>(
  store: ReplicatedStore,
  read: () => Promise<Response>,
  emptied: (response: Response) => Response,
): Promise<Response> {
  for (;;) {
    const wasReserved = store.isPrefixReserved
    const response = await read()
    if (!store.isPrefixReserved) return emptied(response)
    // If the prefix was reserved during the read, the response may be stale.
    if (wasReserved) return response
  }
}
