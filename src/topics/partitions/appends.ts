import { MetastoreError } from '../../base/errors.js'
import { PendingRequest, PendingRequests } from '../../consensus/driver/pending-requests.js'
import { outOfOrder } from './producers.js'
import type { AppendOrigin } from './record-batch.js'
import type { Records } from './records.js'

/** An append that is waiting to be committed. */
export class PendingAppend extends PendingRequest<number> {
  constructor(
    readonly origin: AppendOrigin,
    ...request: ConstructorParameters<typeof PendingRequest<number>>
  ) {
    super(...request)
  }
}

/** Uncommitted appends in the leader's log. */
export class PendingAppends extends PendingRequests<PendingAppend> {
  /** The highest sequence number of each producer. */
  readonly #last = new Map<bigint, number>()

  constructor() {
    super({ count: 65_536, bytes: 64 * 1024 * 1024 })
  }

  override add(append: PendingAppend): void {
    const { producerId, sequence } = append.origin
    if (producerId !== 0n && sequence > (this.#last.get(producerId) ?? -1))
      this.#last.set(producerId, sequence)
    super.add(append)
  }

  /** Rejects early an append that would be rejected on commit. */
  gapBefore({ producerId, sequence }: AppendOrigin, records: Records): Error | undefined {
    if (producerId === 0n) return undefined
    if (sequence < 0) {
      const message = `invalid sequence number ${sequence}: must be 0 or greater`
      return new MetastoreError('sequence-out-of-order', message)
    }
    const last = this.#last.get(producerId) ?? -1
    const next = Math.max(records.nextSequence(producerId), last + 1)
    return sequence > next ? outOfOrder(producerId, sequence, next) : undefined
  }

  /** See {@link Records.add} for `outcome`. */
  committed(append: PendingAppend, outcome: number | MetastoreError): void {
    const { producerId, sequence } = append.origin
    if (this.#last.get(producerId) === sequence) this.#last.delete(producerId)
    if (typeof outcome === 'number') append.respond(outcome)
    else append.reject(outcome)
  }

  /** After a leader change, the outcome of pending appends is unknown. */
  leaderChanged(): void {
    this.#last.clear()
    for (const append of this) append.reject(new MetastoreError('leader-changed'))
  }
}
