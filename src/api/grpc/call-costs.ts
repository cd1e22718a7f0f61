import type { SlowSyncs } from '../../base/disk/slow-syncs.js'
import { type Logger, RateLimitedLogger } from '../../base/logging/logger.js'
import type { Clock } from '../../base/time/clock.js'
import { RequestTiming } from '../../base/time/request-timing.js'
import type { Interceptor } from '../../net/rpc/interceptor.js'
import {
  type DeleteRangeResponse,
  EncodedRangeResponse,
  type RangeResponse,
  type TxnResponse,
} from '../../wire/index.js'
import { methodRows } from '../../wire/methods.js'
import type { CallCost, Stage, Tracing } from './tracing.js'

export interface CallCostsOptions {
  readonly clock: Clock
  readonly logger: Logger
  /** Slow-request threshold for a whole unary request. */
  readonly slowCallMs: number
  /** Slow-request threshold for the apply or read stage. */
  readonly slowApplyMs: number
  readonly hasLeader: () => boolean
  readonly syncs: Pick<SlowSyncs, 'wasSlowSince'>
  /** Undefined if tracing is disabled. */
  readonly tracing: Tracing | undefined
}

const loadHint = 'run "metastore top" to see which clients cause the load'
const diskHint =
  'WAL fsyncs are slow on this member; run "metastore status" to see which disks are persistently slow'
/** A quorum can commit a write before this member's own sync of it has finished. */
const recentSyncMs = 10_000
const quorumHint =
  'this member has no leader, so it may not reach a quorum; run "metastore status" to see which members are down'

/**
 * Measures unary requests. Slow ones are logged without keys or values, at most once per method
 * every 30 s. Methods that can block by design are never logged.
 */
export function callCosts(options: CallCostsOptions): Interceptor {
  const { clock, slowCallMs, slowApplyMs, tracing } = options
  const logger = options.logger.with({ caller: 'api/grpc/call-costs.ts' })
  return ({ path, kind }) => {
    if (kind !== 'unary') return undefined
    const mayBeSlow = methodRows.get(path)?.cost !== 'waits'
    if (!mayBeSlow && tracing === undefined) return undefined
    const warnings = new RateLimitedLogger(logger, clock)
    return {
      onCall(context) {
        context.timing = new RequestTiming(clock.nowMs())
      },
      onEnd(context, status, response) {
        const { timing } = context
        if (timing === undefined) return
        const endedMs = clock.nowMs()
        const { startedMs } = timing
        const durationMs = endedMs - startedMs
        // No stage can take longer than the whole request.
        const isQuick = durationMs <= slowCallMs && durationMs <= slowApplyMs
        if (isQuick && tracing === undefined) return
        const stages = stagesOf(timing, endedMs)
        const keys = keysIn(response)
        const cost = { path, context, status, startedMs, endedMs, stages, keys }
        tracing?.record(cost)
        const isSlow = durationMs > slowCallMs || workMsOf(stages) > slowApplyMs
        if (!mayBeSlow || !isSlow) return
        const isWaiting = workMsOf(stages) <= durationMs / 2
        const isDisk = isWaiting && options.syncs.wasSlowSince(startedMs - recentSyncMs)
        const causeHint = isDisk ? diskHint : loadHint
        const hint = options.hasLeader() ? causeHint : quorumHint
        warnings.warn('slow request', { ...fieldsOf(cost), hint })
      },
    }
  }
}

function stagesOf(timing: RequestTiming, endedMs: number): Stage[] {
  const { startedMs, readableMs, committedMs, appliedMs } = timing
  if (appliedMs > 0) {
    return [
      { name: 'log', fromMs: startedMs, toMs: committedMs },
      { name: 'apply', fromMs: committedMs, toMs: appliedMs },
      { name: 'respond', fromMs: appliedMs, toMs: endedMs },
    ]
  }
  if (readableMs === 0) return []
  return [
    { name: 'leader', fromMs: startedMs, toMs: readableMs },
    { name: 'read', fromMs: readableMs, toMs: endedMs },
  ]
}

function workMsOf(stages: readonly Stage[]): number {
  const work = stages.find(({ name }) => name === 'apply' || name === 'read')
  return work === undefined ? 0 : work.toMs - work.fromMs
}

function fieldsOf({ path, context, status, startedMs, endedMs, stages, keys }: CallCost) {
  const times = stages.map(({ name, fromMs, toMs }) => [`${name}Ms`, Math.round(toMs - fromMs)])
  return {
    method: path,
    code: status.code,
    client: context.peer.address,
    durationMs: Math.round(endedMs - startedMs),
    ...Object.fromEntries(times),
    keys,
    requestBytes: context.receivedBytes,
    responseBytes: context.sentBytes,
  }
}

/** Counts the keys returned or deleted, without decoding large ranges. */
function keysIn(response: unknown): number {
  if (response instanceof EncodedRangeResponse) return response.encoded.count
  const { kvs, deleted, responses } = (response ?? {}) as Partial<
    RangeResponse & DeleteRangeResponse & TxnResponse
  >
  if (responses === undefined) return kvs?.length ?? deleted ?? 0
  return responses.reduce(
    (sum, { responseRange, responseDeleteRange, responseTxn }) =>
      sum + keysIn(responseRange ?? responseDeleteRange ?? responseTxn),
    0,
  )
}
