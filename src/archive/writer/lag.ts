/** Older samples are thinned out beyond this, which makes the lag too high rather than too low. */
const maxSamples = 1024

/** Returns 0 only without `sinceMs`, because 0 means up to date. */
export function lagSince(sinceMs: number | undefined, nowMs: number): number {
  return sinceMs === undefined ? 0 : Math.max(1, Math.round(nowMs - sinceMs))
}

/** Measures the age of the oldest change that is not archived, from periodic samples. */
export class Lag {
  #samples: { index: number; readonly atMs: number }[] = []

  /** Records that the last change is at `index`. */
  sample(index: number, atMs: number): void {
    if (index <= (this.#samples.at(-1)?.index ?? 0)) return
    if (this.#samples.push({ index, atMs }) <= maxSamples) return
    const all = this.#samples
    this.#samples = all.flatMap((each, at) =>
      at % 2 === 0 ? { index: (all[at + 1] ?? each).index, atMs: each.atMs } : [],
    )
  }

  behindMs(archivedIndex: number, nowMs: number): number {
    const oldest = this.#samples.find(({ index }) => index > archivedIndex)
    return lagSince(oldest?.atMs, nowMs)
  }
}
