import { keyAfter, prefixEnd, prefixRange, toByteString } from '../../../base/encoding/bytes.js'
import type { Route } from '../../../net/rpc/method.js'
import type { CallerOptions, Store } from '../../../store/store.js'
import { KeysService } from '../../../wire/generated/services.js'
import {
  CheckKeysResponse,
  KeyEntry,
  type KeyValue,
  type ListKeysRequest,
  ListKeysResponse,
  type SearchRequest,
  SearchResponse,
} from '../../../wire/index.js'
import { storeRoute } from '../call-options.js'
import { readPage } from './key-page.js'
import { textMatcher } from './text-matcher.js'

const defaultEntries = 100
const maxEntries = 1000
/** Scan limits per search request. Reaching them takes a few hundred milliseconds. */
const maxSearchedKeys = 200_000
const maxSearchedBytes = 128 * 1024 * 1024
/** Maximum keys per read. */
const keysPerRead = 100

/** metastore.v1.Keys. Permissions are enforced by the store. */
export function keysRoutes(store: Store): Route[] {
  return [
    storeRoute(KeysService.list, (request, options) => listKeys(store, request, options)),
    storeRoute(KeysService.page, (request, options) =>
      readPage(store, request, limitOf(request), options),
    ),
    storeRoute(KeysService.changes, (request, options) => store.changes(request, options)),
    storeRoute(KeysService.search, (request, options) => search(store, request, options)),
    storeRoute(KeysService.leased, (request, options) =>
      store.leased({ ...request, limit: limitOf(request) }, options),
    ),
    storeRoute(KeysService.import, (request, options) => store.imports.apply(request, options)),
    storeRoute(KeysService.check, async (request, options) => {
      await store.imports.check(request, options)
      return CheckKeysResponse.create({ header: store.header() })
    }),
    storeRoute(KeysService.importLimits, () => store.imports.limits()),
  ]
}

/** Entries may come from different revisions, because historical counts would require a scan. */
async function listKeys(
  store: Store,
  request: ListKeysRequest,
  options: CallerOptions,
): Promise<ListKeysResponse> {
  const prefix = toByteString(request.prefix)
  const delimiter = toByteString(request.delimiter) || '/'
  const limit = limitOf(request)
  const after = toByteString(request.after)
  const { rangeEnd } = prefixRange(prefix)
  const entries: KeyEntry[] = []
  let next = after < prefix || after === '' ? prefix : startAfter(after, prefix, delimiter)
  let header: ListKeysResponse['header']
  let readSize = keysPerRead
  while (next !== undefined) {
    const page = await store.range(
      {
        key: Buffer.from(next || '\0', 'latin1'),
        rangeEnd,
        limit: readSize,
        keysOnly: true,
        serializable: header !== undefined,
      },
      options,
    )
    header ??= page.header
    next = page.more ? `${toByteString(page.kvs.at(-1)?.key ?? Buffer.of())}\0` : undefined
    for (const kv of page.kvs) {
      const folder = folderOf(kv, prefix, delimiter)
      // Already covered by the previous folder.
      if (folder !== undefined && entries.at(-1)?.name.equals(folder)) continue
      if (entries.length === limit) return ListKeysResponse.create({ header, entries, more: true })
      entries.push(
        folder === undefined
          ? KeyEntry.create({ name: kv.key, kv })
          : await folderEntry(store, folder, options),
      )
    }
    const last = entries.at(-1)
    const isInFolder = next !== undefined && last !== undefined && last.count > 0
    if (isInFolder) next = prefixEnd(toByteString(last.name))
    // Folder contents are skipped, so shrink the batch size while inside a folder.
    readSize = isInFolder ? Math.max(2, readSize >> 1) : Math.min(keysPerRead, readSize * 2)
  }
  return ListKeysResponse.create({ header, entries, more: false })
}

/** Returns the first key after a key, or after all keys of a folder. */
function startAfter(name: string, prefix: string, delimiter: string): string | undefined {
  return name.includes(delimiter, prefix.length) ? prefixEnd(name) : `${name}\0`
}

/**
 * Returns the folder directly under `prefix` that contains the key, or undefined if the key is a
 * direct child.
 */
function folderOf({ key }: KeyValue, prefix: string, delimiter: string): Buffer | undefined {
  const at = key.indexOf(delimiter, prefix.length, 'latin1')
  return at < 0 ? undefined : key.subarray(0, at + delimiter.length)
}

async function folderEntry(
  store: Store,
  folder: Buffer,
  options: CallerOptions,
): Promise<KeyEntry> {
  const keys = prefixRange(toByteString(folder))
  const { count } = await store.range({ ...keys, countOnly: true, serializable: true }, options)
  return KeyEntry.create({ name: folder, count })
}

/** Streams the range, so that only a small part of it is in memory. */
async function search(
  store: Store,
  request: SearchRequest,
  options: CallerOptions,
): Promise<SearchResponse> {
  const matches = textMatcher(request.text, request.ignoreCase === true)
  const limit = limitOf(request)
  const kvs: KeyValue[] = []
  let keys = 0
  let bytes = 0
  let header: SearchResponse['header']
  for await (const piece of store.rangeStream(searchedRange(request), options)) {
    header = piece.header ?? store.header()
    for (const kv of piece.kvs) {
      keys++
      bytes += kv.value.length
      if (matches(kv.key) || matches(kv.value)) kvs.push(kv.withoutValue())
      if (kvs.length === limit || keys === maxSearchedKeys || bytes > maxSearchedBytes) {
        return SearchResponse.create({ header, kvs, nextAfter: kv.key })
      }
    }
  }
  return SearchResponse.create({ header, kvs })
}

/** Each bound of the request can only narrow its prefix. */
function searchedRange({ prefix, after, start, end }: SearchRequest) {
  let { key, rangeEnd } = prefixRange(toByteString(prefix))
  if (Buffer.compare(after, key) >= 0) key = keyAfter(after)
  if (start && Buffer.compare(start, key) > 0) key = start
  const isBound = (bytes: Buffer) => toByteString(bytes) > '\0'
  if (end && isBound(end) && (!isBound(rangeEnd) || Buffer.compare(end, rangeEnd) < 0))
    rangeEnd = end
  return { key, rangeEnd }
}

function limitOf({ limit }: { readonly limit: number }): number {
  return Math.min(limit > 0 ? limit : defaultEntries, maxEntries)
}
