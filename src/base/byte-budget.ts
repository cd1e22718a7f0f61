import { MetastoreError } from './errors.js'

/** Limits the combined memory use of many consumers. */
export class ByteBudget {
  readonly #limitBytes: number
  #usedBytes = 0

  constructor(limitBytes: number) {
    this.#limitBytes = limitBytes
  }

  get usedBytes(): number {
    return this.#usedBytes
  }

  /** Creates an empty share. The owner must release it, even on error. */
  share(): ByteShare {
    return new ByteShare((bytes) => {
      this.#usedBytes += bytes
      return this.#usedBytes <= this.#limitBytes
    })
  }
}

/** The bytes that one consumer has reserved from a {@link ByteBudget}. */
export class ByteShare {
  readonly #draw: (bytes: number) => boolean
  #sizeBytes = 0

  constructor(draw: (bytes: number) => boolean) {
    this.#draw = draw
  }

  get sizeBytes(): number {
    return this.#sizeBytes
  }

  /** @throws MetastoreError `too-many-requests` if the budget is exhausted */
  take(bytes: number): void {
    this.#sizeBytes += bytes
    if (!this.#draw(bytes)) throw new MetastoreError('too-many-requests')
  }

  /** Returns all bytes to the budget. Idempotent. */
  release(): void {
    this.#draw(-this.#sizeBytes)
    this.#sizeBytes = 0
  }
}
