// Finds `${NAME}`, `${NAME:-default}` and `$${` in a value. Any other `$` is text.

import { isJson, type NameStyle } from './flat-settings.js'

export interface Reference {
  readonly written: string
  readonly name: string
  readonly fallback: string | undefined
  /** Its default starts another reference, so `written` ends there. */
  readonly isNested: boolean
}

/** A default ends at the next `${` at the latest, so that unclosed ones take linear time. */
const syntaxWith = (nameCharacters: string): RegExp =>
  new RegExp(String.raw`\$\$\{|\$\{([A-Za-z_][${nameCharacters}]*)(?:\}|:-([^}]*?)(\}|\$\{))`, 'g')

const plainSyntax = syntaxWith(String.raw`\w`)
const punctuatedSyntax = syntaxWith(String.raw`\w.-`)

/** Where no variable has a dot, a placeholder of the program's own, such as `${a.b}`, is text. */
function syntaxOf(names: NameStyle): RegExp {
  return names === 'keep' || names === 'dotnet' ? punctuatedSyntax : plainSyntax
}

/** A string, and the colon that makes it the name of a field. */
const jsonStrings = /"[^"\\]*(?:\\.[^"\\]*)*"(\s*:)?/g

/**
 * Replaces each reference once, and `$${` with `${`. JSON stays JSON of the same shape: only its
 * string values change, and the replacements are escaped.
 */
export function replaceReferences(
  value: string,
  names: NameStyle,
  replacement: (reference: Reference) => string,
): string {
  const inText = (text: string): string =>
    text.replace(syntaxOf(names), (written, name?: string, fallback?: string, end?: string) =>
      name === undefined ? '${' : replacement({ written, name, fallback, isNested: end === '${' }),
    )
  if (!/^\s*["[{]/.test(value) || !isJson(value)) return inText(value)
  return value.replace(jsonStrings, (token, colon?: string) => {
    if (colon !== undefined) return token
    const text: string = JSON.parse(token)
    const replaced = inText(text)
    return replaced === text ? token : JSON.stringify(replaced)
  })
}

/** Returns the reference that makes up the whole value, if one does. */
export function loneReference(value: string, names: NameStyle): Reference | undefined {
  let lone: Reference | undefined
  replaceReferences(value, names, (reference) => {
    if (reference.written === value) lone = reference
    return ''
  })
  return lone
}
