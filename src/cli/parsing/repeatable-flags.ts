import type { Option } from 'commander'
import type { Subcommand } from './command-definition.js'

/** No argument can contain it. */
const separator = '\0'

export function repeatable(option: Option): Option {
  return option.argParser((value, earlier?: string) =>
    earlier === undefined ? value : earlier + separator + value,
  )
}

/** Returns the values of a repeatable flag, in order. */
export function valuesOf({ flags }: Subcommand, name: string): string[] {
  return flags.get(name)?.split(separator) ?? []
}
