// The stringify of dot-properties leaves U+0080 to U+00FF unescaped, which Java misreads in UTF-8.

import { excerpt } from '../../base/encoding/quoting.js'
import { unicodeEscape } from '../export-file.js'
import { depthProblem, flatSettings, isStructure, propertyName } from '../keys/index.js'
import { checkedText, type WriterInput } from './writer.js'

const escapes: Record<string, string> = { '\n': '\\n', '\r': '\\r', '\t': '\\t', '\f': '\\f' }

/** Writes ASCII only, so that the file means the same in ISO 8859-1 and in UTF-8. */
export function writeProperties(input: WriterInput): string {
  if (input.values.has('')) input.reject('the name after the prefix is empty', '')
  const owners = new Map<string, string>()
  const lines: string[] = []
  for (const [key, stored] of input.values) {
    if (input.suggestsNames && input.names === undefined && isStructure(stored)) {
      input.warn(
        'Spring misreads a list in JSON; pass --names spring, or --names keep for JSON',
        key,
      )
    }
    for (const setting of flatSettings(stored, input)) {
      const [path, text] = setting
      const problem = depthProblem(setting)
      if (problem !== undefined) input.reject(problem, key)
      const dotted = propertyName(key) + path.map(springStep).join('')
      const owner = owners.get(dotted)
      if (owner === undefined) owners.set(dotted, key)
      else input.reject(`these keys collide as ${excerpt(dotted)}`, owner, key)
      const name = escaped(dotted).replace(/[ =:#!]|^</g, '\\$&')
      lines.push(`${name}=${escaped(checkedText(input, key, text)).replace(/^ /, '\\ ')}\n`)
    }
  }
  return lines.join('')
}

/** Outside brackets, Spring drops other characters from the key of a map. */
function springStep(step: string | number): string {
  if (typeof step === 'string' && /^[\w.-]+$/.test(step)) return `.${step}`
  return /^\[.*\]$/.test(`${step}`) ? `${step}` : `[${step}]`
}

function escaped(text: string): string {
  return text
    .replaceAll('\\', '\\\\')
    .replace(/[^ -~]/g, (character) => escapes[character] ?? unicodeEscape(character))
}
