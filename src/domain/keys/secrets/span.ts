/** A secret within a value. */
export interface Span {
  readonly start: number
  readonly end: number
  /** The field's name, which pairs the secrets of two versions. */
  readonly name: string
  /** Whether the mask needs quotes to keep JSON valid. */
  readonly isJson?: boolean
}
