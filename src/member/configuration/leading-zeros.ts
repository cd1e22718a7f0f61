// An integer with a leading zero is octal, as in etcd. Releases before 0.3.0 read it as decimal.

import type { Setting } from './settings/setting.js'
import { type RawValue, type RawValues, type SettingName, settings } from './settings/settings.js'
import { readValue } from './syntax/values.js'

/** Whether the text is a different number in octal than in decimal. */
export function isAmbiguousInteger(text: string): boolean {
  return /^0+[1-7][0-7]{1,20}$/.test(text)
}

export function octalWarning({ origin, text }: RawValue): string {
  const [octal, decimal] = [BigInt(`0o${text}`), BigInt(text)]
  return `${origin}: ${text} is octal for ${octal}, as in etcd; if you mean ${decimal}, remove the leading zero`
}

/**
 * Calls `resolve` with the values as given, and if it throws, with their integers in decimal. They
 * switch together because settings constrain each other, and no release mixed the two readings.
 */
export function resolveLeadingZeros<T extends { readonly warnings: readonly string[] }>(
  given: RawValues,
  resolve: (values: RawValues) => T,
): T {
  const ambiguous = [...given].filter(
    ([name, { text }]) => isAmbiguousInteger(text) && isNumber(name, text),
  )
  const attempt = (values: RawValues, warning: (raw: RawValue) => string): T => {
    const result = resolve(values)
    return {
      ...result,
      warnings: [...ambiguous.map(([, raw]) => warning(raw)), ...result.warnings],
    }
  }
  try {
    return attempt(given, octalWarning)
  } catch (error) {
    if (ambiguous.length === 0) throw error
    const decimal = new Map(given)
    for (const [name, raw] of ambiguous) decimal.set(name, { ...raw, text: `${BigInt(raw.text)}` })
    try {
      return attempt(decimal, decimalWarning)
    } catch {
      throw error
    }
  }
}

function decimalWarning({ origin, text }: RawValue): string {
  return `${origin}: reading ${text} as decimal ${BigInt(text)}, because the settings are invalid in octal; remove the leading zero`
}

function isNumber(name: SettingName, text: string): boolean {
  const { schema }: Setting<unknown> = settings[name]
  const read = readValue(schema, text)
  return 'value' in read && typeof read.value === 'number'
}
