/** Beyond either limit, a stream's reader waits. */
const maxHeldRequests = 1024
const maxHeldBytes = 1024 * 1024

/**
 * The requests of a watch stream that wait for the member to catch up, or for an earlier request.
 * Clients match `created` responses to their requests by order, so none may overtake another.
 */
export class HeldRequests {
  #count = 0
  #bytes = 0
  #last: Promise<void> = Promise.resolve()

  get isEmpty(): boolean {
    return this.#count === 0
  }

  /** If too much is held, resolves once it has all been served. */
  get backlog(): Promise<void> | undefined {
    return this.#count >= maxHeldRequests || this.#bytes >= maxHeldBytes ? this.#last : undefined
  }

  /** Calls `serve` after all earlier requests, and after `ready`, which must not reject. */
  add(serve: () => void, bytes = 0, ready?: Promise<void>): void {
    this.#count++
    this.#bytes += bytes
    this.#last = Promise.all([this.#last, ready]).then(() => {
      this.#count--
      this.#bytes -= bytes
      serve()
    })
  }
}
