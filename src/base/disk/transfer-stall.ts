/** Several times the pause before a leader repeats a failed transfer. */
const retryMs = 5000

/**
 * Knows whether transfers keep running out of space. The free space does not show that, because each
 * failed attempt gives its space back.
 */
export class TransferStall {
  #lastPieceMs = Number.NEGATIVE_INFINITY
  /** Written since the last failure or pause. */
  #bytes = 0
  /** How far the longest failed attempt got. Undefined unless the transfers have stalled. */
  #failedAtBytes: number | undefined

  isStalled(nowMs: number): boolean {
    return this.#failedAtBytes !== undefined && nowMs - this.#lastPieceMs < retryMs
  }

  record(bytes: number, fits: boolean, nowMs: number): void {
    if (nowMs - this.#lastPieceMs >= retryMs) {
      this.#bytes = 0
      this.#failedAtBytes = undefined
    }
    this.#lastPieceMs = nowMs
    this.#bytes += bytes
    if (!fits) {
      this.#failedAtBytes = Math.max(this.#failedAtBytes ?? 0, this.#bytes)
      this.#bytes = 0
    } else if (this.#bytes > 2 * (this.#failedAtBytes ?? 0)) {
      // An attempt that gets this much further has found new space.
      this.#failedAtBytes = undefined
    }
  }
}
