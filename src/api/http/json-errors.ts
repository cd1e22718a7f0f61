// Error bodies have the fields of etcd 3.7, and also those that clients of etcd 3.4 and 3.5 read.
import type { CallStatus } from '../../net/rpc/call-context.js'

/** HTTP status by gRPC code, as in etcd's gateway. */
const httpStatuses: readonly number[] = [
  200, 499, 500, 400, 504, 404, 409, 403, 429, 400, 409, 400, 501, 500, 503, 500, 401,
]

export function httpStatusOf({ code }: CallStatus): number {
  return httpStatuses[code] ?? 500
}

/** The body of a failed request. */
export function errorBody(status: CallStatus): object {
  return { ...commonFields(status), error: status.message }
}

/** The last message of a failed stream. */
export function streamErrorBody(status: CallStatus): object {
  const older = { grpc_code: status.code, http_code: httpStatusOf(status) }
  return { error: { ...commonFields(status), ...older } }
}

/** The last two are what gRPC sends in trailers. JSON omits them if undefined. */
function commonFields({ code, message, errorCode, errorFields }: CallStatus): object {
  return { code, message, error_code: errorCode, error_fields: errorFields }
}
