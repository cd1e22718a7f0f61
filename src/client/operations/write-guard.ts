import { toByteString } from '../../base/encoding/bytes.js'
import { excerpt } from '../../base/encoding/quoting.js'
import { MetastoreError } from '../../base/errors/errors.js'
import {
  type Compare,
  isAtRevision,
  isUnwrittenSince,
  type KeyValue,
  type PutRequest,
  type RangeRequest,
  rangeOp,
  type TxnRequest,
  type TxnResponse,
} from '../../wire/index.js'
import { readPages } from '../concurrency/index.js'
import type { Read } from '../live/live-session.js'
import type { MirrorOperation } from './mirror-operations.js'
import type { OwnWrites } from './own-writes.js'

/** How many recently written keys can be written again without a read. */
const maxRecentKeys = 10_000

type Span = Pick<RangeRequest, 'key' | 'rangeEnd'>

export class OverwriteNeededError extends MetastoreError {
  constructor(message: string) {
    super('cluster-mismatch', message)
  }
}

/** All requests go to the destination, and are retried while it is unavailable. */
export interface WriteGuardOptions {
  readonly range: Span
  readonly own: OwnWrites
  readonly read: Read
  /** Calls `onRetry` before it repeats a request, which may have been applied. */
  txn(request: Partial<TxnRequest>, onRetry?: () => void): Promise<TxnResponse>
  /** Rejects if the destination was restored or replaced, which reuses the mirror's revisions. */
  verify(): Promise<void>
  /** Whether copies of leased keys have expired. */
  hasLostLeases(): Promise<boolean>
}

/**
 * Commits a mirror's transactions only if they undo no other client's write. Each operation has one
 * compare on its own keys, so the cost does not grow with the range, and a transaction that fits the
 * destination's limit on operations fits that on compares.
 */
export class WriteGuard {
  readonly #options: WriteGuardOptions
  /** The revisions at which the mirror last put these keys. */
  readonly #recent = new Map<string, number>()
  /** Whether the current operations may have been applied without a response. */
  #isInDoubt = false

  constructor(options: WriteGuardOptions) {
    this.#options = options
  }

  /** @throws OverwriteNeededError */
  async commit(success: readonly MirrorOperation[]): Promise<TxnResponse> {
    const { own, txn, range } = this.#options
    const excess = own.needsCondensing ? await own.condense(this.#keysIn(range)) : undefined
    if (excess !== undefined) throw conflictError('written', excess)
    const doubt = (): void => {
      this.#isInDoubt = true
    }
    for (let guess = this.#guess(success); ; guess = undefined) {
      const compare = guess ?? (await this.#inspect(success))
      const response = await txn({ compare, success }, doubt)
      if (!response.succeeded) continue
      this.#isInDoubt = false
      this.#record(success, response.header?.revision ?? 0)
      return response
    }
  }

  /** Returns the compares if no read is needed. A wrong guess only fails the transaction. */
  #guess(operations: readonly MirrorOperation[]): Compare[] | undefined {
    const compares: Compare[] = []
    for (const operation of operations) {
      const { key, rangeEnd } = spanOf(operation)
      const isNew = operation.requestPut !== undefined && !operation.replacesCopy
      const revision = isNew ? 0 : this.#recent.get(toByteString(key))
      if (revision === undefined || rangeEnd.length > 0) return undefined
      compares.push(isAtRevision(key, revision))
    }
    return compares
  }

  /** Requires the keys to be as the mirror left them, and returns compares that hold while they are. */
  async #inspect(operations: readonly MirrorOperation[]): Promise<Compare[]> {
    const { own, txn, verify } = this.#options
    const reads = operations.map((each) => rangeOp({ key: spanOf(each).key, keysOnly: true }))
    const { responses } = await txn({ success: reads })
    await verify()
    const compares: Compare[] = []
    for (const [index, operation] of operations.entries()) {
      const span = spanOf(operation)
      if (span.rangeEnd.length > 0) {
        for await (const copy of this.#keysIn(span)) await this.#requireOwn(operation, copy)
        compares.push(isUnwrittenSince(span, own.latest))
        continue
      }
      const copy = responses[index]?.responseRange?.kvs[0]
      if (copy !== undefined) await this.#requireOwn(operation, copy)
      else if (operation.replacesCopy && !(await this.#options.hasLostLeases())) {
        throw conflictError('deleted', span.key)
      }
      compares.push(isAtRevision(span.key, copy?.modRevision ?? 0))
    }
    return compares
  }

  async #requireOwn({ requestPut }: MirrorOperation, copy: KeyValue): Promise<void> {
    if (this.#options.own.has(copy.modRevision)) return
    if (requestPut !== undefined && (await this.#isUnconfirmed(requestPut, copy))) return
    throw conflictError('written', copy.key)
  }

  /** Whether `copy` is from an attempt whose response was lost. Repeating that put discards nothing. */
  async #isUnconfirmed({ key, value, lease }: PutRequest, copy: KeyValue): Promise<boolean> {
    if (!this.#isInDoubt || copy.modRevision <= this.#options.own.latest) return false
    const [now] = (await this.#options.read({ key })).kvs
    // If the key has changed again, the compare fails.
    if (now?.modRevision !== copy.modRevision) return true
    return now.value.equals(value) && now.lease === lease
  }

  #record(operations: readonly MirrorOperation[], revision: number): void {
    const puts = operations.flatMap(({ requestPut }) => requestPut ?? [])
    // Deleting missing keys takes no revision, so the current one may be another client's.
    if (puts.length > 0) this.#options.own.add(revision)
    if (this.#recent.size + puts.length > maxRecentKeys) this.#recent.clear()
    for (const { key } of puts) this.#recent.set(toByteString(key), revision)
  }

  /** Reads each page at the latest revision, which no compaction can remove. */
  async *#keysIn(span: Span): AsyncGenerator<KeyValue, void> {
    const read: Read = (request) => this.#options.read({ ...request, revision: 0, keysOnly: true })
    for await (const { kvs } of readPages(read, span)) yield* kvs
  }
}

function spanOf({ requestPut, requestDeleteRange }: MirrorOperation): Span {
  const key = (requestPut ?? requestDeleteRange)?.key ?? Buffer.alloc(0)
  return { key, rangeEnd: requestDeleteRange?.rangeEnd ?? Buffer.alloc(0) }
}

function conflictError(change: 'written' | 'deleted', key: Buffer): OverwriteNeededError {
  const name = excerpt(key.toString())
  const problem =
    change === 'written'
      ? `another client has written ${name} at the destination`
      : `the destination has lost ${name}, or another client has deleted it`
  return new OverwriteNeededError(
    `${problem}; stop the destination's writers, repeat at the source the changes that you want to keep, and mirror again with --overwrite-once, which discards the rest (preview it with --dry-run)`,
  )
}
