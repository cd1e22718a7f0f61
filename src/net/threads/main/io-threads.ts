import type { Socket } from 'node:net'
import { Job } from '../../../base/async/jobs.js'
import type { Clock } from '../../../base/time/clock.js'
import type { ConnectionOffload } from '../../rpc/host.js'
import type { Protocols } from '../protocol.js'
import { IoThread, type IoThreadOptions, type ThreadListener } from './io-thread.js'

/** Keeps a thread that fails repeatedly from taking a core. */
const restartDelayMs = 1000
/** Far above a slow start. It catches a runtime in which passing a socket silently does nothing. */
const startTimeoutMs = 30_000

/**
 * Serves the connections of one or more hosts on worker threads, and replaces a thread that exits.
 * While no thread is running, the hosts serve new connections themselves.
 */
export class IoThreads {
  readonly #clock: Clock
  readonly #threads = new Set<IoThread>()
  #lastListenerId = 0
  #isClosing = false
  #reloads: Job | undefined

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** Returns the `offload` option for a host. The hosts must shut down together. */
  offload(protocols: Protocols): ConnectionOffload {
    return {
      acceptor: (tls) => {
        const listener = { ...protocols, tls, id: ++this.#lastListenerId }
        return (socket) => this.#moveToThread(socket, listener)
      },
      drain: () => {
        if (this.#isClosing) return
        this.#isClosing = true
        for (const thread of this.#threads) thread.drain()
      },
    }
  }

  /** If a thread cannot start, logs a warning and runs none. */
  async start(count: number, options: IoThreadOptions): Promise<void> {
    try {
      await Promise.all(Array.from({ length: count }, () => this.#startThread(options)))
      this.#keepReloading()
      options.logger.info('started I/O threads', { count })
    } catch (error) {
      options.logger.warn('cannot start I/O threads; the main thread serves all clients', { error })
      await this.close()
    }
  }

  /** Terminates the threads, and so closes their connections. Idempotent. */
  async close(): Promise<void> {
    this.#isClosing = true
    void this.#reloads?.close()
    for (const thread of this.#threads) thread.stop()
    await Promise.all([...this.#threads].map(({ exited }) => exited))
  }

  #keepReloading(): void {
    this.#reloads = new Job('reloading the certificates of I/O threads', {
      clock: this.#clock,
      run: () => {
        for (const thread of this.#threads) thread.reloadCredentials()
      },
    })
  }

  /** Picks the thread with the fewest connections. Returns false if none is running. */
  #moveToThread(socket: Socket, listener: ThreadListener): boolean {
    let chosen: IoThread | undefined
    for (const thread of this.#threads) {
      if (!thread.isServing) continue
      if (chosen === undefined || thread.connectionCount < chosen.connectionCount) chosen = thread
    }
    chosen?.accept(socket, listener)
    return chosen !== undefined
  }

  async #startThread(options: IoThreadOptions): Promise<void> {
    const thread = new IoThread(options)
    this.#threads.add(thread)
    void thread.exited.then(() => this.#threads.delete(thread))
    const timer = this.#clock.schedule(startTimeoutMs, () => {
      thread.stop(new Error(`the thread did not start within ${startTimeoutMs / 1000} s`))
    })
    try {
      await thread.start()
    } catch (error) {
      thread.stop()
      throw error
    } finally {
      timer.cancel()
    }
    void thread.exited.then((cause) => this.#replace(options, cause))
  }

  #replace(options: IoThreadOptions, error: unknown): void {
    if (this.#isClosing) return
    options.logger.error('an I/O thread failed, and its connections were closed', { error })
    this.#clock.schedule(restartDelayMs, () => {
      if (this.#isClosing) return
      this.#startThread(options).then(
        () => options.logger.info('replaced an I/O thread'),
        (cause) => this.#replace(options, cause),
      )
    })
  }
}
