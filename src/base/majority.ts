/** Whether `count` is more than half of `total`. */
export function isMajority(count: number, total: number): boolean {
  return 2 * count > total
}

/** The smallest majority of `total`. */
export function majorityOf(total: number): number {
  return Math.floor(total / 2) + 1
}
