import type { Claimant } from '../../base/budgets/fair-budget.js'
import { MetastoreError } from '../../base/errors/errors.js'
import { RangeRequest, RangeResponse } from '../../wire/index.js'
import type { StoreContext } from '../context.js'
import type { PinnedHistory } from '../mvcc/index.js'
import type { RevisionReader } from '../store.js'

type Parts = Pick<StoreContext, 'state' | 'reads'>

export class PinningReader implements RevisionReader {
  readonly #parts: Parts
  readonly #revision: number
  #history: PinnedHistory | undefined

  constructor(parts: Parts, revision: number) {
    this.#parts = parts
    this.#revision = revision
  }

  pin(): boolean {
    this.#history ??= this.#parts.state.keyValues.pinHistory(this.#revision)
    return this.#history !== undefined
  }

  unpin(): void {
    this.#history?.close()
    this.#history = undefined
  }

  async read(init: RangeRequest, claimant: Claimant): Promise<Buffer> {
    const request = RangeRequest.create({ ...init, revision: this.#revision })
    const result = await this.#parts.reads.run((share) => {
      // A reader that was canceled while it waited must not pin again.
      if (claimant.signal?.aborted) throw new MetastoreError('context-canceled')
      this.pin()
      if (this.#history === undefined) throw new MetastoreError('compacted')
      return this.#history.range(request, share)
    }, claimant)
    const fields = result.encoded?.fields
    if (fields === undefined)
      return RangeResponse.encode(RangeResponse.create({ kvs: result.keyValues }))
    return fields.length === 1 ? (fields[0] as Buffer) : Buffer.concat(fields)
  }
}
