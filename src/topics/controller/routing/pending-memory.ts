import type { Claimant } from '../../../base/budgets/fair-budget.js'
import { identityOf, programClient } from '../../../base/budgets/fair-queue.js'
import { Shares } from '../../../base/budgets/shares.js'
import { MetastoreError } from '../../../base/errors/errors.js'

/** The approximate memory of a pending request, and of each partition or batch in it. */
const requestBytes = 12 * 1024
const itemBytes = { 'waiting reads': 2 * 1024, 'pending batches': 4 * 1024 }

type Kind = keyof typeof itemBytes

/** Bounds the memory of one kind of pending request, which takes far more than its message. */
export class PendingMemory {
  readonly #kind: Kind
  readonly #shares = new Shares<string>('plentiful')
  #freeBytes: number

  constructor(kind: Kind, capacityBytes: number) {
    this.#kind = kind
    this.#freeBytes = capacityBytes
  }

  /**
   * Charges a request to its client's identity, until the result is disposed.
   * @throws MetastoreError `too-many-requests`
   */
  admit(items: number, { client = programClient }: Claimant): Disposable {
    const identity = identityOf(client)
    const bytes = requestBytes + items * itemBytes[this.#kind]
    if (!this.#shares.take(identity, bytes, this.#freeBytes)) {
      const message = `too many ${this.#kind}: this client has used its share of the memory for them; use fewer partitions at once, or give the member more memory`
      throw new MetastoreError('too-many-requests', message)
    }
    this.#freeBytes -= bytes
    return {
      [Symbol.dispose]: () => {
        this.#shares.release(identity, bytes)
        this.#freeBytes += bytes
      },
    }
  }
}
