/** Runs tasks one at a time, in the order of their submission. A failure affects only its caller. */
export class Mutex {
  #idle: Promise<unknown> = Promise.resolve()

  /** Resolves when the tasks submitted so far have settled. Never rejects. */
  get idle(): Promise<unknown> {
    return this.#idle
  }

  /** Never calls `task` synchronously. A task that awaits another task of this mutex deadlocks. */
  run<T>(task: () => T | PromiseLike<T>): Promise<T> {
    const result = this.#idle.then(task)
    this.#idle = result.catch(() => {})
    return result
  }
}
