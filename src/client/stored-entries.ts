// Reads and writes keys with gRPC, in the form that exports, imports and copies use.

import {
  type ByteString,
  fromByteString,
  prefixRange,
  toByteString,
} from '../base/encoding/bytes.js'
import { hasCode } from '../base/errors/errors.js'
import { isCoordinationEntry } from '../domain/keys/coordination-keys.js'
import type {
  Change,
  FailureKind,
  Guard,
  KeyRead,
  StoredEntry,
  StoredPage,
  TransactionLimits,
  TransferStore,
} from '../transfer/index.js'
import { KeysService } from '../wire/generated/services.js'
import {
  Compare,
  CompareResult,
  CompareTarget,
  deleteOp,
  isAtRevision,
  KeyChange,
  type KeyValue,
  putOp,
  type RequestOp,
  rangeOp,
  type TxnResponse,
} from '../wire/index.js'
import { readPages } from './concurrency/index.js'
import { getSchema, listRules } from './rules.js'
import type { RemoteStore } from './transport/remote-store.js'

export type RangeStore = Pick<RemoteStore, 'range'>
export type ImportStore = Pick<RemoteStore, 'range' | 'txn' | 'call'>

/** Yields at least one page, all at one revision: by default the latest. */
export async function* readPrefix(
  store: RangeStore,
  prefix: ByteString,
  at = 0,
): AsyncGenerator<StoredPage, void> {
  const pages = readPages((request) => store.range(request), prefixRange(prefix), { revision: at })
  for await (const { kvs, revision } of pages) yield { entries: kvs.map(entryOf), revision }
}

/** @param reason Recorded with the writes. */
export function transferStoreOf(store: ImportStore, reason?: string): TransferStore {
  return {
    readPrefix: (prefix, revision) => readPrefix(store, prefix, revision),
    async read(reads, revision = 0) {
      const success = reads.map((read) => readOf(read, revision))
      const { responses, header } = await store.txn({ success }, { repeatable: true })
      const kvs = responses.flatMap(({ responseRange }) => responseRange?.kvs ?? [])
      return { entries: kvs.map(entryOf), revision: header?.revision ?? 0 }
    },
    readAtomicLimits: () => readAtomicLimits(store),
    readRules: async () =>
      (await listRules(store)).map(({ prefix, schemaBytes, quota }) => ({
        prefix: toByteString(prefix),
        hasSchema: schemaBytes > 0,
        quota,
      })),
    readSchema: async (prefix) => (await getSchema(store, fromByteString(prefix))).files,
    async transact(changes, guards, options) {
      const request = { compare: guards.map(compareOf), success: changes.map(operationOf) }
      const sent = options?.isProbe ? { repeatable: true } : { reason, isImport: options?.isImport }
      return revisionOf(await store.txn(request, sent))
    },
    async import(changes, guards, options) {
      const request = {
        changes: changes.map(keyChangeOf),
        guards: guards.map(compareOf),
        isUndo: options?.isUndo,
      }
      const sent = { reason, isImport: options?.isImport }
      return revisionOf(await store.call(KeysService.import, request, sent))
    },
    kindOf,
  }
}

export async function readAtomicLimits(store: ImportStore): Promise<TransactionLimits | undefined> {
  try {
    return await store.call(KeysService.importLimits, {}, { repeatable: true, isRead: true })
  } catch (error) {
    if (hasCode(error, 'unimplemented')) return undefined
    throw error
  }
}

export function entryOf(keyValue: KeyValue): StoredEntry {
  const { byteKey, value, createRevision, modRevision, lease } = keyValue
  return {
    key: byteKey,
    value: toByteString(value),
    createRevision,
    modRevision,
    isLeased: lease !== 0n,
    ...(isCoordinationEntry(keyValue) && { isCoordination: true }),
  }
}

function readOf({ key: name, rangeEnd }: KeyRead, revision: number): RequestOp {
  const key = fromByteString(name)
  if (rangeEnd === undefined) return rangeOp({ key, revision })
  return rangeOp({ key, rangeEnd: fromByteString(rangeEnd), limit: 1, keysOnly: true, revision })
}

function compareOf(guard: Guard): Compare {
  if (!('prefix' in guard)) return isAtRevision(fromByteString(guard.key), guard.modRevision)
  const { prefix, revision } = guard
  const condition = { target: CompareTarget.MOD, result: CompareResult.LESS }
  return Compare.create({ ...condition, ...prefixRange(prefix), modRevision: revision + 1 })
}

function operationOf({ key: name, after }: Change): RequestOp {
  const key = fromByteString(name)
  if (after === undefined) return deleteOp({ key })
  return putOp({ key, value: fromByteString(after) })
}

function keyChangeOf({ key, before, after }: Change): KeyChange {
  return KeyChange.create({
    key: fromByteString(key),
    value: fromByteString(after ?? ''),
    modRevision: before?.modRevision ?? 0,
    isDeletion: after === undefined,
  })
}

function revisionOf(response: Pick<TxnResponse, 'succeeded' | 'header'>): number | undefined {
  return response.succeeded ? (response.header?.revision ?? 0) : undefined
}

function kindOf(error: unknown): FailureKind {
  if (hasCode(error, 'permission-denied')) return 'denied'
  if (hasCode(error, 'too-many-operations', 'request-too-large')) return 'too-large'
  if (hasCode(error, 'no-space')) return 'no-space'
  const isRejected =
    hasCode(error, 'reserved-key', 'too-many-requests', 'user-name-empty') ||
    hasCode(error, 'not-capable', 'unimplemented') ||
    hasCode(error, 'schema-violation', 'schema-check-failed', 'schema-conflict') ||
    hasCode(error, 'prefix-quota-exceeded', 'prefix-queue-full')
  return isRejected ? 'rejected' : 'unknown'
}
