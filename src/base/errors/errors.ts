import { isError } from '../runtime/realm.js'
import { type ErrorCode, errorCatalogue, type StatusName } from './error-catalogue.js'
import type { ErrorFields } from './error-fields.js'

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
  /** @internal By default, those of a `cause` with the same code, so that rewording an error keeps them. */
  declare readonly fields?: ErrorFields

  /** `message` overrides the catalogue's default message. */
  constructor(
    code: ErrorCode,
    message?: string,
    options?: { cause?: unknown; detail?: ErrorCode | undefined },
  )
  /** @internal */
  constructor(code: ErrorCode, message: string, options: { fields: ErrorFields | undefined })
  /** @internal */
  constructor(
    code: ErrorCode,
    message?: string,
    options?: { cause?: unknown; detail?: ErrorCode | undefined; fields?: ErrorFields | undefined },
  ) {
    super(message ?? errorCatalogue[code].message, options)
    this.code = code
    if (options?.detail !== undefined) this.detail = options.detail
    const cause = options?.cause
    const fields = options?.fields ?? (hasCode(cause, code) ? cause.fields : undefined)
    if (fields !== undefined) this.fields = fields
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

/** Returns `thrown` or its nearest cause that is an instance of `type`. */
export function findCause<T>(thrown: unknown, type: new (...values: never[]) => T): T | undefined {
  if (thrown instanceof type) return thrown
  return isError(thrown) ? findCause(thrown.cause, type) : undefined
}

/** Asserts an internal invariant. Never use it to validate input. */
export function invariant(condition: boolean, message: string): asserts condition {
  if (!condition) throw new MetastoreError('invariant-violated', `invariant violated: ${message}`)
}

/** Returns the message of any thrown value. */
export function messageOf(thrown: unknown): string {
  return isError(thrown) ? thrown.message : String(thrown)
}
