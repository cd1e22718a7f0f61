import type { FuncKeywordDefinition } from 'ajv'
import { exactAt } from '../base/encoding/exact-json.js'

/**
 * Replaces Ajv's keyword, which divides doubles. Without a tolerance, that rejects 0.3 for 0.1, and
 * with one it accepts 1048577 for 1048576.
 */
export const multipleOf: FuncKeywordDefinition = {
  keyword: 'multipleOf',
  type: 'number',
  schemaType: 'number',
  errors: false,
  error: { message: ({ schema }) => `must be multiple of ${schema}` },
  validate: (divisor: number, value: number, parentSchema, place) => {
    if (divisor === 0 || ![divisor, value].every(Number.isFinite)) return false
    const a = decimalOf(exactAt(value, place?.parentData, place?.parentDataProperty ?? ''))
    const b = decimalOf(exactAt(divisor, parentSchema, 'multipleOf'))
    const unit = Math.min(a.exponent, b.exponent)
    const inUnits = ({ digits, exponent }: Decimal) => digits * 10n ** BigInt(exponent - unit)
    return inUnits(a) % inUnits(b) === 0n
  },
}

/** The number `digits` × 10^`exponent`. */
interface Decimal {
  readonly digits: bigint
  readonly exponent: number
}

/** Returns the shortest decimal that reads as this double. */
function decimalOf(value: number | bigint): Decimal {
  if (typeof value === 'bigint') return { digits: value, exponent: 0 }
  const [mantissa = '', exponent] = value.toExponential().split('e')
  const [whole, fraction = ''] = mantissa.split('.')
  return { digits: BigInt(whole + fraction), exponent: Number(exponent) - fraction.length }
}
