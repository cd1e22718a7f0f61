import type { CancelSignal } from '../../base/async/cancel-signal.js'
import { quote } from '../../base/encoding/quoting.js'
import { errorCatalogue } from '../../base/errors/error-catalogue.js'
import { MetastoreError } from '../../base/errors/errors.js'
import type { Event, WatchCreateRequest, WatchResponse } from '../../wire/index.js'
import type { PriorityOptions, StoreCalls, WatchControl, WatchListener } from './store-calls.js'
import { WatchQueue } from './watch-queue.js'

/** `permission-denied` comes first because its message can quote keys, which may contain any text. */
const denials = [
  'permission-denied',
  'user-name-empty',
  'invalid-auth-token',
  'user-not-found',
] as const

/** A pull-based watch with a single reader. The owner must close it. */
export class Watch implements WatchListener {
  readonly #control: WatchControl
  readonly #request: Partial<WatchCreateRequest>
  readonly #queue = new WatchQueue<Pick<WatchResponse, 'events'>>(() => this.#control.drained())
  readonly #signal: CancelSignal | undefined
  readonly #abort = (): void => this.close()
  #isEnded = false
  #failure: unknown

  /**
   * Starts immediately and sees every later write. Aborting `signal` closes it.
   * @throws MetastoreError if the store or client is closed
   */
  constructor(
    calls: StoreCalls,
    request: Partial<WatchCreateRequest>,
    { signal, caller, urgent }: PriorityOptions = {},
  ) {
    this.#request = request
    this.#signal = signal
    this.#control = calls.watch(this, { caller, urgent })
    this.#control.create({ ...request, progressNotify: true })
    signal?.addEventListener('abort', this.#abort)
    if (signal?.aborted) this.close()
  }

  /**
   * Returns the events of one or more whole revisions, or undefined once closed. Must not be called
   * concurrently.
   * @throws MetastoreError `compacted`, or any other error that terminated the watch
   */
  async next(): Promise<readonly Event[] | undefined> {
    while (this.#queue.isEmpty && !this.#isEnded) await this.#queue.wait()
    const batch = this.#queue.shift()
    if (batch === undefined && this.#failure !== undefined) throw this.#failure
    return batch?.events
  }

  get unreadBytes(): number {
    return this.#queue.waitingBytes
  }

  /** Discards unread events. Idempotent. */
  close(): void {
    this.#queue.clear()
    this.#failure = undefined
    this.#isEnded = true
    this.#signal?.removeEventListener('abort', this.#abort)
    this.#control.close()
    this.#queue.wake()
  }

  [Symbol.dispose](): void {
    this.close()
  }

  send(response: WatchResponse): boolean {
    const { canceled, events } = response
    if (canceled) this.ended(errorOfCancel(response, this.#request.key))
    else if (events.length > 0) this.#queue.push({ events })
    return this.#queue.acceptsMore()
  }

  /** Buffered events are delivered before the error. */
  ended(error: MetastoreError): void {
    if (this.#isEnded) return
    this.#failure = error
    this.#isEnded = true
    this.#queue.wake()
  }
}

/** Returns the reason why the server canceled the watch on `key`. */
export function errorOfCancel(
  { compactRevision, cancelReason }: WatchResponse,
  key: Buffer | undefined,
): MetastoreError {
  if (compactRevision === 0) {
    const detail = denials.find((code) => cancelReason.includes(errorCatalogue[code].message))
    return new MetastoreError('watch-canceled', cancelReason || undefined, { detail })
  }
  return new MetastoreError(
    'compacted',
    `the watch on ${quote(key?.toString() ?? '')} needs history that has been compacted up to revision ${compactRevision}, or that a recovery has lost: ` +
      'read the keys again and watch from the current revision',
  )
}
