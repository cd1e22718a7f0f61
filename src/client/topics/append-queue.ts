import type { CancelSignal } from '../../base/async/cancel-signal.js'
import type { AppendRequest } from '../../wire/index.js'

/** Fits into a request whatever the server's `--max-request-bytes`, which gets 512 KiB of slack. */
export const maxRequestBytes = 500_000
/** A record's tag and length in the request. */
export const framingBytes = 5
/** A batch's partition, producer ID and sequence number, with their tags. */
const batchHeaderBytes = 32
/** Within the server's limits for an AppendMany. */
const maxBatches = 1000
const maxRecords = 60_000

/** One attempt to append a batch. */
export interface Append {
  readonly request: AppendRequest
  readonly signal: CancelSignal
  /** Appends of one group may share a request, and must have one topic. Undefined for none. */
  readonly group: object | undefined
  /** The connection must not retry it, which would hide an attempt with an unknown outcome. */
  readonly needsVerdict: boolean
}

/** Only the first call of `resolve` or `reject` counts. */
export interface PendingAppend extends Append {
  resolve(baseOffset: number): void
  reject(error: unknown): void
}

/** Appends that wait for a request. Groups take turns. */
export class AppendQueue {
  readonly #groups = new Map<object, PendingAppend[]>()

  get isEmpty(): boolean {
    return this.#groups.size === 0
  }

  add(append: PendingAppend): void {
    const key = append.group ?? append
    const waiting = this.#groups.get(key)
    if (waiting === undefined) this.#groups.set(key, [append])
    else waiting.push(append)
  }

  /** Removes the next append and those that fit into its request. */
  take(): PendingAppend[] {
    const [next] = this.#groups
    if (next === undefined) return []
    const [key, waiting] = next
    const taken = waiting.splice(0, fittingCount(waiting))
    this.#groups.delete(key)
    if (waiting.length > 0) this.#groups.set(key, waiting)
    return taken
  }

  takeAll(): PendingAppend[] {
    const all = [...this.#groups.values()].flat()
    this.#groups.clear()
    return all
  }
}

function fittingCount(appends: readonly Append[]): number {
  let count = 0
  let bytes = 0
  let recordCount = 0
  for (const { request } of appends) {
    bytes += batchHeaderBytes
    for (const { length } of request.records) bytes += length + framingBytes
    recordCount += request.records.length
    if (bytes > maxRequestBytes || recordCount > maxRecords || count === maxBatches) break
    count++
  }
  return Math.max(count, 1)
}
