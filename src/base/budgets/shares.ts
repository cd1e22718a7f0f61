/**
 * How much a holder may have, as a multiple of what it leaves to the others. The last of a disk is
 * `scarce`: it has to last until an operator reacts. Of a `plentiful` resource, one holder can use 8/9.
 */
const ratios = { scarce: 1 / 3, plentiful: 8 }

type Supply = keyof typeof ratios

/** Whether a holder that has `held` in all leaves enough to the others. */
export function isWithinShare(supply: Supply, held: number, left: number): boolean {
  return held <= ratios[supply] * left
}

/**
 * Divides a resource among holders that are not known in advance. Each one's limit shrinks with what
 * is left, so the one that has taken most is rejected first, and a newcomer always finds some.
 */
export class Shares<Holder> {
  readonly #supply: Supply
  readonly #held = new Map<Holder, number>()

  constructor(supply: Supply) {
    this.#supply = supply
  }

  /** Charges `amount` of the `available` rest, unless that exceeds the holder's share. */
  take(holder: Holder, amount: number, available: number): boolean {
    const held = (this.#held.get(holder) ?? 0) + amount
    if (!isWithinShare(this.#supply, held, available - amount)) return false
    this.#held.set(holder, held)
    return true
  }

  release(holder: Holder, amount: number): void {
    const held = (this.#held.get(holder) ?? 0) - amount
    if (held > 0) this.#held.set(holder, held)
    else this.#held.delete(holder)
  }

  clear(): void {
    this.#held.clear()
  }
}
