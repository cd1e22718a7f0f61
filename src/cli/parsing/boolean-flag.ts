import * as v from 'valibot'
import { quote } from '../../base/encoding/quoting.js'
import { configurationError } from '../../base/errors/errors.js'
import { booleanValue } from '../../member/configuration/syntax/values.js'

/** Reads a `[boolean]` flag that is on unless it is set to false. */
export function isOnByDefault(name: string, text = 'true'): boolean {
  const { success, output } = v.safeParse(booleanValue(), text)
  if (success) return output
  throw configurationError(`--${name}: must be true or false, not ${quote(text)}`)
}
