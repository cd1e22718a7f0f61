import type { Problem } from './kinds.js'

/** Returns a component's problems as they are now. Peers ask every second, so it must be cheap. */
export type ProblemSource = () => readonly Problem[]

/** The one route from a member's components to its status. */
export class ProblemSources {
  readonly #sources: ProblemSource[] = []

  register(source: ProblemSource): void {
    this.#sources.push(source)
  }

  current(): Problem[] {
    return this.#sources.flatMap((source) => source())
  }
}
