import { prefixRange } from '../../../src/base/encoding/bytes.js'
import {
  PutRequest,
  RequestOp,
  TxnRequest,
  WatchCancelRequest,
  WatchCreateRequest,
  WatchRequest,
  WatchResponse,
} from '../../../src/wire/index.js'
import { FrameConnection } from './frame-connection.js'
import { MessageReader } from './message-reader.js'

/** Watches per round trip. It fits into one HTTP/2 window and one transaction. */
const batchSize = 100

/**
 * Creates watches on distinct keys or prefixes on one stream, then sends each an event, then cancels
 * them. `count` must be a multiple of 100.
 */
export async function watchLifeCycle(
  port: number,
  count: number,
  kind: 'key' | 'prefix',
): Promise<void> {
  let missing = 0
  let batch = { resolve: (): void => {}, reject: (_error: Error): void => {} }
  const messages = new MessageReader((bytes) => {
    missing -= WatchResponse.decode(bytes).events.length || 1
    if (missing === 0) batch.resolve()
  })
  const ended = (): void => batch.reject(new Error('the watch stream closed unexpectedly'))
  const watching = await FrameConnection.open(port, {
    ended,
    data: (_id, bytes) => messages.take(bytes),
  })
  const putting = await FrameConnection.open(port, {
    ended: (_id, answered) => {
      if (!answered) batch.reject(new Error('a transaction failed'))
    },
  })
  let streamId: number | undefined
  function send(init: Partial<WatchRequest>): void {
    const message = WatchRequest.encode(WatchRequest.create(init))
    if (streamId === undefined)
      streamId = watching.call('/etcdserverpb.Watch/Watch', message, false)
    else watching.send(streamId, message, false)
  }
  async function inBatches(start: (indexes: number[]) => void): Promise<void> {
    for (let first = 0; first < count; first += batchSize) {
      missing = batchSize
      await new Promise<void>((resolve, reject) => {
        batch = { resolve, reject }
        start(Array.from({ length: batchSize }, (_unused, index) => first + index))
      })
    }
  }
  try {
    await inBatches((indexes) => {
      for (const name of indexes.map(nameOf)) {
        const keys = kind === 'key' ? { key: Buffer.from(name) } : prefixRange(name)
        send({ createRequest: WatchCreateRequest.create(keys) })
      }
    })
    await inBatches((indexes) => {
      const success = indexes.map((index) =>
        RequestOp.create({ requestPut: PutRequest.create({ key: Buffer.from(nameOf(index)) }) }),
      )
      putting.call('/etcdserverpb.KV/Txn', TxnRequest.encode(TxnRequest.create({ success })), true)
    })
    await inBatches((indexes) => {
      for (const index of indexes) {
        send({ cancelRequest: WatchCancelRequest.create({ watchId: BigInt(index) }) })
      }
    })
  } finally {
    watching.close()
    putting.close()
  }
}

/** Distinct for each index, and not in key order. */
function nameOf(index: number): string {
  return `watched/${(index * 7919) % 1_000_003}/`
}
