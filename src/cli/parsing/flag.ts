// Declares flags whose names and value types are known to the compiler.

import { Option } from 'commander'

export type FlagValue = boolean | string | readonly string[] | undefined

export interface Flag<Name extends string = string, Value = FlagValue> extends Option {
  name(): Name
  /** The value when the flag is absent. */
  readonly absent: Value
}

/** The values of a list of flags, by name. Every flag has a property, even if it is absent. */
export type FlagValues<Flags extends readonly Option[]> = {
  readonly [Each in Extract<Flags[number], Flag> as ReturnType<Each['name']>]: Each['absent']
}

type FlagOf<Syntax> = Syntax extends `${string}--${infer Name} ${string}`
  ? Flag<Name, string | undefined>
  : Syntax extends `${string}--${infer Name}`
    ? Flag<Name, boolean>
    : never

/** Declares a switch, such as `--json`, or a flag with a value, such as `--limit <number>`. */
export function flag<const Syntax extends string>(
  syntax: Syntax,
  description: string,
): FlagOf<Syntax> {
  const option = new Option(syntax, description)
  // Commander would read `--no-atomic` as the opposite of another flag.
  option.negate = false
  return Object.assign(option, { absent: option.isBoolean() ? false : undefined }) as FlagOf<Syntax>
}

/** Collects every value of a flag, in order. Otherwise the last one wins. */
export function repeatable<Name extends string>(
  single: Flag<Name, string | undefined>,
): Flag<Name, readonly string[]> {
  single.argParser((value, earlier: readonly string[] = []) => [...earlier, value])
  return Object.assign(single, { absent: [] as readonly string[] })
}

/** Converts what commander has parsed to the flag's declared type. */
export function valueOfFlag(option: Option | Flag, parsed: FlagValue): FlagValue {
  if (parsed === undefined) return 'absent' in option ? option.absent : undefined
  return option.optional ? String(parsed) : parsed
}

export function isGiven(value: FlagValue): boolean {
  return typeof value === 'object' ? value.length > 0 : value !== undefined && value !== false
}

const choices = new WeakMap<Option, readonly string[]>()

/** Declares the values that the shell completes. The command's handler validates the value. */
export function withChoices<T extends Option>(option: T, values: readonly string[]): T {
  choices.set(option, values)
  return option
}

export const choicesOf = (option: Option): readonly string[] => choices.get(option) ?? []
