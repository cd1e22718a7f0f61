import { hasCode, MetastoreError } from '../../base/errors/errors.js'
import type { FailedCall } from '../../net/rpc/call-context.js'
import { methodRows } from '../../wire/methods.js'

/**
 * The error to send for a failed request. etcd's Go client resends any request that gets CANCELED or
 * DEADLINE_EXCEEDED while its own context is alive, so a write that may still commit must get neither, whichever layer
 * or member produced the error.
 */
export function withoutUnsafeRetry(error: MetastoreError, call: FailedCall): MetastoreError {
  if (error.status !== 'Canceled' && error.status !== 'DeadlineExceeded') return error
  // The client is gone. Only metrics and logs see this status.
  if (hasCode(call.reason, 'context-canceled')) return error
  if (hasCode(call.reason, 'server-stopped')) return call.reason
  const isWrite = methodRows.get(call.path)?.effect === 'write'
  return isWrite ? new MetastoreError('request-timed-out') : error
}
