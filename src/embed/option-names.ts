import { MetastoreError } from '../base/errors/errors.js'
import type { LogFields, Logger } from '../base/logging/logger.js'
import { isSettingName, type RawValue, type SettingName } from '../member/configuration/index.js'
import { settingOption } from './settings-option.js'

/** Quoted input, and commands for the shell, whose flags must stay flags. */
const verbatim = /"(?:[^"\\\n]|\\.)*"|(?<![\w./-])(?:metastore|etcdctl|etcdutl) [a-z][^`\n]*/
/** A flag, and the value that a remedy gives it. */
const flag =
  /(?<![^\s(`])--([a-z][a-z-]*)(?:(?:=|(?<=(?:with|use) --replace) )('[^']*'|[^\s,;`]*\w))?/
const verbatimOrFlag = new RegExp(`${verbatim.source}|${flag.source}`, 'g')

/** Rewrites a member's messages, which name flags, to name the options of `Metastore.create`. */
export class OptionNames {
  readonly #given: ReadonlyMap<SettingName, RawValue>

  constructor(given: ReadonlyMap<SettingName, RawValue> = new Map()) {
    this.#given = given
  }

  inText(text: string): string {
    return text.replace(verbatimOrFlag, (match, name = '', value?: string) => {
      if (!isSettingName(name)) return match
      if (value === undefined) return this.#given.get(name)?.origin ?? settingOption(name)
      const isLiteral = /^('|true$|false$)/.test(value)
      return `settings: { '${name}': ${isLiteral ? value : `'${value}'`} }`
    })
  }

  inError<Thrown>(error: Thrown): Thrown | MetastoreError {
    if (!(error instanceof MetastoreError)) return error
    const message = this.inText(error.message)
    // As options, the original passes on its `cause` and `detail`.
    return message === error.message ? error : new MetastoreError(error.code, message, error)
  }

  inLog(logger: Logger): Logger {
    const method =
      (level: Exclude<keyof Logger, 'with'>) => (message: string, fields?: LogFields) =>
        logger[level](this.inText(message), fields && this.#inFields(fields))
    return {
      debug: method('debug'),
      info: method('info'),
      warn: method('warn'),
      error: method('error'),
      fatal: method('fatal'),
      with: (fields) => this.inLog(logger.with(fields)),
    }
  }

  #inFields(fields: LogFields): LogFields {
    const { hint, error } = fields
    return {
      ...fields,
      ...(typeof hint === 'string' && { hint: this.inText(hint) }),
      ...(error !== undefined && { error: this.inError(error) }),
    }
  }
}
