/** `count` bounds, each twice the one before. */
export function doubled(first: number, count: number): readonly number[] {
  return Array.from({ length: count }, (_, at) => first * 2 ** at)
}

/** Counts values by their size. To count one costs next to nothing; whoever reads it does the rest. */
export class Histogram {
  /** The largest value of each class, in ascending order. A last class has all that is larger. */
  readonly bounds: readonly number[]
  /** How many values each class has. */
  readonly counts: number[]
  sum = 0

  constructor(bounds: readonly number[]) {
    this.bounds = bounds
    this.counts = new Array(bounds.length + 1).fill(0)
  }

  /** How many values are in the classes that begin at `least` or above. Default: all. */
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
