import { fromByteString, toByteString } from '../../base/encoding/bytes.js'
import { hasCode } from '../../base/errors/errors.js'
import {
  type Page,
  type PageSource,
  type PagingOptions,
  pagesOf,
} from '../../domain/keys/paging.js'
import type { KeyValue, RangeRequest, RangeResponse } from '../../wire/index.js'

/** {@link pagesOf} for etcd's Range method. */
export function readPages(
  read: (request: Partial<RangeRequest>) => Promise<RangeResponse>,
  range: Pick<RangeRequest, 'key' | 'rangeEnd'>,
  options?: PagingOptions,
): AsyncGenerator<Page<KeyValue>, void> {
  const source: PageSource<KeyValue> = {
    async read({ key, rangeEnd, ...rest }) {
      const request = { ...rest, key: fromByteString(key), rangeEnd: fromByteString(rangeEnd) }
      const { kvs, more, count, header } = await read(request)
      return { kvs, more, count, revision: header?.revision ?? 0 }
    },
    keyOf: ({ key }) => toByteString(key),
    sizeOf: ({ encoded }) => encoded.length,
    isOverload: (error) => hasCode(error, 'too-many-requests'),
  }
  return pagesOf(
    source,
    { key: toByteString(range.key), rangeEnd: toByteString(range.rangeEnd) },
    options,
  )
}
