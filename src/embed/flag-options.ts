import * as v from 'valibot'
import { type SettingName, settingNames, settings } from '../member/configuration/index.js'

/** A setting, the option it comes from, and its text. */
export type OptionText = readonly [SettingName, string, string | undefined]

type Option = NonNullable<(typeof settings)[SettingName]['option']>

const schemaOfType = {
  string: v.optional(v.string()),
  number: v.optional(v.number()),
  boolean: v.optional(v.boolean()),
  milliseconds: v.optional(v.number()),
}

type Schemas = { readonly [Each in Option as Each['name']]: (typeof schemaOfType)[Each['type']] }

/** The embedded options that the rows of the settings name. */
export type FlagOptions = { readonly [Name in keyof Schemas]?: v.InferOutput<Schemas[Name]> }

const rows = settingNames.flatMap((flag) => {
  const { option } = settings[flag]
  return option === undefined ? [] : [{ flag, ...option }]
})

/** Checks only each option's type. Its value is checked as the flag's text. */
export const flagOptionSchemas = Object.fromEntries(
  rows.map(({ name, type }) => [name, schemaOfType[type]]),
) as Schemas

export function flagOptionTexts(options: FlagOptions): OptionText[] {
  return rows.map(({ flag, name, type }) => {
    const value = options[name]
    const unit = type === 'milliseconds' ? 'ms' : ''
    return [flag, name, value === undefined ? undefined : `${value}${unit}`]
  })
}
