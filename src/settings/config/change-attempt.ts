type OnVerdict = (works: boolean) => void

/** One change in the hands of its listeners. It works once all have finished, and fails with the first. */
export class ChangeAttempt {
  #onVerdict: OnVerdict | undefined
  #pending = 0
  #hasFailed = false

  constructor(onVerdict?: OnVerdict) {
    this.#onVerdict = onVerdict
  }

  get hasVerdict(): boolean {
    return this.#hasFailed || this.#pending === 0
  }

  /** Replaces the receiver of the verdict, and repeats a verdict that is already known. */
  reportTo(onVerdict: OnVerdict | undefined): void {
    this.#onVerdict = onVerdict
    this.#announce()
  }

  /** Calls every listener. The verdict comes ahead of `onError`, which may shut the service down. */
  run(listeners: readonly (() => unknown)[], onError: (error: unknown) => void): void {
    const fail = (error: unknown): void => {
      this.#hasFailed = true
      this.#announce()
      onError(error)
    }
    const finish = (): void => {
      if (--this.#pending === 0) this.#announce()
    }
    this.#pending = listeners.length + 1
    for (const listener of listeners) {
      try {
        const result = listener() as Partial<PromiseLike<unknown>> | undefined
        if (typeof result?.then === 'function') Promise.resolve(result).then(finish, fail)
        else finish()
      } catch (error) {
        fail(error)
      }
    }
    finish()
  }

  #announce(): void {
    if (this.hasVerdict) this.#onVerdict?.(!this.#hasFailed)
  }
}
