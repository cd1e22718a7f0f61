const parentPollIntervalMs = 500

/** Decides when the script exits, and with which code. */
export class Shutdown {
  readonly reached: Promise<number>
  /** Aborted by a second request to quit. */
  readonly hurried: AbortSignal
  readonly #hurry = new AbortController()
  readonly #exitCode = Promise.withResolvers<number>()
  #isReached = false

  /** Listens for signals and for the exit of the parent process. */
  constructor() {
    this.hurried = this.#hurry.signal
    this.reached = this.#exitCode.promise
    // A signal may arrive twice: once from the terminal and once forwarded by npm.
    for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP', 'SIGBREAK']) {
      process.on(signal, () => this.#end(0))
    }
    const parent = process.ppid
    const poll = () => {
      // Windows does not reparent orphans, so `ppid` never changes there.
      if (process.ppid !== parent || !isRunning(parent)) this.#end(0)
    }
    setInterval(poll, parentPollIntervalMs).unref()
  }

  /** Handles a quit from the keyboard. A second call skips the graceful shutdown. */
  quit(): void {
    if (this.#isReached) this.#hurry.abort()
    this.#end(0)
  }

  /** Reports that the cluster failed to start. */
  fail(): void {
    this.#end(1)
  }

  #end(exitCode: number): void {
    this.#isReached = true
    this.#exitCode.resolve(exitCode)
  }
}

function isRunning(pid: number): boolean {
  try {
    return process.kill(pid, 0)
  } catch (error) {
    return (error as NodeJS.ErrnoException).code !== 'ESRCH'
  }
}
