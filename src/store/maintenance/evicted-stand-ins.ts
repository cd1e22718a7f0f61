/** Consecutive entries with the same stand-in. */
interface Run {
  readonly firstIndex: number
  readonly lastIndex: number
  readonly data: Uint8Array
}

const maxBytes = 8 * 1024 * 1024
/** An estimate of the memory that a run takes beyond its data. */
const runBytes = 256

/**
 * The stand-ins of entries that have left memory before they were archived. The WAL has only the
 * originals, and cannot tell what they changed. Once this is full, further entries stay whole.
 */
export class EvictedStandIns {
  /** In log order. */
  readonly #runs: Run[] = []
  #bytes = 0

  add({ firstIndex, lastIndex, data }: Run): void {
    if (this.#bytes + runBytes + data.length > maxBytes) return
    this.#bytes += runBytes + data.length
    this.#runs.push({ firstIndex, lastIndex, data: new Uint8Array(data) })
  }

  get(index: number): Uint8Array | undefined {
    const run = this.#runs[this.#countBefore(index)]
    return run !== undefined && run.firstIndex <= index ? run.data : undefined
  }

  /** Forgets the entries before `index`. */
  release(index: number): void {
    for (const { data } of this.#runs.splice(0, this.#countBefore(index))) {
      this.#bytes -= runBytes + data.length
    }
  }

  /** The number of runs that end before `index`. */
  #countBefore(index: number): number {
    let low = 0
    let high = this.#runs.length
    while (low < high) {
      const middle = (low + high) >>> 1
      if ((this.#runs[middle] as Run).lastIndex < index) low = middle + 1
      else high = middle
    }
    return low
  }
}
