import type { CancelSignal } from '../../../base/async/cancel-signal.js'
import { topicController } from '../../../base/caller.js'
import { prefixRange } from '../../../base/encoding/bytes.js'
import { hasCode } from '../../../base/errors/errors.js'
import type { CallerOptions, ReplicatedStore } from '../../../store/index.js'
import {
  type RangeRequest,
  RangeResponse,
  type RequestOp,
  type TxnResponse,
} from '../../../wire/index.js'
import { folders } from './metadata-schema.js'
import { txn } from './requests.js'

/** Reads a range of topic metadata. It is empty while the keys under `__metastore/` are user keys. */
export function rangeMetadata(
  store: ReplicatedStore,
  request: Partial<RangeRequest>,
  options: CallerOptions,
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
  options: CallerOptions,
): Promise<TxnResponse> {
  return ifReserved(
    store,
    () => store.txn(txn([], ranges), options),
    (response) => ({ ...response, responses: [] }),
  )
}

/** Whether the history shows a topic with this ID. False if that revision has been compacted. */
export async function wasTopicCreated(
  store: ReplicatedStore,
  topicId: number,
  signal: CancelSignal,
): Promise<boolean> {
  const request = {
    ...prefixRange(folders.topics),
    revision: topicId,
    minCreateRevision: topicId,
    keysOnly: true,
    serializable: true,
  }
  try {
    return (await rangeMetadata(store, request, { signal, caller: topicController })).kvs.length > 0
  } catch (error) {
    if (hasCode(error, 'compacted')) return false
    throw error
  }
}

/** The read always runs: it checks permissions, and lets a lagging member catch up. */
async function ifReserved<Response>(
  store: ReplicatedStore,
  read: () => Promise<Response>,
  emptied: (response: Response) => Response,
): Promise<Response> {
  for (;;) {
    const wasReserved = store.status.isPrefixReserved
    const response = await read()
    if (!store.status.isPrefixReserved) return emptied(response)
    // If the prefix was reserved during the read, the response may be stale.
    if (wasReserved) return response
  }
}
