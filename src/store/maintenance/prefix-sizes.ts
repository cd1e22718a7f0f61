import { abortable, CancelSource, readCanceledError } from '../../base/async/cancel-signal.js'
import { type Claimant, FairBudget } from '../../base/budgets/fair-budget.js'
import { fromByteString, toByteString } from '../../base/encoding/bytes.js'
import { MetastoreError } from '../../base/errors/errors.js'
import { GetPrefixSizesRequest, GetPrefixSizesResponse, PrefixSize } from '../../wire/index.js'
import type { StoreContext } from '../context.js'
import { type Children, measurePrefix } from '../mvcc/index.js'
import type { CallOptions } from '../store.js'

const defaultLimit = 20
/** A result is reused for this many times as long as it took, which caps the load of polling. */
const reuseFactor = 10
const maxReuseMs = 30_000
const maxKeptResults = 8

interface Result extends Children {
  readonly revision: number
  readonly compactedRevision: number
  readonly reusableUntilMs: number
}

interface Scan {
  readonly result: Promise<Result>
  readonly cancel: CancelSource
  waiters: number
}

/**
 * Measures prefixes on request, one at a time, from this member's state. It therefore works without
 * a leader and under any alarm. Equal requests share a scan, which stops when the last one leaves.
 */
export class PrefixSizes {
  readonly #parts: Pick<StoreContext, 'state' | 'headers' | 'clock' | 'backgroundTurn'>
  readonly #slot = new FairBudget(1)
  readonly #scans = new Map<string, Scan>()
  /** Oldest first. */
  readonly #results = new Map<string, Result>()
  #isClosed = false

  constructor(parts: Pick<StoreContext, 'state' | 'headers' | 'clock' | 'backgroundTurn'>) {
    this.#parts = parts
  }

  async read(
    init: Partial<GetPrefixSizesRequest>,
    options: CallOptions = {},
  ): Promise<GetPrefixSizesResponse> {
    if (this.#isClosed) throw new MetastoreError('server-stopped')
    const request = GetPrefixSizesRequest.create(init)
    const { prefix, order, limit } = request
    const name = `${order} ${toByteString(prefix)}`
    const { revision, total, children, childCount } =
      this.#reusable(name) ?? (await this.#join(name, request, options))
    return GetPrefixSizesResponse.create({
      header: this.#parts.headers.at(revision),
      total: PrefixSize.create({ ...total, prefix }),
      children: children.slice(0, limit > 0 ? limit : defaultLimit).map((child) =>
        PrefixSize.create({
          ...child,
          prefix: Buffer.concat([prefix, fromByteString(child.name)]),
        }),
      ),
      childCount,
    })
  }

  /** Aborts all scans with `server-stopped` and waits for them. */
  async close(): Promise<void> {
    this.#isClosed = true
    const scans = [...this.#scans.values()]
    for (const { cancel } of scans) cancel.abort(new MetastoreError('server-stopped'))
    await Promise.allSettled(scans.map(({ result }) => result))
  }

  /** A compaction ends the reuse, because the operator who ran it wants to see its effect. */
  #reusable(name: string): Result | undefined {
    const { state, clock } = this.#parts
    const result = this.#results.get(name)
    if (result?.compactedRevision !== state.keyValues.compactedRevision) return undefined
    const isCurrent = result.revision === state.keyValues.revision
    return isCurrent || clock.nowMs() < result.reusableUntilMs ? result : undefined
  }

  async #join(name: string, request: GetPrefixSizesRequest, options: CallOptions): Promise<Result> {
    const scan = this.#scans.getOrInsertComputed(name, () => {
      const cancel = new CancelSource()
      const result = this.#scan(name, request, { client: options.client, signal: cancel })
      return { result, cancel, waiters: 0 }
    })
    scan.waiters++
    try {
      return await abortable(scan.result, options.signal, readCanceledError)
    } finally {
      if (--scan.waiters === 0) {
        this.#scans.delete(name)
        scan.cancel.abort(undefined)
      }
    }
  }

  #scan(
    name: string,
    { prefix, order }: GetPrefixSizesRequest,
    claimant: Claimant & { readonly signal: CancelSource },
  ): Promise<Result> {
    const { state, clock, backgroundTurn } = this.#parts
    const { signal } = claimant
    const pause = async () => {
      await backgroundTurn()
      if (signal.aborted) throw readCanceledError(signal.reason)
    }
    return this.#slot.run(1, claimant, async () => {
      const startMs = clock.nowMs()
      const { revision, compactedRevision } = state.keyValues
      const children = await state.keyValues.compare(measurePrefix, { prefix, order, pause })
      const endMs = clock.nowMs()
      const reusableUntilMs = endMs + Math.min(reuseFactor * (endMs - startMs), maxReuseMs)
      return this.#keep(name, { ...children, revision, compactedRevision, reusableUntilMs })
    })
  }

  #keep(name: string, result: Result): Result {
    this.#results.delete(name)
    this.#results.set(name, result)
    const [oldest] = this.#results.keys()
    if (this.#results.size > maxKeptResults) this.#results.delete(oldest as string)
    return result
  }
}
