import { randomFillSync } from 'node:crypto'

/** A source of randomness. The simulator injects a seeded one. */
export interface Random {
  /** Returns an integer in [0, `bound`). `bound` must be between 1 and 2^32. */
  below(bound: number): number
}

/** System randomness, fetched in batches because each fetch costs over a microsecond. */
export class SystemRandom implements Random {
  readonly #words = new Uint32Array(256)
  #used = this.#words.length

  below(bound: number): number {
    if (this.#used === this.#words.length) {
      randomFillSync(this.#words)
      this.#used = 0
    }
    const word = this.#words[this.#used++] as number
    return Math.floor((word / 0x1_0000_0000) * bound)
  }
}

export const systemRandom: Random = new SystemRandom()

/** Returns a random nonzero 63-bit integer, like etcd's lease IDs. */
export function randomPositiveId(random: Random): bigint {
  const high = BigInt(random.below(0x8000_0000))
  const low = BigInt(random.below(0x1_0000_0000))
  const id = (high << 32n) | low
  return id === 0n ? 1n : id
}
