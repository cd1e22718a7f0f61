/** Spares most text the cost of an exception. */
const jsonStart = /^\s*(?:["[{\d-]|true|false|null)/
export const stringOrNumber = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*/g

/**
 * Parses a value that is valid JSON, and returns any other as it is. An integer that a double would
 * round, or a number that overflows it, becomes a string of the same spelling.
 */
export function parseSetting(text: string): unknown {
  if (!jsonStart.test(text)) return text
  try {
    const value: unknown = JSON.parse(text)
    return /\d{16}|\d[eE]/.test(text)
      ? JSON.parse(text.replace(stringOrNumber, quoteInexact))
      : value
  } catch {
    return text
  }
}

function quoteInexact(token: string): string {
  if (token.startsWith('"')) return token
  const fits = /^-?\d+$/.test(token) ? Number.isSafeInteger : Number.isFinite
  return fits(Number(token)) ? token : `"${token}"`
}
