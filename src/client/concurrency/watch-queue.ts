import type { Event } from '../../wire/index.js'

/** Buffer limit, above which backpressure is applied. */
const maxWaitingBytes = 1024 * 1024

/** Buffers the batches of a watch for a single reader, with backpressure. */
export class WatchQueue<Batch extends { readonly events: readonly Event[] }> {
  readonly #onDrained: () => void
  #waiting: Batch[] = []
  #waitingBytes = 0
  #isHeldBack = false
  #wake: () => void = () => {}

  /** `onDrained` is called when a queue that applied backpressure is half empty again. */
  constructor(onDrained: () => void) {
    this.#onDrained = onDrained
  }

  get isEmpty(): boolean {
    return this.#waiting.length === 0
  }

  get waitingBytes(): number {
    return this.#waitingBytes
  }

  push(batch: Batch): void {
    this.#waiting.push(batch)
    this.#waitingBytes += sizeOf(batch.events)
    this.wake()
  }

  /** Whether the sender may continue. If not, it must wait for `onDrained`. */
  acceptsMore(): boolean {
    this.#isHeldBack = this.#waitingBytes > maxWaitingBytes
    return !this.#isHeldBack
  }

  shift(): Batch | undefined {
    const batch = this.#waiting.shift()
    if (batch === undefined) return undefined
    this.#waitingBytes -= sizeOf(batch.events)
    if (this.#isHeldBack && this.#waitingBytes <= maxWaitingBytes / 2) {
      this.#isHeldBack = false
      this.#onDrained()
    }
    return batch
  }

  /** Resolves at the next {@link push} or {@link wake}. */
  wait(): Promise<void> {
    return new Promise((resolve) => {
      this.#wake = resolve
    })
  }

  wake(): void {
    this.#wake()
  }

  clear(): void {
    this.#waiting = []
    this.#waitingBytes = 0
  }
}

function sizeOf(events: readonly Event[]): number {
  return events.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0)
}
