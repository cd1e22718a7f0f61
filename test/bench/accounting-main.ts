// Prints the CPU time that client accounting adds to a request, and its memory at the limits.
// Run it with `node --expose-gc --import tsx test/bench/accounting-main.ts`.

import { ActivityLog } from '../../src/api/activity/index.js'
import { clientAccounting } from '../../src/api/grpc/activity.js'
import { anonymous } from '../../src/base/caller.js'
import { systemClock } from '../../src/base/time/clock.js'
import { RequestTiming } from '../../src/base/time/request-timing.js'
import type { CallContext } from '../../src/net/rpc/call-context.js'
import { KvService, WatchService } from '../../src/wire/generated/services.js'
import { GetClientActivityRequest, PutRequest, WatchResponse } from '../../src/wire/index.js'
import { FakeClock } from '../support/fake-clock.js'

const operations = 500_000
const ok = { code: 0, message: '' }

function contextsOf(count: number, areUsers: boolean): CallContext[] {
  return Array.from({ length: count }, (_, i) => ({
    peer: { address: `127.0.0.1:${i}`, certificate: undefined },
    caller: areUsers ? { ...anonymous, user: `user-${i}` } : anonymous,
    timing: new RequestTiming(0),
    receivedBytes: 100,
    sentBytes: 30,
    onEnd: () => {},
  })) as unknown as CallContext[]
}

function puts(log: ActivityLog, contexts: CallContext[], keyOf: (i: number) => string) {
  const hooks = clientAccounting(log, systemClock)(KvService.put as never)
  const requests = Array.from({ length: 4999 }, (_, i) =>
    PutRequest.create({ key: Buffer.from(keyOf(i)) }),
  )
  return (i: number) => {
    const context = contexts[i % contexts.length] as CallContext
    hooks?.onEnd?.(context, ok, undefined, requests[i % requests.length])
  }
}

function events(log: ActivityLog, watches: number) {
  const hooks = clientAccounting(log, systemClock)(WatchService.watch as never)
  const observer = hooks?.observeStream?.(contextsOf(1, false)[0] as CallContext)
  const responses = Array.from({ length: watches }, (_, i) => {
    observer?.received({ createRequest: { key: Buffer.from(`jobs/${i}/`) } }, 10)
    observer?.sent({ watchId: BigInt(i), created: true }, 10)
    return WatchResponse.create({ watchId: BigInt(i) })
  })
  return (i: number) => observer?.sent(responses[i % watches], 100)
}

const pod = (i: number) => `/registry/pods/namespace-${i % 20}/web-7d4b9c8f6d-${i}`
const unique = (i: number) => `${i % 100}/${i}/${'deep-folder-name/'.repeat(6)}key`
const rows: Record<string, (log: ActivityLog) => (i: number) => void> = {
  'put, 1 connection, short keys': (log) => puts(log, contextsOf(1, false), (i) => `key/${i}`),
  'put, 100 users, Kubernetes keys': (log) => puts(log, contextsOf(100, true), pod),
  'put, 1,000 connections, Kubernetes keys': (log) => puts(log, contextsOf(1000, false), pod),
  'put, 20,000 users in turn, unique folders': (log) => puts(log, contextsOf(20_000, true), unique),
  'event, 1 watch per stream': (log) => events(log, 1),
  'event, 1,000 watches per stream': (log) => events(log, 1000),
}

function cpuMicros(work: () => void): number {
  const before = process.cpuUsage()
  work()
  const { user, system } = process.cpuUsage(before)
  return user + system
}

function heapBytes(): number {
  globalThis.gc?.()
  return process.memoryUsage().heapUsed
}

for (const [name, prepare] of Object.entries(rows)) {
  const operation = prepare(new ActivityLog(systemClock))
  const round = () => {
    for (let i = 0; i < operations; i++) operation(i)
  }
  const best = Math.min(cpuMicros(round), cpuMicros(round), cpuMicros(round))
  process.stdout.write(`${name}: ${Math.round((best * 1000) / operations)} ns\n`)
}

const clock = new FakeClock()
const log = new ActivityLog(clock)
const put = puts(log, contextsOf(1024, true), unique)
const emptyBytes = heapBytes()
for (let slice = 0; slice < 7; slice++) {
  await clock.advance(10_000)
  for (let i = 0; i < 100_000; i++) put(i)
}
const mebibytes = ((heapBytes() - emptyBytes) / 2 ** 20).toFixed(1)
const reportMs = cpuMicros(() => log.report(GetClientActivityRequest.create())) / 1000
process.stdout.write(`full tables: ${mebibytes} MiB; ${Math.round(reportMs)} ms per report\n`)
