import { readCanceledError } from '../base/async/cancel-signal.js'
import { hasCode, MetastoreError } from '../base/errors/errors.js'
import { type Bound, type Period, parseBound, periodFault } from '../base/time/period.js'
import { type PointInTime as ParsedPoint, parsePointInTime } from '../base/time/point-in-time.js'
import { HistoryService } from '../wire/generated/services.js'
import type { ListHistoryRequest, ListHistoryResponse } from '../wire/index.js'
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
 * Yields the pages of History.List, newest first. A page can be empty without being the last.
 * @param list Adds its filter to the cursor, and requests one page.
 */
export async function* historyPages(
  list: (cursor: Pick<ListHistoryRequest, 'before' | 'resumeAt'>) => Promise<ListHistoryResponse>,
): AsyncGenerator<ListHistoryResponse, void> {
  let cursor = { before: 0, resumeAt: 0 }
  do {
    const page = await list(cursor)
    yield page
    cursor = { before: page.nextBefore, resumeAt: page.nextResumeAt }
  } while (cursor.before > 0)
}

/**
 * `point` must have passed `checkOptions`.
 * @throws TypeError for a string that does not name one point
 */
export function parsePoint(
  { wallTimeMs = Date.now }: Pick<ClientConnection, 'wallTimeMs'>,
  point: PointInTime,
  bound?: Bound,
): ParsedPoint {
  if (typeof point === 'number') return { revision: point }
  if (typeof point !== 'string') return { timeMs: point.getTime() }
  try {
    return bound ? parseBound(bound, point, wallTimeMs()) : parsePointInTime(point, wallTimeMs())
  } catch (error) {
    throw new TypeError((error as RangeError).message)
  }
}

/** @throws TypeError if the period is reversed, or two strings name an empty one */
export function parsePeriod(
  { wallTimeMs = Date.now }: ClientConnection,
  { since, until }: { readonly [Name in Bound]?: PointInTime | undefined },
): Period {
  const nowMs = wallTimeMs()
  const clock = { wallTimeMs: () => nowMs }
  const period = {
    since: since === undefined ? undefined : parsePoint(clock, since, 'since'),
    until: until === undefined ? undefined : parsePoint(clock, until, 'until'),
  }
  const fault = periodFault(period)
  // A program that polls can have equal revisions or Dates.
  const isWritten = typeof since === 'string' && period.since && 'timeMs' in period.since
  if (fault === 'reversed' || (fault && isWritten)) throw new TypeError('until must be after since')
  return period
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
