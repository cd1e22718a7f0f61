import { anyText, booleanValue, duration, emptyOr, type ValueSchema } from '../syntax/values.js'

/** An option of `Metastore.create` that sets one flag. */
export interface EmbeddedOption {
  /** Its key in `MetastoreOptions`, which documents it. */
  readonly name: string
  /** `milliseconds` is a number, for a flag that takes a duration. */
  readonly type: 'string' | 'number' | 'boolean' | 'milliseconds'
}

/** What a setting is called in code. */
interface Names<Field, Option> {
  /** The field of `Configuration` that gets the value unchanged. Without it, `resolve.ts` reads the value. */
  readonly field?: Field
  readonly option?: Option
}

/** Defines a setting for flags, environment variables, the configuration file and the help. */
export interface Setting<T, Field = string, Option = EmbeddedOption> extends Names<Field, Option> {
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
  /** Whether users may write a secret into the value, so that no error quotes it. */
  readonly mayBeSecret?: boolean
}

/** Defines the settings under one heading of the help. */
export class SettingGroup {
  readonly #group: string

  constructor(heading: string) {
    this.#group = heading
  }

  setting<T, Field extends string = never, const Option extends EmbeddedOption = never>(
    definition: Omit<Setting<T, Field, Option>, 'group'>,
  ): Setting<T, Field, Option> {
    return { group: this.#group, ...definition }
  }

  boolean<Field extends string = never, const Option extends EmbeddedOption = never>(
    byDefault: boolean,
    description: string,
    names?: Names<Field, Option>,
  ): Setting<boolean, Field, Option> {
    const defaultText = String(byDefault)
    return this.setting({
      placeholder: '[boolean]',
      description,
      defaultText,
      schema: booleanValue(),
      ...names,
    })
  }

  duration(defaultText: string, description: string): Setting<number, never, never> {
    return this.setting({ placeholder: '<duration>', description, defaultText, schema: duration() })
  }

  /** An optional path. `defaultNote` describes what applies without it. */
  path(description: string, defaultNote = 'none'): Setting<string | undefined, never, never> {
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
