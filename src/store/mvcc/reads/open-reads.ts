/** Tracks in-flight reads so that the history they need is retained. */
export class OpenReads {
  readonly #reads = new Set<{ readonly revision: number }>()
  readonly #endListeners: (() => void)[] = []

  /** The lowest revision being read, or Infinity. */
  get oldestRevision(): number {
    let oldest = Number.POSITIVE_INFINITY
    for (const { revision } of this.#reads) oldest = Math.min(oldest, revision)
    return oldest
  }

  /** Pins `revision` and later revisions. Returns an idempotent release function. */
  begin(revision: number): () => void {
    const read = { revision }
    this.#reads.add(read)
    return () => {
      if (!this.#reads.delete(read)) return
      for (const listener of this.#endListeners) listener()
    }
  }

  /** Adds a listener that is called when a read finishes. */
  onEnd(listener: () => void): void {
    this.#endListeners.push(listener)
  }
}
