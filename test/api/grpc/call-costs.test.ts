import { Metadata } from '@grpc/grpc-js'
import { propagation, SpanStatusCode, trace } from '@opentelemetry/api'
import { W3CTraceContextPropagator } from '@opentelemetry/core'
import {
  InMemorySpanExporter,
  type ReadableSpan,
  SimpleSpanProcessor,
  TracerProvider,
} from '@opentelemetry/sdk-trace'
import { describe, expect, test } from 'vitest'
import {
  callCosts,
  errorMapping,
  loadTracing,
  memberServices,
} from '../../../src/api/grpc/index.js'
import { silentLogger } from '../../../src/base/logging/logger.js'
import { systemClock } from '../../../src/base/time/clock.js'
import { KvService } from '../../../src/wire/generated/services.js'
import {
  DeleteRangeRequest,
  PutRequest,
  RangeRequest,
  TxnRequest,
} from '../../../src/wire/index.js'
import { unbound } from '../../support/bound-store.js'
import { newHost, testHost } from '../../support/hosts.js'
import { openMemberStore } from '../../support/member-store.js'
import { RawClient } from '../../support/raw-client.js'
import { type Line, recordingLogger } from '../../support/recording-logger.js'
import { bytes, putOp, rangeOp } from '../../support/requests.js'

interface MeasuredMember extends AsyncDisposable {
  readonly client: RawClient
  readonly lines: readonly Line[]
}

async function serve(
  slowCallMs: number,
  slowApplyMs: number,
  hasLeader = true,
  syncs = { wasSlowSince: () => false },
): Promise<MeasuredMember> {
  const store = await openMemberStore()
  const lines: Line[] = []
  const clock = systemClock
  const versions = { api: '3.7.1', storage: '3.7.0' }
  const { routes, interceptors = [] } = memberServices({
    store: unbound(store),
    versions,
    clock,
    electionTimeoutMs: 100,
  })
  const tracing = await loadTracing(clock)
  const logger = recordingLogger(lines)
  const host = newHost(
    testHost,
    {
      routes,
      interceptors: [
        callCosts({
          clock,
          logger,
          slowCallMs,
          slowApplyMs,
          tracing,
          syncs,
          hasLeader: () => hasLeader,
        }),
        ...interceptors,
      ],
      errorToStatus: errorMapping(silentLogger),
      maxReceiveBytes: 1_000_000,
      maxConcurrentStreams: 100,
    },
    () => {},
  )
  const client = new RawClient(`127.0.0.1:${await host.bind('127.0.0.1', 0)}`)
  return {
    client,
    lines,
    async [Symbol.asyncDispose]() {
      client.close()
      await host.close({ graceMs: 0 })
      await store.close()
    },
  }
}

const ab = { key: bytes('a'), rangeEnd: bytes('c') }

describe('slow request logging', () => {
  test.each([
    ['a slow request', -1, 60_000],
    ['a slow apply', 60_000, -1],
  ])('%s logs its cost', async (_what, slowCallMs, slowApplyMs) => {
    await using member = await serve(slowCallMs, slowApplyMs)
    const { client, lines } = member
    const success = [putOp('a', '1'), putOp('b', '2'), rangeOp('a')]
    await client.call(KvService.txn, TxnRequest.create({ success }))
    await client.call(KvService.range, RangeRequest.create(ab))
    await client.call(KvService.deleteRange, DeleteRangeRequest.create(ab))
    const common = {
      durationMs: expect.any(Number),
      code: 0,
      client: expect.any(String),
      hint: expect.stringContaining('metastore top'),
    }
    const write = { logMs: expect.any(Number), applyMs: expect.any(Number) }
    const read = { leaderMs: expect.any(Number), readMs: expect.any(Number) }
    expect(lines.map(({ fields }) => fields)).toMatchObject([
      { method: '/etcdserverpb.KV/Txn', keys: 1, requestBytes: 27, ...common, ...write },
      { method: '/etcdserverpb.KV/Range', keys: 2, requestBytes: 6, ...common, ...read },
      { method: '/etcdserverpb.KV/DeleteRange', keys: 2, requestBytes: 6, ...common, ...write },
    ])
  })

  test('does not log fast requests', async () => {
    await using member = await serve(60_000, 60_000)
    await member.client.call(KvService.range, RangeRequest.create(ab))
    expect(member.lines).toEqual([])
  })
})

describe('OpenTelemetry tracing', () => {
  test('records a span per request under the client span, with a child per stage', async () => {
    const exporter = new InMemorySpanExporter()
    const spanProcessors = [new SimpleSpanProcessor({ exporter })]
    trace.setGlobalTracerProvider(new TracerProvider({ spanProcessors }))
    propagation.setGlobalPropagator(new W3CTraceContextPropagator())
    try {
      await using member = await serve(60_000, 60_000)
      const metadata = new Metadata()
      const traceId = '0af7651916cd43dd8448eb211c80319c'
      metadata.set('traceparent', `00-${traceId}-b7ad6b7169203331-01`)
      const put = member.client.open(KvService.put, metadata)
      put.send(PutRequest.create({ key: bytes('a') }))
      await put.until(() => put.ended !== undefined)
      await member.client.unary(KvService.put, PutRequest.create())
      const spans = exporter.getFinishedSpans()
      expect(spans.map(({ name }) => name)).toEqual([
        'log',
        'apply',
        'respond',
        'etcdserverpb.KV/Put',
        'etcdserverpb.KV/Put',
      ])
      const [log, , respond, whole, refused] = spans as [ReadableSpan, ...ReadableSpan[]]
      expect(whole?.spanContext().traceId).toBe(traceId)
      expect(whole?.parentSpanContext?.spanId).toBe('b7ad6b7169203331')
      expect(log.parentSpanContext?.spanId).toBe(whole?.spanContext().spanId)
      expect([log.startTime, respond?.endTime]).toEqual([whole?.startTime, whole?.endTime])
      expect(refused?.status).toEqual({
        code: SpanStatusCode.ERROR,
        message: 'etcdserver: key is not provided',
      })
    } finally {
      trace.disable()
      propagation.disable()
    }
  })

  test('loads nothing unless an SDK has been started', async () => {
    expect(await loadTracing(systemClock)).toBeUndefined()
  })
})

test.each([
  [true, 'cause the load'],
  [false, 'quorum'],
])(
  'the hint for a slow request depends on whether there is a leader (%s)',
  async (hasLeader, hint) => {
    await using member = await serve(0, 0, hasLeader)
    await member.client.call(KvService.put, PutRequest.create({ key: bytes('k') }))
    expect(JSON.stringify(member.lines)).toContain(hint)
  },
)

test('a request that waits during slow syncs blames the disk', async () => {
  await using member = await serve(-1, -1, true, { wasSlowSince: () => true })
  // A rejected request has no apply stage, whose share of the time would vary.
  await expect(member.client.call(KvService.put, PutRequest.create({}))).rejects.toThrow()
  expect(JSON.stringify(member.lines)).toContain('WAL fsyncs are slow')
})
