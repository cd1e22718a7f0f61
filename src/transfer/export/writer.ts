import { untypedText } from '../keys/index.js'

export interface WriterInput {
  /** The stored text of each key, without the prefix. */
  readonly values: ReadonlyMap<string, string>
  readonly isTyped: boolean
  /** Fails the export. The writer carries on, so that one error can name every key. */
  reject(reason: string, ...keys: readonly string[]): void
  warn(reason: string, ...keys: readonly string[]): void
}

export type Writer = (input: WriterInput) => string

/** The value of a key in a format that has only strings. */
export function flatValue(input: WriterInput, key: string): string {
  const stored = input.values.get(key) ?? ''
  return input.isTyped ? checkedText(input, key, untypedText(stored)) : stored
}

/** JSON's escapes can spell strings that are not Unicode text. */
export function checkedText(input: WriterInput, key: string, text: string): string {
  if (/\p{Surrogate}/u.test(text)) input.reject('a string contains an unpaired surrogate', key)
  return text
}
