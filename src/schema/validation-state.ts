// What the keywords share with the caller of a validator. Validation is synchronous.

export type Fields = Record<string, unknown>

/** Stands for a value with a reference, which only the instance knows. */
export const deferred = Symbol('deferred')

interface Place {
  readonly parent: Fields
  readonly name: string
}

function initialState() {
  return {
    /** Whether a deferred value satisfies a schema. It does not where that would be a violation, as under `not`. */
    isLenient: true,
    /** How often a verdict has rested on a deferred value. */
    assumptions: 0,
    /** Whether the data may have large integers or deferred values. */
    hasRereadValues: false,
    /** The large integers of which the schema has asked for a string. */
    wantedAsText: [] as Place[],
  }
}

export const validation = initialState()

export function resetValidation(): void {
  Object.assign(validation, initialState())
}

/** Returns the verdict on a deferred value. */
export function assume(): boolean {
  validation.assumptions++
  return validation.isLenient
}
