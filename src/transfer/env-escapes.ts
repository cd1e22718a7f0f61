// Reads the escapes of a .env value, and keeps its literal text from becoming a reference.

import { escapeDollars } from './keys/index.js'

const controls: Record<string, string> = { n: '\n', r: '\r', t: '\t', '\n': '' }
const inDoubleQuotes = /\\([nrt\n"\\$`])/g
const outsideQuotes = /\\(\\|\$(?=\{))/g

export function unescapeQuoted(written: string): string {
  return written.replace(inDoubleQuotes, (_, code: string) => controls[code] ?? code)
}

/**
 * Returns the text from which an expansion makes what sh reads, or undefined if the value has no
 * quoted or escaped text that an expansion would change.
 * @param mark the quote around `written`, if it has one
 */
export function escapedForExpansion(written: string, mark?: string): string | undefined {
  if (!/\$\$\{|\$\{[A-Za-z_]|\\\$/.test(written)) return undefined
  if (mark === "'" || mark === '`') return ifChanged(written, () => true)
  const isLiteral = new Uint8Array(written.length)
  let removed = 0
  const text = written.replace(mark ? inDoubleQuotes : outsideQuotes, (all, code: string, at) => {
    const character = !mark && code === '\\' ? all : (controls[code] ?? code)
    if (code === '$') isLiteral[at - removed] = 1
    removed += all.length - character.length
    return character
  })
  return ifChanged(text, (offset) => isLiteral[offset] === 1)
}

function ifChanged(text: string, isLiteral: (offset: number) => boolean): string | undefined {
  const escaped = escapeDollars(text, isLiteral)
  return escaped === text ? undefined : escaped
}
