import { isCoordinationKey } from '../../domain/keys/coordination-keys.js'
import { type PageSource, pagesOf } from '../../domain/keys/paging.js'
import {
  type Change,
  type FailureKind,
  type Guard,
  importLimits,
  isTransferred,
  type KeyRead,
  type StoredEntry,
  type StoredPage,
  type StoredRule,
  type TransactionLimits,
  type TransferStore,
} from '../../transfer/index.js'
import { type Bytes, fromBase64, prefixRange, toBase64 } from '../base/bytes.js'
import { formatBytes, formatCount } from '../base/format.js'
import type { KeyValue, RangeResponse } from '../base/messages.js'
import { CallError, type Server } from '../base/server.js'

const invalidArgument = 3
const notFound = 5
const resourceExhausted = 8
const maxPageKeys = 2048

/** The gRPC status codes with which the server rejects a write before applying it. */
const rejectionCodes = new Set([invalidArgument, notFound, 9, 16])
const sizeErrors = new Set<unknown>(['request-too-large', 'too-many-operations'])

interface TxnResponse {
  readonly header: RangeResponse['header']
  readonly succeeded?: boolean
  readonly responses?: readonly { readonly response_range: RangeResponse }[]
}

interface SchemaResponse {
  readonly schema: { readonly files: readonly { readonly name: string; readonly json: string }[] }
}

interface RulesResponse {
  readonly rules?: readonly {
    readonly prefix: string
    readonly schema_bytes?: string
    readonly quota?: { readonly bytes?: string; readonly writes_per_second?: string }
  }[]
}

/** @param signal Cancels only reads, so that the outcome of a write is known. */
export function transferStoreOf(server: Server, signal?: AbortSignal): TransferStore {
  const write = async (path: string, request: object, isImport = false) => {
    const writer = isImport ? server.asImport() : server
    const { succeeded, header } = await writer.call<TxnResponse>(path, request)
    return succeeded ? Number(header.revision) : undefined
  }
  return {
    readPrefix: (prefix, revision) => scanPrefix(server, prefix, signal, revision),
    async read(reads, revision) {
      const request = { success: reads.map((read) => readOf(read, revision)) }
      const { responses = [], header } = await server.call<TxnResponse>('kv/txn', request, signal)
      const kvs = responses.flatMap(({ response_range }) => response_range.kvs ?? [])
      return { entries: kvs.map(entryOf), revision: Number(header.revision) }
    },
    readAtomicLimits: () => readAtomicLimits(server, signal),
    readRules: () => readRules(server, signal),
    async readSchema(prefix) {
      const request = { prefix: toBase64(prefix) }
      const path = 'metastore/rules/schema'
      return (await server.call<SchemaResponse>(path, request, signal)).schema.files
    },
    transact: (changes, guards, options) =>
      write(
        'kv/txn',
        { compare: guards.map(compareOf), success: changes.map(operationOf) },
        options?.isImport,
      ),
    import: (changes, guards, options) =>
      write(
        'metastore/keys/import',
        {
          changes: changes.map(keyChangeOf),
          guards: guards.map(compareOf),
          is_undo: options?.isUndo,
        },
        options?.isImport,
      ),
    kindOf,
  }
}

/**
 * Returns the server's reason if the changes would violate a schema. It leaves any other failure,
 * such as a limit or an older member, for the write to report.
 */
export async function findViolation(
  server: Server,
  changes: readonly Pick<Change, 'key' | 'after'>[],
  signal: AbortSignal,
): Promise<string | undefined> {
  try {
    const written = changes.map(({ key, after }) => keyChangeOf({ key, before: undefined, after }))
    await server.call('metastore/keys/check', { changes: written }, signal)
    return undefined
  } catch (error) {
    return error instanceof CallError && error.violatesSchema ? error.message : undefined
  }
}

