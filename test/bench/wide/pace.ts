/** The rest of the limit absorbs the jobs whose fewest rounds exceed their share. */
const plannedFraction = 0.9

/** Divides a time limit among jobs. What one job leaves or overdraws is spread over the later ones. */
export class Pace {
  readonly #nowMs: () => number
  readonly #endMs: number
  readonly #plannedEndMs: number
  #weightLeft: number

  constructor(limitMs: number, totalWeight: number, nowMs: () => number) {
    this.#nowMs = nowMs
    this.#endMs = nowMs() + limitMs
    this.#plannedEndMs = nowMs() + plannedFraction * limitMs
    this.#weightLeft = totalWeight
  }

  get isOver(): boolean {
    return this.#nowMs() >= this.#endMs
  }

  /** Starts the next job, and returns whether any of its share is left. */
  share(weight: number): () => boolean {
    const startMs = this.#nowMs()
    const shareMs = ((this.#plannedEndMs - startMs) * weight) / this.#weightLeft
    this.#weightLeft -= weight
    return () => this.#nowMs() - startMs < shareMs
  }
}
