import type { EncodedKeyValues } from './encoded-range-response.js'
import type { ResponseHeader } from './generated/etcdserverpb-header.js'
import type { DeleteRangeResponse } from './generated/etcdserverpb-kv.js'
import type { KeyValue } from './key-value.js'
import { Reader } from './reader.js'

/** Tag of `DeleteRangeResponse.prev_kvs`. */
const fieldTag = 26

/** A response whose previous values are already encoded. They are decoded only if they are read. */
export class EncodedDeleteRangeResponse implements DeleteRangeResponse {
  header: ResponseHeader
  readonly deleted: number
  declare readonly prevKvs: readonly KeyValue[]
  readonly #encoded: EncodedKeyValues

  /** Takes ownership of `encoded`, whose fields it renumbers in place. */
  constructor(header: ResponseHeader, deleted: number, encoded: EncodedKeyValues) {
    this.header = header
    this.deleted = deleted
    Object.defineProperty(this, 'prevKvs', decodingProperty)
    this.#encoded = encoded
    for (const fields of encoded.fields) {
      for (const reader = new Reader(fields); reader.more(); reader.skip(reader.tag())) {
        fields[reader.offset] = fieldTag
      }
    }
  }

  get encoded(): EncodedKeyValues {
    return this.#encoded
  }
}

const decodingProperty = {
  enumerable: true,
  get(this: EncodedDeleteRangeResponse): readonly KeyValue[] {
    return this.encoded.keyValues
  },
}