/** Yields at least one page, all at one revision. The limits apply because callers keep them all. */
async function* scanPrefix(
  server: Server,
  prefix: Bytes,
  signal: AbortSignal | undefined,
  at: number | undefined,
): AsyncGenerator<StoredPage> {
  let totalBytes = 0
  const sizeOf = ({ key, value }: StoredEntry): number => key.length + value.length
  const source: PageSource<StoredEntry> = {
    async read({ key, rangeEnd, ...rest }) {
      const request = { ...rest, key: toBase64(key), range_end: toBase64(rangeEnd) }
      const response = await server.call<RangeResponse>('kv/range', request, signal)
      const kvs = (response.kvs ?? []).map(entryOf)
      const count = Number(response.count ?? 0)
      totalBytes += kvs.reduce((sum, entry) => sum + sizeOf(entry), 0)
      if (count > importLimits.keys || totalBytes > importLimits.bytes) {
        const limits = `${formatCount(importLimits.keys)} keys or ${formatBytes(importLimits.bytes)}`
        throw new Error(`the folder exceeds ${limits}; use the command line`)
      }
      return {
        kvs,
        count,
        more: response.more === true,
        revision: Number(response.header.revision),
      }
    },
    keyOf: ({ key }) => key,
    sizeOf,
    isOverload: (error) => error instanceof CallError && error.code === resourceExhausted,
  }
  const { key, range_end } = prefixRange(prefix)
  const range = { key: fromBase64(key), rangeEnd: fromBase64(range_end) }
  const options = { pageSize: maxPageKeys, revision: at }
  for await (const { kvs, revision } of pagesOf(source, range, options)) {
    yield { entries: kvs.filter(({ key }) => isTransferred(key, prefix)), revision }
  }
}

async function readAtomicLimits(
  server: Server,
  signal: AbortSignal | undefined,
): Promise<TransactionLimits> {
  const limits = await server.call<Record<string, string>>(
    'metastore/keys/import-limits',
    {},
    signal,
  )
  return { maxOperations: Number(limits.max_operations), maxBytes: Number(limits.max_bytes) }
}

async function readRules(server: Server, signal: AbortSignal | undefined): Promise<StoredRule[]> {
  const { rules = [] } = await server.call<RulesResponse>('metastore/rules/list', {}, signal)
  return rules.map(({ prefix, schema_bytes, quota }) => ({
    prefix: fromBase64(prefix),
    hasSchema: Number(schema_bytes ?? 0) > 0,
    quota: quota && {
      bytes: Number(quota.bytes ?? 0),
      writesPerSecond: Number(quota.writes_per_second ?? 0),
    },
  }))
}

function readOf({ key, rangeEnd }: KeyRead, revision: number | undefined): object {
  const first = rangeEnd && { range_end: toBase64(rangeEnd), limit: 1, keys_only: true }
  return { request_range: { key: toBase64(key), revision, ...first } }
}

function compareOf(guard: Guard): object {
  const condition =
    'prefix' in guard
      ? { ...prefixRange(guard.prefix), result: 'LESS', mod_revision: guard.revision + 1 }
      : { key: toBase64(guard.key), result: 'EQUAL', mod_revision: guard.modRevision }
  return { target: 'MOD', ...condition }
}

function keyChangeOf({ key, before, after }: Change): object {
  return {
    key: toBase64(key),
    mod_revision: before?.modRevision,
    ...(after === undefined ? { is_deletion: true } : { value: toBase64(after) }),
  }
}

function kindOf(error: unknown): FailureKind {
  if (!(error instanceof CallError)) return 'unknown'
  if (error.isForbidden) return 'denied'
  if (sizeErrors.has(error.errorCode)) return 'too-large'
  return rejectionCodes.has(error.code) ? 'rejected' : 'unknown'
}

function operationOf({ key, after }: Change): object {
  if (after === undefined) return { request_delete_range: { key: toBase64(key) } }
  return {
    request_put: { key: toBase64(key), value: toBase64(after) },
  }
}

export function entryOf({
  key,
  value,
  create_revision,
  mod_revision,
  lease = '0',
}: KeyValue): StoredEntry {
  const entry = { key: fromBase64(key), value: fromBase64(value) }
  return {
    ...entry,
    createRevision: Number(create_revision),
    modRevision: Number(mod_revision),
    isLeased: lease !== '0',
    ...(isCoordinationKey({ ...entry, lease: BigInt(lease) }) && { isCoordination: true }),
  }
}
