export type Language = 'json' | 'yaml' | 'text'

/** Guesses a value's language. */
export function languageOf(text: string): Language {
  if (/^\s*[[{]/.test(text) && isJson(text)) return 'json'
  return /^(?:---|[\w.-]+:(?: .*)?)$/m.test(text.slice(0, 2000)) && text.includes('\n')
    ? 'yaml'
    : 'text'
}

/** Pretty-prints JSON. Returns undefined if it is already formatted or not JSON. */
export function tidied(text: string): string | undefined {
  if (languageOf(text) !== 'json') return undefined
  const tidy = JSON.stringify(JSON.parse(text), null, 2)
  // Avoid changing numbers that JavaScript cannot represent.
  return tidy === text || !sameNumbers(text, tidy) ? undefined : tidy
}

function isJson(text: string): boolean {
  try {
    JSON.parse(text)
    return true
  } catch {
    return false
  }
}

function sameNumbers(one: string, other: string): boolean {
  const bones = (text: string) =>
    text.replace(/"(?:[^"\\]|\\.)*"|\s+/g, (part) => (part.startsWith('"') ? '""' : ''))
  return bones(one) === bones(other)
}
