import type { FlatOptions } from '../keys/index.js'

/** The only program that reads a .env file. Undefined means any of sh, Docker Compose and Node. */
export type EnvReader = 'sh' | 'compose' | undefined

export interface WriterInput extends FlatOptions {
  readonly reader: EnvReader
  /** The stored text of each key, without the prefix. */
  readonly values: ReadonlyMap<string, string>
  /** Whether to warn of settings that need a name style. */
  readonly suggestsNames: boolean
  /** Fails the export. The writer carries on, so that one error can name every key. */
  reject(reason: string, ...keys: readonly string[]): void
  warn(reason: string, ...keys: readonly string[]): void
}

export type Writer = (input: WriterInput) => string

/** JSON's escapes can spell strings that are not Unicode text. */
export function checkedText(input: WriterInput, key: string, text: string): string {
  if (/\p{Surrogate}/u.test(text)) input.reject('a string contains an unpaired surrogate', key)
  return text
}
