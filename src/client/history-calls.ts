import { readCanceledError } from '../base/async/cancel-signal.js'
import { hasCode, MetastoreError } from '../base/errors/errors.js'
import { type PointInTime as ParsedPoint, parsePointInTime } from '../base/time/point-in-time.js'
import { HistoryService } from '../wire/generated/services.js'
import { methodRows } from '../wire/methods.js'
import type { ClientCallOptions, ClientConnection } from './context.js'
import type { Method, RpcOptions } from './transport/rpc.js'

/**
 * A revision, or a time that stands for the last revision at or before it. A string is a duration
 * ago such as `15m`, RFC 3339, a local date and time, or a revision.
 */
export type PointInTime = Date | number | string

/** @throws MetastoreError `unimplemented` if the server has no History service */
export async function callHistory<Request, Response>(
  { rpc }: { readonly rpc: Pick<ClientConnection['rpc'], 'call'> },
  method: Method<Request, Response>,
  request: Partial<Request>,
  { signal, reason }: Pick<RpcOptions, 'signal' | 'reason'>,
): Promise<Response> {
  const isRead = methodRows.get(method.path)?.effect === 'read'
  try {
    return await rpc.call(method, request, { signal, reason, repeatable: isRead })
  } catch (error) {
    if (isRead && signal?.aborted) throw readCanceledError(signal.reason)
    if (!hasCode(error, 'unimplemented')) throw error
    throw new MetastoreError(
      error.code,
      'this server does not record times and authors; with etcd, read at a revision instead',
      { cause: error },
    )
  }
}

/**
 * `point` must have passed `checkOptions`.
 * @throws TypeError for a string that does not name one point
 */
export function parsePoint(
  { wallTimeMs = Date.now }: ClientConnection,
  point: PointInTime,
): ParsedPoint {
  if (typeof point === 'number') return { revision: point }
  if (typeof point !== 'string') return { timeMs: point.getTime() }
  try {
    return parsePointInTime(point, wallTimeMs())
  } catch (error) {
    throw new TypeError((error as RangeError).message)
  }
}

/** Only a time needs a request, so reads at a revision keep their order and work with etcd. */
export function revisionOf(
  connection: Pick<ClientConnection, 'rpc'>,
  point: ParsedPoint,
  { signal }: ClientCallOptions,
): number | Promise<number> {
  if ('revision' in point) return point.revision
  const resolved = callHistory(connection, HistoryService.resolve, point, { signal })
  return resolved.then(({ revision }) => revision)
}
