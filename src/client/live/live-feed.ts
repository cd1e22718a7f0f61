import { MetastoreError } from '../../base/errors/errors.js'
import type { Event, WatchCreateRequest, WatchResponse } from '../../wire/index.js'
import type { StoreCalls, WatchControl, WatchListener } from '../concurrency/index.js'
import { errorOfCancel, WatchQueue } from '../concurrency/index.js'
import type { KeyRange } from '../keys.js'

/** The events of whole revisions. Every change up to `revision` has now been delivered. */
export interface FeedBatch {
  readonly events: readonly Event[]
  readonly revision: number
}

/** `compactRevision` is positive if the watch could restart there. */
type FailureListener = (error: MetastoreError, compactRevision?: number) => void

/**
 * A watch that fails instead of resuming after a disconnect, because the next server may have
 * another history under the same revisions and cluster ID. It has a single reader.
 */
export class LiveFeed implements WatchListener {
  readonly #control: WatchControl
  readonly #range: KeyRange
  readonly #onFailure: FailureListener
  readonly #queue = new WatchQueue<FeedBatch>(() => this.#control.drained())
  #fragments: (readonly Event[])[] = []
  #isCreated = false

  /** @throws MetastoreError if the store or client is closed */
  constructor(
    calls: StoreCalls,
    range: KeyRange & Partial<Pick<WatchCreateRequest, 'startRevision' | 'progressNotify'>>,
    onFailure: FailureListener,
  ) {
    this.#range = range
    this.#onFailure = onFailure
    this.#control = calls.watch(this)
    this.#control.create({ ...range, fragment: true })
  }

  /**
   * The first batch is empty and confirms that the watch exists. Never settles after a failure, so
   * the reader must stop waiting on `onFailure`.
   */
  async next(): Promise<FeedBatch> {
    for (;;) {
      const batch = this.#queue.shift()
      if (batch !== undefined) return batch
      await this.#queue.wait()
    }
  }

  /** Whether batches are buffered for {@link next}. */
  get hasWaiting(): boolean {
    return !this.#queue.isEmpty
  }

  /** Asks for an empty batch with the member's revision. A busy member may ignore it. */
  requestProgress(): void {
    this.#control.requestProgress()
  }

  close(): void {
    this.#control.close()
  }

  send(response: WatchResponse): boolean {
    if (response.canceled) {
      this.#onFailure(errorOfCancel(response, this.#range.key), response.compactRevision)
    } else if (response.created && this.#isCreated) this.interrupted()
    else if (response.fragment) this.#fragments.push(response.events)
    else this.#add(response)
    return this.#queue.acceptsMore()
  }

  interrupted(): void {
    if (this.#isCreated) this.#onFailure(new MetastoreError('connection-lost'))
  }

  ended(error: MetastoreError): void {
    this.#onFailure(error)
  }

  #add(response: WatchResponse): void {
    const events = [...this.#fragments, response.events].flat()
    const revision = events.at(-1)?.kv.modRevision ?? response.header?.revision ?? 0
    this.#isCreated = true
    this.#fragments = []
    this.#queue.push({ events, revision })
  }
}
