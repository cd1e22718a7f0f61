import type { CancelSignal } from '../base/async/cancel-signal.js'
import { type ByteString, toByteString } from '../base/encoding/bytes.js'
import { hasCode } from '../base/errors/errors.js'
import { type Compare, CompareResult, isAtRevision, type KeyValue } from '../wire/index.js'
import type { StoreCalls } from './concurrency/index.js'
import type { KeyRange } from './keys.js'

/** Reads at the revision of its first read, and records the conditions for those reads to stay true. */
export class ReadSet {
  readonly #calls: StoreCalls
  readonly #signal: CancelSignal | undefined
  readonly #results = new Map<string, Promise<readonly KeyValue[]>>()
  readonly #keyGuards = new Map<ByteString, Compare>()
  readonly #rangeGuards: Compare[] = []
  #revision = 0
  /** Settles when the read that chooses the revision does. */
  #firstRead: Promise<unknown> | undefined
  #isCompacted = false

  constructor(calls: StoreCalls, signal: CancelSignal | undefined) {
    this.#calls = calls
    this.#signal = signal
  }

  /** Whether a read failed because the revision was compacted. */
  get isCompacted(): boolean {
    return this.#isCompacted
  }

  /** All of these hold as long as repeating the reads would give the same results. */
  get guards(): Compare[] {
    return [...this.#keyGuards.values(), ...this.#rangeGuards]
  }

  read(range: KeyRange): Promise<readonly KeyValue[]> {
    const id = `${range.key.toString('hex')}-${range.rangeEnd?.toString('hex') ?? ''}`
    let result = this.#results.get(id)
    if (result === undefined) {
      result = this.#readInTurn(range)
      this.#results.set(id, result)
      result.catch(() => this.#results.delete(id))
    }
    return result
  }

  async #readInTurn(range: KeyRange): Promise<readonly KeyValue[]> {
    while (this.#firstRead !== undefined) await this.#firstRead
    const result = this.#fetch(range)
    if (this.#revision === 0) {
      const release = (): void => {
        this.#firstRead = undefined
      }
      this.#firstRead = result.then(release, release)
    }
    return result
  }

  async #fetch(range: KeyRange): Promise<readonly KeyValue[]> {
    try {
      const request = { ...range, revision: this.#revision }
      const { kvs, header } = await this.#calls.range(request, { signal: this.#signal })
      this.#revision ||= header?.revision ?? 0
      this.#guard(range, kvs)
      return kvs
    } catch (error) {
      if (hasCode(error, 'compacted')) this.#isCompacted = true
      throw error
    }
  }

  #guard({ key, rangeEnd }: KeyRange, found: readonly KeyValue[]): void {
    for (const { key, modRevision } of found) this.#guardKey(key, modRevision)
    if (rangeEnd !== undefined) {
      // This detects new keys. It cannot detect deletions, so each key has its own guard too.
      const older = isAtRevision(key, this.#revision + 1)
      this.#rangeGuards.push({ ...older, rangeEnd, result: CompareResult.LESS })
    } else if (found.length === 0) {
      this.#guardKey(key, 0)
    }
  }

  #guardKey(key: Buffer, revision: number): void {
    this.#keyGuards.set(toByteString(key), isAtRevision(key, revision))
  }
}
