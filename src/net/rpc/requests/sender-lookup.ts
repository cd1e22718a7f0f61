/** Holds back one large message on an I/O thread, until the main thread has identified its sender. */
export class SenderLookup {
  #isPending = true

  /** `identified` comes from `RequestLimits.identify`. `resume` must not throw. */
  constructor(identified: Promise<void>, resume: () => void) {
    void identified.then(() => {
      if (!this.#isPending) return
      this.#isPending = false
      resume()
    })
  }

  get isPending(): boolean {
    return this.#isPending
  }

  /** Prevents the call to `resume`. */
  cancel(): void {
    this.#isPending = false
  }
}
