import { quote } from '../../../base/encoding/quoting.js'
import { configurationError } from '../../../base/errors/errors.js'
import type { Validity } from '../../../net/tls/certificates.js'

const dayMs = 86_400_000

/** The validity of a CA, and the longest of any other certificate. */
export const caDays = 3650

/** Starts a day early, so that a machine with a slow clock or a wrong time zone accepts it. */
export function validityFor(days: number, nowMs: number): Validity {
  return { notBefore: new Date(nowMs - dayMs), notAfter: new Date(nowMs + days * dayMs) }
}

/** Parses `--days`. */
export function parseDays(text = '365'): number {
  if (/^[1-9]\d*$/.test(text) && Number(text) <= caDays) return Number(text)
  throw configurationError(`--days: must be an integer from 1 to ${caDays}, not ${quote(text)}`)
}

export function dateOf(time: Date): string {
  return time.toISOString().slice(0, 10)
}
