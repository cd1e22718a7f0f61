import { anyText, booleanValue, duration, emptyOr, type ValueSchema } from '../syntax/values.js'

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

/** Defines the settings under one heading of the help. */
export class SettingGroup {
  readonly #group: string

  constructor(heading: string) {
    this.#group = heading
  }

  setting<T>(definition: Omit<Setting<T>, 'group'>): Setting<T> {
    return { group: this.#group, ...definition }
  }

  boolean(byDefault: boolean, description: string): Setting<boolean> {
    const defaultText = String(byDefault)
    return this.setting({
      placeholder: '[boolean]',
      description,
      defaultText,
      schema: booleanValue(),
    })
  }

  duration(defaultText: string, description: string): Setting<number> {
    return this.setting({ placeholder: '<duration>', description, defaultText, schema: duration() })
  }

  /** An optional path. `defaultNote` describes what applies without it. */
  path(description: string, defaultNote = 'none'): Setting<string | undefined> {
    const schema = emptyOr(anyText())
    return this.setting({
      placeholder: '<path>',
      description,
      defaultText: '',
      defaultNote,
      schema,
    })
  }
}
