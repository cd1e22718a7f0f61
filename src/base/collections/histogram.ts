/** Returns `count` exponential bucket bounds with a factor of 2. */
export function doubled(first: number, count: number): readonly number[] {
  return Array.from({ length: count }, (_, at) => first * 2 ** at)
}

/** A bucketed histogram. Recording is cheap; aggregation is left to the reader. */
export class Histogram {
  /** Inclusive upper bound of each bucket, ascending. A final bucket holds larger values. */
  readonly bounds: readonly number[]
  /** Count per bucket. */
  readonly counts: number[]
  sum = 0

  constructor(bounds: readonly number[]) {
    this.bounds = bounds
    this.counts = new Array(bounds.length + 1).fill(0)
  }

  /** Counts the values in buckets whose lower bound is at least `least`. */
  countAbove(least = 0): number {
    const counted = this.counts.filter((_, at) => (this.bounds[at - 1] ?? 0) >= least)
    return counted.reduce((sum, count) => sum + count, 0)
  }

  add(value: number): void {
    const { bounds, counts } = this
    let at = 0
    while (at < bounds.length && value > (bounds[at] as number)) at++
    counts[at] = (counts[at] as number) + 1
    this.sum += value
  }
}
