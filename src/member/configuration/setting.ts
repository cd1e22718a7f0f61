import type { ValueSchema } from './values.js'

/** Defines a setting for flags, environment variables, the configuration file and the help. */
export interface Setting<T> {
  /** The heading in the help. */
  readonly group: string
  /** The placeholder for the value in the help. */
  readonly placeholder: string
  readonly description: string
  /** Used when no value is given. It is checked like any other value. */
  readonly defaultText: string
  /** Describes the default in the help, in place of `defaultText`. */
  readonly defaultNote?: string
  readonly schema: ValueSchema<T>
  /** Unit of a bare number in a configuration file, if etcd defines one. */
  readonly fileNumberUnit?: string
  /** Whether a configuration file may contain a list of values. */
  readonly isList?: boolean
}

export function setting<T>(definition: Setting<T>): Setting<T> {
  return definition
}
