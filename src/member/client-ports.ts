import { Mutex } from '../base/async/mutex.js'
import type { Logger } from '../base/logging/logger.js'
import type { Clock, Timer } from '../base/time/clock.js'
import type { Suspendable } from '../net/rpc/listeners.js'

/** The members of a new cluster get their data at almost the same time, and keep their held requests. */
const closeAfterMs = 1000
/** Outlasts a leader election among the peers. */
const reopenAfterMs = 5000

interface ClientPortsOptions {
  readonly clock: Clock
  readonly logger: Logger
  /** Receives the error if a port cannot be opened again. */
  readonly onError: (error: Error) => void
}

/**
 * Keeps the client ports of a member without data closed while its peers can serve, or restore a backup. etcd's clients
 * route around a closed port, but not around an error. The metrics ports stay open for probes.
 */
export class ClientPorts {
  readonly #options: ClientPortsOptions
  readonly #changing = new Mutex()
  #listener: Suspendable | undefined
  #isClosed = false
  #isFinal = false
  #pendingChange: Timer | undefined

  constructor(options: ClientPortsOptions) {
    this.#options = options
  }

  get isClosed(): boolean {
    return this.#isClosed
  }

  /** What a member without data offers its clients, for the log. */
  get description(): string {
    return this.#isClosed ? 'the client port stays closed' : 'serving only probes and status'
  }

  /** Takes the latest finding about the peers. */
  observe(shouldClose: boolean): void {
    if (this.#isFinal || shouldClose === this.#isClosed) this.#cancelChange()
    else if (shouldClose && this.#listener === undefined) void this.#change(true)
    else {
      const delayMs = shouldClose ? closeAfterMs : reopenAfterMs
      this.#pendingChange ??= this.#options.clock.schedule(delayMs, () => {
        void this.#change(shouldClose)
      })
    }
  }

  /** Creates the listener that has the ports from now on. */
  listen<Listener extends Suspendable>(
    create: (isSuspended: boolean) => Promise<Listener>,
  ): Promise<Listener> {
    return this.#changing.run(async () => {
      const listener = await create(this.#isClosed)
      this.#listener = listener
      return listener
    })
  }

  /** Opens the ports for good. */
  async open(): Promise<void> {
    if (this.#isFinal) return
    this.#isFinal = true
    await this.#change(false)
  }

  /** Leaves the ports as they are from now on. Idempotent. */
  stop(): Promise<void> {
    this.#isFinal = true
    this.#cancelChange()
    return this.#changing.run(async () => {})
  }

  #change(isClosed: boolean): Promise<void> {
    this.#cancelChange()
    this.#isClosed = isClosed
    const apply = async () => {
      if (this.#listener === undefined) return
      if (!isClosed) return this.#listener.resume()
      this.#listener.suspend()
      this.#options.logger.info('closed the client port until this member has its data')
    }
    return this.#changing.run(apply).catch(this.#options.onError)
  }

  #cancelChange(): void {
    this.#pendingChange?.cancel()
    this.#pendingChange = undefined
  }
}
