import { statusNumbers } from '../../src/api/grpc/error-mapping.js'
import type { CallStatus } from '../../src/net/rpc/call-context.js'

const { Canceled, DeadlineExceeded, FailedPrecondition, InvalidArgument } = statusNumbers
const { Unauthenticated, Unavailable, Unknown } = statusNumbers

const invalidToken = 'etcdserver: invalid auth token'
const oldAuthRevision = 'etcdserver: revision of auth store is old'

/**
 * Whether etcd's Go client resends a Put, DeleteRange or Txn while the caller's context is alive. From
 * `client/v3/retry_interceptor.go` and `retry.go` in etcd 3.7.1.
 */
export function goClientRetries({ code, message }: CallStatus): boolean {
  if (code === Canceled || code === DeadlineExceeded) return true
  if ([invalidToken, oldAuthRevision, 'etcdserver: user name is empty'].includes(message))
    return true
  if (code === FailedPrecondition) return message === 'etcdserver: rpc not supported for learner'
  return code === Unavailable && /^there is no (address|connection) available$/.test(message)
}

/** Whether jetcd resends a put, delete or txn without `withAutoRetry`. From `support/Errors.java` in 0.8.6. */
export function jetcdRetries({ code, message }: CallStatus): boolean {
  if (message === invalidToken) return code === Unauthenticated || code === Unknown
  return message === oldAuthRevision && (code === Unauthenticated || code === InvalidArgument)
}
