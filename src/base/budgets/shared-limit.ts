import { invariant } from '../errors/errors.js'

/** Alone, an identity may hold 4/5 of a limit. */
const defaultWeight = 4

/** Whether a holder has at most `weight` times what it leaves to the others. */
export function isWithinShare(held: number, left: number, weight: number): boolean {
  return held <= weight * left
}

/**
 * A limit for what clients hold for as long as they like, so that waiting for it would not help.
 * An identity may hold a multiple of what it leaves free. The largest holder is therefore rejected
 * first, and always leaves room for smaller ones.
 */
export class SharedLimit {
  readonly capacity: number
  readonly #guaranteed: number
  readonly #held = new Map<string, number>()
  #used = 0

  /** Every identity may hold `guaranteed`, even beyond the capacity. */
  constructor(capacity: number, guaranteed = 0) {
    this.capacity = capacity
    this.#guaranteed = guaranteed
  }

  get used(): number {
    return this.#used
  }

  heldBy(identity: string): number {
    return this.#held.get(identity) ?? 0
  }

  /**
   * Returns whether it took `amount`, which the caller must {@link release}. The identity may then
   * hold up to `weight` times what is left.
   */
  tryTake(identity: string, amount: number, weight = defaultWeight): boolean {
    const held = this.heldBy(identity) + amount
    const left = this.capacity - this.#used - amount
    if (held > this.#guaranteed && !isWithinShare(held, left, weight)) return false
    this.#held.set(identity, held)
    this.#used += amount
    return true
  }

  release(identity: string, amount: number): void {
    const held = this.heldBy(identity) - amount
    invariant(held >= 0, 'an identity returns no more than it took')
    if (held === 0) this.#held.delete(identity)
    else this.#held.set(identity, held)
    this.#used -= amount
  }
}
