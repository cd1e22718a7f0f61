/** An invariant violation found during a run. */
export class Violation extends Error {
  override readonly name = 'Violation'
}

export function assert(condition: boolean, promise: string): asserts condition {
  if (!condition) throw new Violation(promise)
}
