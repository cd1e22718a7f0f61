// Compares, copies and moves prefixes, with the planner that the command line uses.

import { fromByteString, toByteString } from '../base/encoding/bytes.js'
import type { ErrorCode } from '../base/errors/error-catalogue.js'
import { MetastoreError } from '../base/errors/errors.js'
import { comparePrefixes } from '../transfer/comparison.js'
import { CopyError } from '../transfer/copy-error.js'
import { planCopy } from '../transfer/copy-plan.js'
import type { PairRequest } from '../transfer/copy-reading.js'
import { prepareCopy } from '../transfer/copy-writing.js'
import type { ByteString, StoredEntry } from '../transfer/stored-entry.js'
import type { TransferStore } from '../transfer/transfer-store.js'
import type { ClientCallOptions, ClientContext, Entry, MalformedValueOptions } from './context.js'
import type { KeyDifference } from './history.js'
import { type ImportStore, transferStoreOf } from './stored-entries.js'
import { checkOptions, textBytes } from './values.js'
import type { ReasonOptions } from './writes.js'

interface SelectionOptions {
  /** Selects these keys or folders, named without the prefixes, such as `db/`. Each must match a key. */
  readonly only?: readonly string[] | undefined
  /** Skips these keys or folders on both sides. Each must match a key. */
  readonly except?: readonly string[] | undefined
  /** Takes the first argument as one key, even if a folder has the same name. */
  readonly singleKey?: boolean | undefined
}

export interface CompareOptions
  extends ClientCallOptions,
    MalformedValueOptions,
    SelectionOptions {}

export interface CompareResult<Value> {
  /** In byte order, from the first prefix to the second. `key` is the name without the prefix. */
  readonly changes: Omit<KeyDifference<Value>, 'leased'>[]
  readonly unchanged: number
  /** The keys that are leased, or hold consumer offsets or rollout state. */
  readonly skippedKeys: string[]
  /** The revision that was read. Pass it to a copy or move as `ifUnchangedSince`. */
  readonly revision: number
}

export interface MoveOptions extends ReasonOptions, SelectionOptions {
  /** Allows a move to overwrite keys, and a copy to prune most of the destination. */
  readonly force?: boolean | undefined
  /** Returns the changes without writing them. */
  readonly dryRun?: boolean | undefined
  /** Fails with `revision-mismatch` if the selected keys have changed after this revision. */
  readonly ifUnchangedSince?: number | undefined
}

export interface CopyOptions extends MoveOptions {
  /** Deletes the selected keys of the destination that the source lacks. */
  readonly prune?: boolean | undefined
}

export interface CopyResult {
  /** The keys that are written or deleted. */
  readonly changes: Pick<KeyDifference<unknown>, 'type' | 'key'>[]
  /** The number of destination keys that already had the value. */
  readonly unchanged: number
  /** The keys that are leased, or hold consumer offsets or rollout state. */
  readonly skippedKeys: string[]
  /** The new revision, or the one that was read if nothing was written. */
  readonly revision: number
}

const selectionNames = ['only', 'except', 'singleKey', 'signal']

/** An invalid argument is a TypeError instead. */
const errorCodes: Partial<Record<CopyError['kind'], ErrorCode>> = {
  'no-keys': 'key-not-found',
  'needs-force': 'force-required',
  'too-large': 'request-too-large',
  denied: 'permission-denied',
  'rules-left': 'rules-left-behind',
  conflict: 'revision-mismatch',
}

export async function compare<Value>(
  context: ClientContext<Value>,
  names: readonly [string, string],
  options: CompareOptions,
): Promise<CompareResult<Value>> {
  checkOptions(options, ...selectionNames, 'onError')
  const { differences, unchanged, skipped, revision } = await comparePrefixes(
    storeOf(context, options),
    requestOf(context, names, options),
  ).catch(rethrow)
  const entryOf = async (entry: StoredEntry | undefined): Promise<Entry<Value> | undefined> => {
    if (entry === undefined) return undefined
    const key = fromByteString(entry.key)
    const value = fromByteString(entry.value)
    return context.entryOrReport({ key, value, modRevision: entry.modRevision }, options)
  }
  const changes: CompareResult<Value>['changes'] = []
  for (const { name, first, second } of differences) {
    const before = await entryOf(first)
    const after = await entryOf(second)
    changes.push({ type: typeOf(first, second), key: `${fromByteString(name)}`, before, after })
  }
  return { changes, unchanged, skippedKeys: skipped.map((key) => keyOf(context, key)), revision }
}

export async function copy(
  context: ClientContext<unknown>,
  action: 'copy' | 'move',
  names: readonly [string, string],
  options: CopyOptions,
): Promise<CopyResult> {
  const known = [...selectionNames, 'force', 'dryRun', 'ifUnchangedSince', 'reason']
  checkOptions(options, ...known, ...(action === 'copy' ? ['prune'] : []))
  const { prune, force = false, dryRun, ifUnchangedSince } = options
  const store = storeOf(context, options)
  const request = { ...requestOf(context, names, options), revision: ifUnchangedSince }
  const plan = await planCopy(store, { ...request, mode: prune ? 'prune' : action }).catch(rethrow)
  const { write } = await prepareCopy(store, plan, { force }).catch(rethrow)
  const changes = plan.changes.map(({ key, before, after }) => ({
    type: typeOf(before, after),
    key: keyOf(context, key),
  }))
  return {
    changes,
    unchanged: plan.unchanged,
    skippedKeys: plan.skipped.map((key) => keyOf(context, key)),
    revision: dryRun ? plan.revision : await write().catch(rethrow),
  }
}

function requestOf(
  { keys }: ClientContext<unknown>,
  [source, destination]: readonly [string, string],
  { only, except, singleKey }: SelectionOptions,
): PairRequest {
  const bytesOf = (text: string, what: string) => toByteString(textBytes(text, what))
  return {
    namespace: toByteString(keys.encode('')),
    source: bytesOf(source, 'the source'),
    destination: bytesOf(destination, 'the destination'),
    only: only?.map((name) => bytesOf(name, 'a name in only')),
    except: except?.map((name) => bytesOf(name, 'a name in except')),
    singleKey,
  }
}

function storeOf(context: ClientContext<unknown>, options: ReasonOptions): TransferStore {
  return transferStoreOf(importStoreOf(context, options), options.reason)
}

export function importStoreOf(
  { calls, connection: { rpc } }: ClientContext<unknown>,
  { signal }: ClientCallOptions,
): ImportStore {
  return {
    range: (request) => calls.range(request, { signal }),
    txn: (request, options) => calls.txn(request, { ...options, signal }),
    call: (method, request, options) => rpc.call(method, request, { ...options, signal }),
  }
}

export function keyOf({ keys }: ClientContext<unknown>, stored: ByteString): string {
  return keys.decode(fromByteString(stored))
}

export function typeOf(before: unknown, after: unknown): KeyDifference<unknown>['type'] {
  if (before === undefined) return 'added'
  return after === undefined ? 'deleted' : 'changed'
}

function rethrow(error: unknown): never {
  if (!(error instanceof CopyError)) throw error
  const code = errorCodes[error.kind]
  if (code !== undefined) throw new MetastoreError(code, error.message, { cause: error.cause })
  throw new TypeError(error.message)
}
