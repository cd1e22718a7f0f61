import { abortable, readCanceledError } from '../base/async/cancel-signal.js'
import { type ByteString, toByteString } from '../base/encoding/bytes.js'
import { hasCode, MetastoreError } from '../base/errors/errors.js'
import { isPromise } from '../base/runtime/realm.js'
import { deleteOp, PutRequest, RequestOp } from '../wire/index.js'
import { Retries } from './concurrency/index.js'
import type { ClientContext, Entry } from './context.js'
import { fencedTxn, ownershipOf } from './coordination/lock.js'
import type { KeyRange } from './keys.js'
import { type Lease, sessionOf } from './lease.js'
import { ReadSet } from './read-set.js'
import { andThen, checkOptions, encodeChecked } from './values.js'
import type { FenceOptions } from './writes.js'

export interface TransactOptions extends FenceOptions {
  /** How often the callback may run before the call fails with `revision-mismatch`. Defaults to 100. */
  readonly maxAttempts?: number | undefined
}

export interface TransactionPutOptions {
  /** Deletes the key when this lease expires or is revoked. */
  readonly lease?: Lease | undefined
}

/**
 * Reads see one revision of the store, plus this transaction's own writes. Writes are buffered until
 * the callback returns. After that, every method fails with a TypeError.
 */
export interface Transaction<Value = string, Input = Value> {
  get(key: string): Promise<Value | undefined>
  /** The revision of a key that this transaction has written is 0. */
  getEntry(key: string): Promise<Entry<Value> | undefined>
  /** Creating, changing or deleting a key with this prefix conflicts with the transaction. */
  list(prefix: string): Promise<Entry<Value>[]>
  put(key: string, value: Input, options?: TransactionPutOptions): void
  delete(key: string): void
}

const defaultMaxAttempts = 100
/** Contenders for one key commit one per round trip, so hundreds need seconds to spread out. */
const backoff = { firstMs: 4, maxMs: 2000 }

/** Runs `work` with optimistic concurrency control. Only a definite conflict is retried. */
export async function transact<Value, Result>(
  context: ClientContext<Value>,
  work: (transaction: Transaction<Value, unknown>) => Result | PromiseLike<Result>,
  options: TransactOptions,
): Promise<Result> {
  if (typeof work !== 'function') throw new TypeError('transact needs a function')
  checkOptions(options, 'maxAttempts', 'ifHeld', 'reason', 'signal')
  const { maxAttempts = defaultMaxAttempts, ifHeld, signal, reason } = options
  const { clock, processRef } = context.connection
  const retries = new Retries({ clock }, signal, { backoff })
  for (let attempts = 1; ; attempts++) {
    if (signal?.aborted) throw readCanceledError(signal.reason)
    if (ifHeld !== undefined) ownershipOf(ifHeld).checkHeld()
    const outcome = await Attempt.run(context, work, { ifHeld, signal, reason })
    if (outcome !== undefined) return outcome.result
    if (attempts === maxAttempts) {
      throw new MetastoreError(
        'revision-mismatch',
        `the transaction conflicted with other writes in every attempt (maxAttempts is ${maxAttempts}); nothing was written`,
      )
    }
    await processRef.during(retries.pause())
  }
}

interface Write {
  readonly key: Buffer
  /** Undefined for a deletion. */
  readonly put: PutRequest | Promise<PutRequest> | undefined
}

/** One run of the callback. */
class Attempt<Value> implements Transaction<Value, unknown> {
  readonly #context: ClientContext<Value>
  readonly #reads: ReadSet
  /** The last write of each key, because a request can modify a key only once. */
  readonly #writes = new Map<ByteString, Write>()
  /** Puts that wait for an asynchronous schema, including those overwritten since. */
  readonly #validations: Promise<unknown>[] = []
  #pendingReads = 0
  #isOver = false

