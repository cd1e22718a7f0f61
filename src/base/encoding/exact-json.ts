// JSON whose large numbers are doubles, while their parents remember the digits.

/** A symbol, so that it survives a spread and is no field. */
const spellings = Symbol('spellings')

interface Parent {
  [spellings]?: Map<string, string>
}

/** Matches all JSON with a large number, and some without. */
export const mayHaveLargeNumber = /\d{16}|\d[eE]/
const maxExponent = 1000
const { rawJSON } = JSON as JSON & { rawJSON(text: string): unknown }

/** Whether the double may stand for more than one integer. */
export function isLarge(value: unknown): value is number {
  return typeof value === 'number' && Math.abs(value) > Number.MAX_SAFE_INTEGER
}

/** A number that overflows a double becomes the largest one. @throws SyntaxError */
export function parseExactJson(text: string): unknown {
  if (!mayHaveLargeNumber.test(text)) return JSON.parse(text)
  return JSON.parse(text, function (this: object, name, value, context?: { source?: string }) {
    if (!isLarge(value)) return value
    setSpelling(this, name, context?.source)
    return Number.isFinite(value) ? value : Math.sign(value) * Number.MAX_VALUE
  })
}

/** Only `JSON.stringify` can use the large numbers in the result. */
export function parsePrintableJson(text: string): unknown {
  return JSON.parse(text, (_name, value, context?: { source?: string }) =>
    isLarge(value) && context?.source ? rawJSON(context.source) : value,
  )
}

export function stringifyExactJson(document: unknown): string {
  return JSON.stringify(document, function (this: object, name, value) {
    const spelling = isLarge(value) ? spellingAt(this, name) : undefined
    return spelling === undefined ? value : rawJSON(spelling)
  })
}

export function spellingAt(parent: object | undefined, name: PropertyKey): string | undefined {
  return (parent as Parent | undefined)?.[spellings]?.get(String(name))
}

export function setSpelling(parent: Parent, name: string, spelling: string | undefined): void {
  if (spelling === undefined) return
  parent[spellings] ??= new Map()
  parent[spellings].set(name, spelling)
}

/** Returns a large integer as it was written, and any other number as it is. */
export function exactAt(
  value: number,
  parent: object | undefined,
  name: PropertyKey,
): number | bigint {
  if (!isLarge(value) || !Number.isFinite(value)) return value
  const [mantissa, exponent = 0] = spellingAt(parent, name)?.split(/e/i) ?? []
  if (mantissa === undefined) return BigInt(value)
  const [whole = '', fraction = ''] = mantissa.split('.')
  const zeros = Math.min(Number(exponent), maxExponent) - fraction.length
  const digits = BigInt(whole + fraction)
  return zeros < 0 ? digits / 10n ** BigInt(-zeros) : digits * 10n ** BigInt(zeros)
}
