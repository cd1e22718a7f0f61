/** Go's syntax for booleans, numbers and durations, which etcd's flags use. */

/** Parses `1`, `t`, `T`, `true`, `TRUE`, `True` and their opposites. */
export function parseGoBoolean(text: string): boolean | undefined {
  if (/^(1|t|T|true|TRUE|True)$/.test(text)) return true
  return /^(0|f|F|false|FALSE|False)$/.test(text) ? false : undefined
}

const integerPattern =
  /^([+-]?)(0[xX](?:_?[0-9a-fA-F])+|0[bB](?:_?[01])+|0[oO]?(?:_?[0-7])+|0|[1-9](?:_?[0-9])*)$/
/** Long enough for a 64-bit binary literal with a separator after every digit. */
const maxIntegerLength = 140

/** Parses `1000`, `+1_000`, `0x3e8`, `0o1750`, `01750` or `0b1111101000`. */
export function parseGoInteger(text: string): bigint | undefined {
  const [, sign, digits] = (text.length <= maxIntegerLength && integerPattern.exec(text)) || []
  if (digits === undefined) return undefined
  const value = BigInt(digits.replaceAll('_', '').replace(/^0(?=[0-7])/, '0o'))
  return sign === '-' ? -value : value
}

const nanosecondsPerUnit: Readonly<Record<string, number>> = {
  ns: 1,
  us: 1e3,
  '\u00b5s': 1e3,
  '\u03bcs': 1e3,
  ms: 1e6,
  s: 1e9,
  m: 60e9,
  h: 3600e9,
}

/** Parses `1h30m`, `.5s`, `-2m` or `0`, and returns milliseconds. */
export function parseGoDuration(text: string): number | undefined {
  const unsigned = text.replace(/^[+-]/, '')
  if (unsigned === '0') return 0
  const term = /([0-9]+(?:\.[0-9]*)?|\.[0-9]+)(ns|[u\u00b5\u03bcm]?s|m|h)/y
  let nanoseconds = 0
  do {
    const [, amount, unit = ''] = term.exec(unsigned) ?? []
    if (amount === undefined) return undefined
    nanoseconds += Number(amount) * (nanosecondsPerUnit[unit] ?? Number.NaN)
  } while (term.lastIndex < unsigned.length)
  return (text.startsWith('-') ? 0 - nanoseconds : nanoseconds) / 1e6
}
