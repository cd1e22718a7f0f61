// Ajv has no option that limits its errors. It builds one for each invalid item and each failed
// branch, even for valid data under `contains`, so its code is given a list that mostly counts.

import type { ErrorObject } from 'ajv'

const maxKept = 200

/** Stands in for the array of errors in Ajv's code, whose verdicts depend only on its length. */
export class ErrorList {
  /** The first errors. */
  readonly #kept: ErrorObject[] = []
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

  push(error: ErrorObject): void {
    if (this.#length++ < maxKept) this.#kept.push(error)
    else if (isSummary(error)) this.#droppedSummaries++
  }

  /** Appends in place, since Ajv has no further use for either list. */
  concat(errors: ErrorList | readonly ErrorObject[]): this {
    if (errors instanceof ErrorList) {
      this.concat(errors.#kept)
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
function isSummary({ keyword }: ErrorObject): boolean {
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