  /** Returns undefined after a conflict. */
  static async run<Value, Result>(
    context: ClientContext<Value>,
    work: (transaction: Transaction<Value, unknown>) => Result | PromiseLike<Result>,
    options: FenceOptions,
  ): Promise<{ readonly result: Result } | undefined> {
    const { signal } = options
    const attempt = new Attempt(context, new ReadSet(context.calls, signal))
    let result: Result
    try {
      result = await abortable(Promise.resolve(work(attempt)), signal, readCanceledError)
    } catch (error) {
      if (attempt.#reads.isCompacted) return undefined
      throw error
    } finally {
      attempt.#isOver = true
    }
    return (await attempt.#commit(options)) ? { result } : undefined
  }

  constructor(context: ClientContext<Value>, reads: ReadSet) {
    this.#context = context
    this.#reads = reads
  }

  async get(key: string): Promise<Value | undefined> {
    return (await this.getEntry(key))?.value
  }

  async getEntry(key: string): Promise<Entry<Value> | undefined> {
    this.#checkOpen()
    const stored = this.#context.keys.encode(key)
    const write = this.#writes.get(toByteString(stored))
    const [found] =
      write === undefined ? await this.#read({ key: stored }) : await versionsOf(write)
    return found && this.#context.entryOf(found)
  }

  async list(prefix: string): Promise<Entry<Value>[]> {
    this.#checkOpen()
    const range = this.#context.keys.range(prefix)
    const start = toByteString(this.#context.keys.encode(prefix))
    const writes = new Map([...this.#writes].filter(([key]) => key.startsWith(start)))
    const unwritten = (await this.#read(range)).filter(({ key }) => !writes.has(toByteString(key)))
    const written = await Promise.all(Array.from(writes.values(), versionsOf))
    const versions = [...unwritten, ...written.flat()]
    return this.#context.entriesOf(versions.sort((left, right) => left.key.compare(right.key)))
  }

  put(key: string, value: unknown, options: TransactionPutOptions = {}): void {
    this.#checkOpen()
    checkOptions(options, 'lease')
    const session = options.lease === undefined ? undefined : sessionOf(options.lease)
    if (session?.isEnded) throw new MetastoreError('lease-not-found')
    const stored = this.#context.keys.encode(key)
    const put = andThen(encodeChecked(this.#context.values, value), (bytes) =>
      PutRequest.create({ key: stored, value: bytes, lease: session?.lease ?? 0n }),
    )
    if (isPromise(put)) {
      // The commit reports the failure.
      put.catch(() => {})
      this.#validations.push(put)
    }
    this.#writes.set(toByteString(stored), { key: stored, put })
  }

  delete(key: string): void {
    this.#checkOpen()
    const stored = this.#context.keys.encode(key)
    this.#writes.set(toByteString(stored), { key: stored, put: undefined })
  }

  #checkOpen(): void {
    if (this.#isOver) throw new TypeError('the transaction is over: use it only in its callback')
  }

  async #read(range: KeyRange): ReturnType<ReadSet['read']> {
    this.#pendingReads++
    try {
      return await this.#reads.read(range)
    } finally {
      this.#pendingReads--
    }
  }

  /** Returns false after a conflict. */
  async #commit(options: FenceOptions): Promise<boolean> {
    // The callback may have caught the error, and drawn the wrong conclusion from it.
    if (this.#reads.isCompacted) return false
    // Reads of one revision are serializable without validation.
    if (this.#writes.size === 0) return true
    if (this.#pendingReads > 0) {
      // Writes that depend on those reads would be missing from the commit.
      throw new TypeError('the callback returned without awaiting its reads; nothing was written')
    }
    const compare = this.#reads.guards
    await Promise.all(this.#validations)
    const success = await Promise.all(Array.from(this.#writes.values(), operationOf))
    try {
      return (await fencedTxn(this.#context.calls, { compare, success }, options)).succeeded
    } catch (error) {
      if (!hasCode(error, 'too-many-operations')) throw error
      const fence = options.ifHeld === undefined ? '' : ', and ifHeld counts as two reads'
      throw new MetastoreError(
        error.code,
        `the transaction reads ${compare.length} keys and prefixes and writes ${success.length} keys, ` +
          `but the server's --max-txn-ops (128 by default) limits both${fence}; nothing was written`,
      )
    }
  }
}

/** Returns what a read of the key sees after the write: one version, or none. */
async function versionsOf({
  key,
  put,
}: Write): Promise<{ key: Buffer; value: Buffer; modRevision: number }[]> {
  return put === undefined ? [] : [{ key, value: (await put).value, modRevision: 0 }]
}

async function operationOf({ key, put }: Write): Promise<RequestOp> {
  if (put !== undefined) return RequestOp.create({ requestPut: await put })
  return deleteOp({ key })
}
