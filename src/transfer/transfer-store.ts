import type { SchemaBundle } from '../domain/rules/schema-bundle.js'
import type { Change, TransactionLimits } from './import-plan.js'
import type { ByteString, StoredEntry } from './stored-entry.js'

export interface StoredPage {
  readonly entries: readonly StoredEntry[]
  readonly revision: number
}

/** A prefix, and the revision at which it was read. */
export interface PrefixRead {
  readonly prefix: ByteString
  readonly revision: number
}

/** A key that must have this mod revision (0 if it must not exist), or a prefix without later puts. */
export type Guard = Pick<StoredEntry, 'key' | 'modRevision'> | PrefixRead

/** Selects one key. With `rangeEnd`, it selects the first key of the range, without its value. */
export interface KeyRead {
  readonly key: ByteString
  readonly rangeEnd?: ByteString
}

export interface StoredRule {
  readonly prefix: ByteString
  readonly hasSchema: boolean
  /** 0 means unlimited. */
  readonly quota: { readonly bytes: number; readonly writesPerSecond: number } | undefined
}

export interface WriteMark {
  /** Gives the revision the kind IMPORT. */
  readonly isImport?: boolean
}

/** After any failure but `unknown` and `no-space`, the request has changed nothing. */
export type FailureKind = 'denied' | 'too-large' | 'rejected' | 'no-space' | 'unknown'

/**
 * The requests of an import, copy or undo, which the client sends with gRPC and the web UI as
 * JSON. Writes return their revision, or undefined if a guard failed and nothing was changed.
 */
export interface TransferStore {
  /** Yields at least one page, all at one revision: by default, or with 0, the latest. */
  readPrefix(prefix: ByteString, revision?: number): AsyncIterable<StoredPage>
  /** Reads in one transaction. */
  read(reads: readonly KeyRead[], revision?: number): Promise<StoredPage>
  /** The limits of `Keys.Import`. Undefined if the server does not offer it, as with etcd. */
  readAtomicLimits(): Promise<TransactionLimits | undefined>
  /** The rules of the prefixes that the caller may read. etcd has none. */
  readRules(): Promise<readonly StoredRule[]>
  readSchema(prefix: ByteString): Promise<SchemaBundle['files']>
  /** Sends a transaction with only these guards. A probe cannot succeed, so it may be retried. */
  transact(
    changes: readonly Change[],
    guards: readonly Guard[],
    options?: WriteMark & { readonly isProbe?: boolean },
  ): Promise<number | undefined>
  /** Sends `Keys.Import`, which also guards every key that it changes. */
  import(
    changes: readonly Change[],
    guards: readonly Guard[],
    options?: WriteMark & { readonly isUndo?: boolean },
  ): Promise<number | undefined>
  kindOf(error: unknown): FailureKind
}

/** Yields those of the keys that exist, without reading what lies between them. */
export async function* readKeys(
  store: Pick<TransferStore, 'read'>,
  keys: readonly ByteString[],
  { maxOperations, maxBytes }: TransactionLimits,
): AsyncGenerator<StoredPage, void> {
  for (let next = 0; next < keys.length;) {
    const reads: KeyRead[] = []
    for (let bytes = 0; next < keys.length && reads.length < maxOperations; next++) {
      const key = keys[next] ?? ''
      bytes += key.length
      if (reads.length > 0 && bytes > maxBytes / 2) break
      reads.push({ key })
    }
    yield await store.read(reads)
  }
}
