import { quote } from '../../base/encoding/quoting.js'
import { namingProblem, type Problem } from './kinds.js'

/** Some of the leased settings under the prefix of a schema, in key order. */
export interface LeasedSettings {
  readonly prefix: Buffer
  readonly keys: readonly Buffer[]
}

const maxNamedPrefixes = 20
export const maxNamedSettings = 5

/** Names the first keys, and no count, so that a search can stop after one more. */
export function describeLeasedSettings({ prefix, keys }: LeasedSettings): string {
  const names = keys.slice(0, maxNamedSettings).map((key) => quote(key.toString()))
  const more = keys.length > names.length ? ' and more' : ''
  return `the schema of ${quote(prefix.toString())} does not check these leased settings: ${names.join(', ')}${more}`
}

export function leasedSettingProblems(all: readonly LeasedSettings[]): Problem[] {
  const named = all.slice(0, maxNamedPrefixes).map((each) =>
    namingProblem('leased-setting', describeLeasedSettings(each), {
      maskedDetail: 'a prefix that you may not read has leased settings under its schema',
      prefixBase64: each.prefix.toString('base64'),
    }),
  )
  if (all.length === named.length) return named
  const more = `and ${all.length - named.length} more prefixes`
  return [...named, namingProblem('leased-setting', more, { maskedDetail: more })]
}
