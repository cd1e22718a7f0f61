import { scaleBytes } from '../../base/encoding/byte-units.js'

const count = new Intl.NumberFormat('en')
const short = new Intl.NumberFormat('en', { maximumSignificantDigits: 3 })

export function formatCount(value: number | string = 0): string {
  return count.format(Number(value))
}

export function formatRate(value: number): string {
  return value >= 1000 ? count.format(Math.round(value)) : short.format(value)
}

export function formatBytes(bytes: number): string {
  const { value, unit } = scaleBytes(bytes)
  return `${short.format(value)} ${unit}`
}

export function formatMs(value: number): string {
  return value < 1 ? `${short.format(value * 1000)} µs` : `${short.format(value)} ms`
}

/** Formats a member or lease ID like etcdctl. */
export function formatId(id: string): string {
  return BigInt.asUintN(64, BigInt(id)).toString(16)
}

/** Formats a count with a noun that has a regular plural, such as `1,200 keys`. */
export function formatCounted(value: number, noun: string): string {
  return `${formatCount(value)} ${noun}${value === 1 ? '' : 's'}`
}
