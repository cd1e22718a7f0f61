/** One bit per revision, 128 KiB in all. */
const windowRevisions = 1 << 20

/**
 * Tracks which recent revisions have a single change, so that finding their end needs no lookup.
 */
export class RecentRevisions {
  readonly #isSingle = new Uint8Array(windowRevisions / 8)
  /** All revisions from the first to the newest were added. */
  #first = 0
  #newest = -1

  /** Changes must be added in order. */
  add(main: number, sub: number): void {
    if (main > this.#newest + 1) this.#first = main
    this.#newest = main
    const slot = main % windowRevisions
    const bit = 1 << (slot & 7)
    const others = (this.#isSingle[slot >> 3] as number) & ~bit
    this.#isSingle[slot >> 3] = sub === 0 ? others | bit : others
  }

  /** Returns false if unknown. */
  hasSingleChange(revision: number): boolean {
    const oldest = Math.max(this.#first, this.#newest - windowRevisions + 1)
    if (revision < oldest || revision > this.#newest) return false
    const slot = revision % windowRevisions
    return ((this.#isSingle[slot >> 3] as number) & (1 << (slot & 7))) !== 0
  }
}
