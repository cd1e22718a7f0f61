export type Values<Name extends string> = Readonly<Record<Name, string>>

/** The destructured commands of a remedy. None has more than four. */
type Commands = readonly [string, string, string, string]

/**
 * Both functions only interpolate, and each value fits on one line: tests call them with
 * wildcards to find the remedy in what was printed. Choose between texts at the call site.
 */
interface Wording<Name extends string> {
  /** The commands or flags that the user is told to run. */
  readonly commands?: (values: Values<Name>) => readonly string[]
  readonly text: (commands: Commands, values: Values<Name>) => string
}

/** What the user can do about a problem or an error. `Name` lists the values that it prints. */
export interface Remedy<Name extends string> extends Wording<Name> {
  readonly isDestructive: boolean
}

/** Declares a remedy that restores, forces, replaces, removes or deletes. A test must follow it. */
export function destructive<Name extends string = never>(wording: Wording<Name>): Remedy<Name> {
  return { ...wording, isDestructive: true }
}

/** Declares a remedy that cannot destroy data. */
export function safe<Name extends string = never>(wording: Wording<Name>): Remedy<Name> {
  return { ...wording, isDestructive: false }
}

export function textOf(remedy: Remedy<string>, values: Values<string>): string {
  return remedy.text((remedy.commands?.(values) ?? []) as Commands, values)
}
