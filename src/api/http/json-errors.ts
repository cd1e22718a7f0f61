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
export function errorBody({ code, message }: CallStatus): object {
  return { code, message, error: message }
}

/** The last message of a failed stream. */
export function streamErrorBody(status: CallStatus): object {
  const { code, message } = status
  return { error: { code, message, grpc_code: code, http_code: httpStatusOf(status) } }
}
