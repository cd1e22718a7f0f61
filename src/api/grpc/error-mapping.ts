import {
  type ErrorCode,
  errorCatalogue,
  type StatusName,
} from '../../base/errors/error-catalogue.js'
import { MetastoreError, messageOf } from '../../base/errors/errors.js'
import type { Logger } from '../../base/logging/logger.js'
import type { CallStatus, ErrorToStatus } from '../../net/rpc/call-context.js'
import { withoutUnsafeRetry } from './write-outcomes.js'

/** gRPC status codes by name. */
export const statusNumbers: Readonly<Record<StatusName, number>> = {
  Canceled: 1,
  Unknown: 2,
  InvalidArgument: 3,
  DeadlineExceeded: 4,
  NotFound: 5,
  AlreadyExists: 6,
  PermissionDenied: 7,
  ResourceExhausted: 8,
  FailedPrecondition: 9,
  Aborted: 10,
  OutOfRange: 11,
  Unimplemented: 12,
  Internal: 13,
  Unavailable: 14,
  DataLoss: 15,
  Unauthenticated: 16,
}

/** etcd sends these with status Unknown, so clients recognize them by message alone. */
const sentAsUnknown: ReadonlySet<ErrorCode> = new Set<ErrorCode>(['too-many-requests'])

/** Server faults, never caused by the client. */
const serverFaults: ReadonlySet<ErrorCode> = new Set<ErrorCode>([
  'log-corrupt',
  'data-corrupt',
  'disk-failed',
  'invariant-violated',
])

/** Whether {@link errorMapping} logs the error. */
export function isServerFault(thrown: unknown): boolean {
  return !(thrown instanceof MetastoreError) || serverFaults.has(thrown.code)
}

/**
 * Maps errors to gRPC statuses. Anything other than a MetastoreError becomes Unknown with its own
 * message. Those errors and server faults are logged.
 */
export function errorMapping(memberLogger: Logger): ErrorToStatus {
  const logger = memberLogger.with({ caller: 'api/grpc/error-mapping.ts' })
  return (thrown, call) => {
    if (!(thrown instanceof MetastoreError)) {
      logger.error('unexpected error in request handler', { error: thrown })
      return { code: statusNumbers.Unknown, message: messageOf(thrown) }
    }
    if (isServerFault(thrown))
      logger.error('request failed with an internal error', { error: thrown })
    return statusOf(call === undefined ? thrown : withoutUnsafeRetry(thrown, call))
  }
}

function statusOf(error: MetastoreError): CallStatus {
  const name = sentAsUnknown.has(error.code) ? 'Unknown' : errorCatalogue[error.code].status
  const status = { code: statusNumbers[name], message: error.message }
  // A default message identifies its code, so etcd's errors are sent exactly as etcd sends them.
  const isDefault = error.message === errorCatalogue[error.code].message
  if (error.fields !== undefined)
    return { ...status, errorCode: error.code, errorFields: error.fields }
  return isDefault ? status : { ...status, errorCode: error.code }
}
