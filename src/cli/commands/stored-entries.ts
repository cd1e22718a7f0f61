// Reads keys in the form that exports and import plans use.

import {
  type ByteString,
  fromByteString,
  prefixRange,
  toByteString,
} from '../../base/encoding/bytes.js'
import { hasCode } from '../../base/errors/errors.js'
import { type RemoteStore, readPages } from '../../client/index.js'
import type { FirstKeys, StoredEntry, TransactionLimits } from '../../transfer/index.js'
import { type KeyValue, type RequestOp, rangeOp } from '../../wire/index.js'

export type RangeStore = Pick<RemoteStore, 'range'>
export type TransferStore = Pick<RemoteStore, 'range' | 'txn'>

export interface StoredPage {
  readonly entries: readonly StoredEntry[]
  readonly revision: number
}

/** Yields at least one page, all at one revision: by default the latest. */
export async function* readPrefix(
  store: RangeStore,
  prefix: ByteString,
  at = 0,
): AsyncGenerator<StoredPage, void> {
  const pages = readPages((request) => store.range(request), prefixRange(prefix), { revision: at })
  for await (const { kvs, revision } of pages) yield { entries: kvs.map(entryOf), revision }
}

/** Yields those of the keys that exist, without reading what lies between them. */
export async function* readKeys(
  store: TransferStore,
  keys: readonly ByteString[],
  { maxOperations, maxBytes }: TransactionLimits,
): AsyncGenerator<StoredPage, void> {
  for (let next = 0; next < keys.length; ) {
    const success: RequestOp[] = []
    for (let bytes = 0; next < keys.length && success.length < maxOperations; next++) {
      const key = fromByteString(keys[next] ?? '')
      bytes += key.length
      if (success.length > 0 && bytes > maxBytes / 2) break
      success.push(rangeOp({ key }))
    }
    const { responses, header } = await store.txn({ success }, { repeatable: true })
    const kvs = responses.flatMap(({ responseRange }) => responseRange?.kvs ?? [])
    yield { entries: kvs.map(entryOf), revision: header?.revision ?? 0 }
  }
}

export function firstKeysOf(store: TransferStore): FirstKeys {
  return async (ranges) => {
    const success = ranges.map(({ key, rangeEnd }) => {
      const range = { key: fromByteString(key), rangeEnd: fromByteString(rangeEnd) }
      return rangeOp({ ...range, limit: 1, keysOnly: true })
    })
    try {
      const { responses } = await store.txn({ success })
      const kvs = responses.flatMap(({ responseRange }) => responseRange?.kvs ?? [])
      return kvs.map(({ key }) => toByteString(key))
    } catch (error) {
      if (!hasCode(error, 'permission-denied', 'too-many-operations', 'request-too-large'))
        throw error
      return undefined
    }
  }
}

export function entryOf({ key, value, modRevision, lease }: KeyValue): StoredEntry {
  return { key: toByteString(key), value: toByteString(value), modRevision, isLeased: lease !== 0n }
}
