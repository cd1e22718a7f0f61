import { isError } from '../runtime/realm.js'
import { type ErrorCode, errorCatalogue, type StatusName } from './error-catalogue.js'

/**
 * The error type of metastore. `code` identifies the error, `status` is the corresponding gRPC
 * status, and `message` is the exact text that clients receive.
 */
export class MetastoreError extends Error {
  override readonly name = 'MetastoreError'
  readonly code: ErrorCode
  /**
   * The specific reason, where `code` covers several: `permission-denied` for `watch-canceled`, for
   * example. If present, it decides whether the error is temporary.
   */
  declare readonly detail?: ErrorCode

  /** `message` overrides the catalogue's default message. */
  constructor(
    code: ErrorCode,
    message?: string,
    options?: { cause?: unknown; detail?: ErrorCode | undefined },
  ) {
    super(message ?? errorCatalogue[code].message, options)
    this.code = code
    if (options?.detail !== undefined) this.detail = options.detail
  }

  get status(): StatusName {
    return errorCatalogue[this.code].status
  }
}

/** The error for invalid settings or options. `message` has one line per problem. */
export function configurationError(message: string, cause?: unknown): MetastoreError {
  return new MetastoreError('configuration-invalid', message, cause === undefined ? {} : { cause })
}

/** Whether `thrown` is a MetastoreError with one of the given codes. */
export function hasCode(thrown: unknown, ...codes: readonly ErrorCode[]): thrown is MetastoreError {
  return thrown instanceof MetastoreError && codes.includes(thrown.code)
}

/** Asserts an internal invariant. Never use it to validate input. */
export function invariant(condition: boolean, message: string): asserts condition {
  if (!condition) throw new MetastoreError('invariant-violated', `invariant violated: ${message}`)
}

/** Returns the message of any thrown value. */
export function messageOf(thrown: unknown): string {
  return isError(thrown) ? thrown.message : String(thrown)
}
