const parentLookIntervalMs = 500

/** When and with which exit code the script has to end. */
export class Ending {
  readonly reached: Promise<number>
  /** Aborts when somebody asks a second time. */
  readonly hurried: AbortSignal
  readonly #hurry = new AbortController()
  #reach: (exitCode: number) => void = () => {}
  #isReached = false

  /** Listens to signals, and for the end of the process that started this one. */
  constructor() {
    this.hurried = this.#hurry.signal
    this.reached = new Promise((resolve) => {
      this.#reach = resolve
    })
    // npm passes on a signal that the terminal has sent here too: one signal may come twice.
    for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP', 'SIGBREAK']) {
      process.on(signal, () => this.#end(0))
    }
    const parent = process.ppid
    const look = () => {
      // Windows does not reparent orphans, so `ppid` never changes there.
      if (process.ppid !== parent || !isRunning(parent)) this.#end(0)
    }
    setInterval(look, parentLookIntervalMs).unref()
  }

  /** Somebody at the keyboard wants it. The second time they do not want to wait. */
  quit(): void {
    if (this.#isReached) this.#hurry.abort()
    this.#end(0)
  }

  /** It could not even start. */
  fail(): void {
    this.#end(1)
  }

  #end(exitCode: number): void {
    this.#isReached = true
    this.#reach(exitCode)
  }
}

function isRunning(pid: number): boolean {
  try {
    return process.kill(pid, 0)
  } catch (error) {
    return (error as NodeJS.ErrnoException).code !== 'ESRCH'
  }
}
