import type { ErrorCode } from '../../../base/errors/error-catalogue.js'
import { hasCode } from '../../../base/errors/errors.js'

/** Returns a rejection handler that turns these errors into undefined. */
export function ignoring(...codes: readonly ErrorCode[]): (error: unknown) => undefined {
  return (error) => {
    if (!hasCode(error, ...codes)) throw error
  }
}
