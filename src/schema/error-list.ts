// Ajv has no option that limits its errors. It builds one for each invalid item and each failed
// branch, even for valid data under `contains`, so its code is given a list that mostly counts.

import type { ErrorObject } from 'ajv'

const maxKept = 200
const maxEnclosing = 20
/** Each follows the errors of its subschemas, which mean something else without it. */
const enclosingKeywords = new Set(['if', 'anyOf', 'oneOf', 'contains'])

/** Stands in for the array of errors in Ajv's code, whose verdicts depend only on its length. */
export class ErrorList {
  /** The first errors. */
  readonly #kept: ErrorObject[] = []
  /** Later errors that may enclose the last kept one, with their positions. */
  readonly #enclosing = new Map<ErrorObject, number>()
  #length = 0
  #droppedSummaries = 0

  static from(errors: ErrorList | readonly ErrorObject[]): ErrorList {
    return errors instanceof ErrorList ? errors : new ErrorList().concat(errors)
  }

  get length(): number {
    return this.#length
  }

  /** Ajv discards the errors of failed branches once another one matches. */
  set length(length: number) {
    this.#length = length
    this.#kept.length = Math.min(length, maxKept)
    if (this.#enclosing.size > 0) {
      for (const [error, at] of this.#enclosing) if (at >= length) this.#enclosing.delete(error)
    }
    this.#droppedSummaries = Math.min(this.#droppedSummaries, length - this.#kept.length)
  }

  /** The first errors that are not summaries. */
  get violations(): ErrorObject[] {
    return this.#kept.filter((error) => !isSummary(error))
  }

  /** Includes those that were not kept. Too low if summaries were dropped and then discarded. */
  get violationCount(): number {
    return this.violations.length + this.#length - this.#kept.length - this.#droppedSummaries
  }

  /** The first errors, including summaries, and the later ones that they may belong to. */
  get withContext(): ErrorObject[] {
    return [...this.#kept, ...this.#enclosing.keys()]
  }

  /** Estimates the violations that follow `last`, one of {@link withContext}, and were not kept. */
  droppedAfter(last: ErrorObject | undefined): number {
    const at = last && this.#enclosing.get(last)
    const dropped = this.violationCount - this.violations.length
    return at === undefined ? dropped : Math.min(dropped, this.#length - at - 1)
  }

  push(error: ErrorObject): void {
    // A cached validator keeps its last errors, which must not keep the settings in memory.
    error.data = undefined
    if (this.#length < maxKept) this.#kept.push(error)
    else {
      if (isSummary(error)) this.#droppedSummaries++
      this.#keepIfEnclosing(error, this.#length)
    }
    this.#length++
  }

  #keepIfEnclosing(error: ErrorObject, at: number): void {
    if (!enclosingKeywords.has(error.keyword) || this.#enclosing.size === maxEnclosing) return
    const inner = `${this.#kept.at(-1)?.instancePath}/`
    if (inner.startsWith(`${error.instancePath}/`)) this.#enclosing.set(error, at)
  }

  /** Appends in place, since Ajv has no further use for either list. */
  concat(errors: ErrorList | readonly ErrorObject[]): this {
    if (errors instanceof ErrorList) {
      const start = this.#length
      this.concat(errors.#kept)
      for (const [error, at] of errors.#enclosing) this.#keepIfEnclosing(error, start + at)
      this.#length += errors.#length - errors.#kept.length
      this.#droppedSummaries += errors.#droppedSummaries
    } else {
      for (const error of errors) this.push(error)
    }
    return this
  }

  /** For Ajv's `errorsText`. */
  map<Result>(convert: (error: ErrorObject) => Result): Result[] {
    return this.#kept.map(convert)
  }
}

/** These only say that the errors before them occurred. */
export function isSummary({ keyword }: ErrorObject): boolean {
  return keyword === 'if' || keyword === 'propertyNames'
}

/** Text of the schema appears in string literals, which must stay as they are. */
const literalOrNewArray = /"[^"\\]*(?:\\.[^"\\]*)*"|vErrors = (\[err\d+\])/g

/** For Ajv's `code.process` option. The Ajv instance needs the property `ErrorList`. */
export function useErrorList(code: string): string {
  return code.replace(literalOrNewArray, (token, array?: string) =>
    array === undefined ? token : `vErrors = self.ErrorList.from(${array})`,
  )
}
