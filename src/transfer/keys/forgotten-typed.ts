import type { KeyProblem } from './key-problems.js'
import { parseSetting } from './setting-value.js'

/**
 * Names the values that keep their JSON quotes if they are read as plain text. A typed import
 * stores only JSON, so a few quoted values among plain text are taken to be meant.
 */
export function forgottenTyped(
  values: Iterable<readonly [key: string, text: string]>,
  hint = 'add --typed',
): KeyProblem[] {
  const keys: string[] = []
  let plain = 0
  for (const [key, text] of values) {
    if (parseSetting(text) === text) plain++
    else if (text.startsWith('"')) keys.push(key)
  }
  const reason = `the JSON quotes stay in the value; if it was imported with --typed, ${hint}`
  return keys.length > plain ? [{ keys, reason }] : []
}
