// The stringify of dot-properties leaves U+0080 to U+00FF unescaped, which Java misreads in UTF-8.

import { excerpt } from '../../base/encoding/quoting.js'
import { unicodeEscape } from '../export-file.js'
import { flatValue, type WriterInput } from './writer.js'

const escapes: Record<string, string> = { '\n': '\\n', '\r': '\\r', '\t': '\\t', '\f': '\\f' }

/** Writes ASCII only, so that the file means the same in ISO 8859-1 and in UTF-8. */
export function writeProperties(input: WriterInput): string {
  if (input.values.has('')) input.reject('the name after the prefix is empty', '')
  const owners = new Map<string, string>()
  const lines = [...input.values.keys()].map((key) => {
    const dotted = key.replaceAll('/', '.')
    const owner = owners.get(dotted)
    if (owner === undefined) owners.set(dotted, key)
    else input.reject(`these keys collide as ${excerpt(dotted)}`, owner, key)
    const name = escaped(dotted).replace(/[ =:#!]|^</g, '\\$&')
    return `${name}=${escaped(flatValue(input, key)).replace(/^ /, '\\ ')}\n`
  })
  return lines.join('')
}

function escaped(text: string): string {
  return text
    .replaceAll('\\', '\\\\')
    .replace(/[^ -~]/g, (character) => escapes[character] ?? unicodeEscape(character))
}
