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

/** The member's memory for the response of one write at a time. */
export interface ResponseRoom {
  /** Returns whether the response may grow to `bytes`. */
  tryGrow(bytes: number): boolean
  /** Call after the response has been delivered. */
  handOver(): void
}

/** A share with a fixed limit, which must also fit in `room`. */
export class ByteLimit implements ByteShare {
  readonly #limitBytes: number
  readonly #room: ResponseRoom | undefined
  #sizeBytes = 0
  #isExceeded = false

  constructor(limitBytes: number, room?: ResponseRoom) {
    this.#limitBytes = limitBytes
    this.#room = room
  }

  get sizeBytes(): number {
    return this.#sizeBytes
  }

  get isExceeded(): boolean {
    return this.#isExceeded
  }

  /** Like {@link take}, but does not throw. */
  add(bytes: number): void {
    this.#sizeBytes += bytes
    this.#isExceeded ||=
      this.#sizeBytes > this.#limitBytes || this.#room?.tryGrow(this.#sizeBytes) === false
  }

  take(bytes: number): void {
    this.add(bytes)
    if (this.#isExceeded) throw new MetastoreError('too-many-requests')
  }
}
