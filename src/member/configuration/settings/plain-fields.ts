import { type SettingName, type SettingValues, settingNames, settings } from './settings.js'

type FieldOf<Name extends SettingName> = NonNullable<(typeof settings)[Name]['field']>

/** The value of each setting whose row names a field. */
export type PlainFields = { readonly [Name in SettingName as FieldOf<Name>]: SettingValues[Name] }

export function plainFields(values: SettingValues): PlainFields {
  const entries = settingNames.flatMap((name) => {
    const { field } = settings[name]
    return field === undefined ? [] : [[field, values[name]]]
  })
  return Object.fromEntries(entries)
}
