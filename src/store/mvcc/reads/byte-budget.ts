import { MetastoreError } from '../../../base/errors/errors.js'
import type { ReadTurns } from '../steps.js'

/** Counts the memory of a read, which learns its size as it goes. */
export interface ByteShare {
  /** Call before allocating. @throws MetastoreError `too-many-requests` if there is no room */
  take(bytes: number): void
  /** Set after a failed {@link take} if it helps to know how much more the read would have taken. */
  readonly expect?: ((bytes: number) => void) | undefined
  /** Set if the read is a client's, which takes turns with other clients. */
  readonly turns?: ReadTurns
}

/** A share with a fixed limit. */
export class ByteLimit implements ByteShare {
  readonly #limitBytes: number
  #sizeBytes = 0

  constructor(limitBytes: number) {
    this.#limitBytes = limitBytes
  }

  get sizeBytes(): number {
    return this.#sizeBytes
  }

  take(bytes: number): void {
    this.#sizeBytes += bytes
    if (this.#sizeBytes > this.#limitBytes) throw new MetastoreError('too-many-requests')
  }
}
