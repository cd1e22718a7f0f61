import { inspect } from 'node:util'
import { textBytes } from '../values.js'

export const maxPartitions = 10_000

/** @throws TypeError unless `value` is undefined or `holds` */
export function checkArgument(
  name: string,
  value: unknown,
  expected: string,
  holds: boolean,
): void {
  if (value === undefined || holds) return
  const given = inspect(value, { depth: 0, maxStringLength: 50, maxArrayLength: 10 })
  throw new TypeError(`${name} must be ${expected}, not ${given}`)
}

/** @throws TypeError unless `value` is undefined or an integer from `min` to `max` */
export function checkInteger(
  name: string,
  value: number | undefined,
  min: number,
  max = Number.MAX_SAFE_INTEGER,
): void {
  const range = max === Number.MAX_SAFE_INTEGER ? `of at least ${min}` : `from ${min} to ${max}`
  const holds = Number.isInteger(value) && Number(value) >= min && Number(value) <= max
  checkArgument(name, value, `an integer ${range}`, holds)
}

/** The server checks which characters a topic name may contain. */
export function checkName(name: string, what = 'the topic name'): void {
  if (textBytes(name, what).length === 0) throw new TypeError(`${what} must not be empty`)
}
