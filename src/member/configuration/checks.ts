import * as v from 'valibot'
import { quote } from '../../base/encoding/quoting.js'
import { configurationError } from '../../base/errors/errors.js'
import { redactUrl } from '../../base/network/redact-url.js'
import type { CompactionRetention } from '../../store/index.js'
import type { Setting } from './settings/setting.js'
import {
  type RawValues,
  type SettingName,
  type SettingValues,
  settingNames,
  settings,
} from './settings/settings.js'
import { readValue, retention, type ValueSchema } from './syntax/values.js'

/** Validates all settings and collects the errors, so that users see them all at once. */
export class Checks {
  /** Invalid values are replaced by their defaults. */
  readonly values: SettingValues
  readonly warnings: string[] = []
  /** The setting of each warning that says that it has no effect. */
  readonly ineffective = new Map<string, SettingName>()
  readonly #raw: RawValues
  readonly #problems: string[]
  readonly #notes: readonly string[]
  readonly #wrong = new Set<SettingName>()

  /** `notes` follow the problems, if there are any, because they may explain them. */
  constructor(raw: RawValues, problems: readonly string[], notes: readonly string[] = []) {
    this.#raw = raw
    this.#notes = notes
    this.#problems = [...problems]
    const checked = settingNames.map((name) => {
      const { schema, defaultText }: Setting<unknown> = settings[name]
      const fallback = () => v.parse(schema, defaultText)
      return [name, this.#read(name, schema, defaultText, fallback)] as const
    })
    this.values = Object.fromEntries(checked) as SettingValues
  }

  /** Validates a setting against `others`, unless one of them is already invalid. */
  compare(
    name: SettingName,
    others: readonly SettingName[],
    problemOf: () => string | undefined,
  ): void {
    if ([name, ...others].some((each) => this.#wrong.has(each))) return
    const problem = problemOf()
    if (problem !== undefined) this.#add(name, problem)
  }

  /** Returns the flag, variable or file key that set the value. Defaults to the flag name. */
  originOf(name: SettingName): string {
    return this.#raw.get(name)?.origin ?? `--${name}`
  }

  /** The unit depends on `auto-compaction-mode`. */
  readRetention(): CompactionRetention | undefined {
    const name = 'auto-compaction-retention'
    if (this.values[name] === '' || this.#wrong.has('auto-compaction-mode')) return undefined
    const schema = retention(this.values['auto-compaction-mode'])
    return this.#read(name, schema, this.values[name], () => undefined)
  }

  /** @throws MetastoreError `configuration-invalid` if any setting is invalid */
  throwProblems(): void {
    if (this.#problems.length === 0) return
    throw configurationError([...this.#problems, ...this.#notes].join('\n'))
  }

  #read<T>(name: SettingName, schema: ValueSchema<T>, defaultText: string, fallback: () => T): T {
    const text = this.#raw.get(name)?.text ?? defaultText
    const read = readValue(schema, text)
    if ('value' in read) return read.value
    const { mayBeSecret }: Setting<unknown> = settings[name]
    this.#add(name, mayBeSecret ? read.problem : `${read.problem}, not ${quote(redactUrl(text))}`)
    return fallback()
  }

  #add(name: SettingName, problem: string): void {
    this.#wrong.add(name)
    this.#problems.push(`${this.originOf(name)}: ${problem}`)
  }

  warnOfNoEffect(name: SettingName, text: string): void {
    const warning = `${this.originOf(name)}: ${text}`
    this.warnings.push(warning)
    this.ineffective.set(warning, name)
  }
}
