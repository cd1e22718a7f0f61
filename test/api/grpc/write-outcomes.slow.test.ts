import { castGrpcError, isRecoverableError } from 'etcd3'
import { describe, expect, test, vi } from 'vitest'
import { errorMapping, memberServices, statusNumbers } from '../../../src/api/grpc/index.js'
import { WebServer } from '../../../src/api/http/index.js'
import { abortable, writeCanceledError } from '../../../src/base/async/cancel-signal.js'
import type { ErrorCode } from '../../../src/base/errors/error-catalogue.js'
import { hasCode, MetastoreError } from '../../../src/base/errors/errors.js'
import { silentLogger } from '../../../src/base/logging/logger.js'
import { systemClock } from '../../../src/base/time/clock.js'
import { remoteStoreOptions } from '../../../src/client/connect-store.js'
import { hadNoEffect } from '../../../src/client/transport/channel.js'
import { errorOf } from '../../../src/client/transport/open-call.js'
import { RemoteStore } from '../../../src/client/transport/remote-store.js'
import { freePort } from '../../../src/embed/testing/free-ports.js'
import { type CallEnd, ClientConnection } from '../../../src/net/rpc/client-connection.js'
import type { CallStarter, Host } from '../../../src/net/rpc/host.js'
import type { CallOptions } from '../../../src/store/index.js'
import * as services from '../../../src/wire/generated/services.js'
import { PutRequest } from '../../../src/wire/index.js'
import { methodRows } from '../../../src/wire/methods.js'
import { unbound } from '../../support/bound-store.js'
import { FakeClock } from '../../support/fake-clock.js'
import { type HostKind, hostKinds, newHost } from '../../support/hosts.js'
import { openMemberStore } from '../../support/member-store.js'
import { goClientRetries, jetcdRetries } from '../../support/retry-rules.js'
import { waitFor } from '../../support/wait-for.js'

const putPath = services.KvService.put.path
const toStatus = errorMapping(silentLogger)

function ownClientRetries(end: CallEnd): boolean {
  const error = errorOf(end)
  const needsLogin = hasCode(error, 'invalid-auth-token', 'auth-revision-old', 'user-name-empty')
  return hadNoEffect(error) || needsLogin
}

function etcd3Retries({ code, message }: CallEnd): boolean {
  return isRecoverableError(castGrpcError(Object.assign(new Error(message), { code })))
}

/**
 * Returns the clients that retry a write after this result. gRPC libraries retry refused streams
 * themselves.
 */
function retriedBy(end: CallEnd): string[] {
  const rules = {
    go: goClientRetries,
    jetcd: jetcdRetries,
    metastore: ownClientRetries,
    etcd3: etcd3Retries,
  }
  return Object.entries(rules).flatMap(([name, retries]) =>
    end.refused || retries(end) ? name : [],
  )
}

function endOf(code: ErrorCode, path: string, reason?: ErrorCode): CallEnd {
  const call = { path, reason: reason && new MetastoreError(reason) }
  return { ...toStatus(new MetastoreError(code), call), refused: false }
}

/** By default etcd3 retries every request on UNAVAILABLE, which includes broken connections. */
const onlyEtcd3 = ['etcd3']

const writePaths = [...methodRows].flatMap(([path, { effect }]) => (effect === 'write' ? path : []))

describe('write status codes', () => {
  test.for<ErrorCode>([
    'server-stopped',
    'request-timed-out',
    'leader-failed',
    'leader-changed',
    'request-canceled',
    'context-canceled',
    'deadline-exceeded',
  ])('%s is UNAVAILABLE for every write, and not retried as safe', (code) => {
    for (const path of writePaths) {
      for (const reason of [undefined, 'server-stopped', 'deadline-exceeded'] as const) {
        const end = endOf(code, path, reason)
        expect([path, reason, end.code]).toEqual([path, reason, statusNumbers.Unavailable])
        expect(retriedBy(end)).toEqual(onlyEtcd3)
      }
    }
  })

  test.for<[ErrorCode, string[]]>([
    ['no-leader', ['metastore', 'etcd3']],
    ['invalid-auth-token', ['go', 'jetcd', 'metastore']],
    ['auth-revision-old', ['go', 'jetcd', 'metastore']],
    ['user-name-empty', ['go', 'metastore']],
    ['learner-refuses', ['go']],
  ])('%s had no effect, and is retried by the policies of %j', ([code, clients]) => {
    expect(retriedBy(endOf(code, putPath))).toEqual(clients)
  })

  test('no client retries a write that was applied but whose response is too large', () => {
    expect(retriedBy(endOf('response-too-large', services.KvService.txn.path))).toEqual([])
  })

  test('a request canceled by its client is still reported as canceled', () => {
    expect(endOf('request-canceled', putPath, 'context-canceled').code).toBe(statusNumbers.Canceled)
  })

  test('a read keeps DEADLINE_EXCEEDED', () => {
    const end = endOf('deadline-exceeded', services.KvService.range.path, 'deadline-exceeded')
    expect(end.code).toBe(statusNumbers.DeadlineExceeded)
  })

  test('a shutdown reaches embedded callers as server-stopped', () => {
    expect(writeCanceledError(new MetastoreError('server-stopped')).code).toBe('server-stopped')
  })
})

type Wait = (options?: CallOptions) => Promise<never>

const forever: Wait = () => new Promise(() => {})
const untilAborted: Wait = (options) => abortable(forever(), options?.signal, writeCanceledError)
const failsWith = (code: ErrorCode): Wait => {
  return () => Promise.reject(new MetastoreError(code))
}

/** Serves a member that applies puts and then calls `wait` instead of returning. */
async function serveStuckPuts(kind: HostKind, wait: Wait, port = 0) {
  const store = await openMemberStore()
  await store.put({ key: Buffer.from('has a leader') })
  const put = store.put.bind(store)
  const applied: number[] = []
  store.put = async (request, options) => {
    applied.push((await put(request)).header?.revision ?? 0)
    return wait(options)
  }
  const versions = { api: '3.7.1', storage: '3.7.0' }
  const shared = { store: unbound(store), versions, maxReceiveBytes: 1024 * 1024 }
  const site = {
    maxReceiveBytes: shared.maxReceiveBytes,
    access: { origins: new Set(['*']), hosts: new Set(['*']), ownNames: new Set() },
    hasGateway: true,
    hasWebUi: false,
  }
  const options = {
    ...shared,
    ...memberServices({ ...shared, clock: systemClock, electionTimeoutMs: 100 }),
    errorToStatus: toStatus,
    maxConcurrentStreams: 100,
    web: (calls: CallStarter) => new WebServer({ ...site, logger: silentLogger }, calls),
    webSettings: site,
  }
  const host = newHost(kind, options, () => {})
  return {
    host,
    applied,
    port: await host.bind('127.0.0.1', port),
    async [Symbol.asyncDispose]() {
      await host.destroy()
      await store.close()
    },
  }
}

function putOverGrpc(port: number, metadata: Record<string, string> = {}): Promise<CallEnd> {
  const connection = new ClientConnection({
    host: '127.0.0.1',
    port,
    tls: undefined,
    clock: systemClock,
    pingIntervalMs: 60_000,
    maxReceiveBytes: 1024,
    onClosing() {},
    onLost() {},
  })
  return new Promise<CallEnd>((onEnd) => {
    const call = connection.call(putPath, metadata, { onMessage() {}, onDrain() {}, onEnd })
    call?.send(PutRequest.encode(PutRequest.create({ key: Buffer.from('k') })))
    call?.halfClose()
  }).finally(() => connection.destroy())
}

interface Fault {
  readonly name: string
  readonly wait: Wait
  readonly cause?: (host: Host) => Promise<void>
  /** Undefined if the connection breaks without a status. */
  readonly message: string | undefined
}

const shutDown = (host: Host) => host.close({ graceMs: 0 })
const timedOut = 'etcdserver: request timed out'

const faults: readonly Fault[] = [
  { name: 'shutdown', wait: untilAborted, cause: shutDown, message: 'etcdserver: server stopped' },
  { name: 'GOAWAY and a closed connection', wait: forever, cause: shutDown, message: undefined },
  {
    name: 'a broken connection',
    wait: forever,
    cause: (host) => host.destroy(),
    message: undefined,
  },
  { name: 'a timeout', wait: failsWith('request-timed-out'), message: timedOut },
  {
    name: 'leader loss',
    wait: failsWith('leader-failed'),
    message: `${timedOut}, possibly due to previous leader failure`,
  },
  { name: 'a cancellation on the leader', wait: failsWith('request-canceled'), message: timedOut },
]

describe.for(hostKinds)('an applied put on the %s host', (kind) => {
  test.for(faults)('is not retried as safe after $name', async ({ wait, cause, message }) => {
    await using member = await serveStuckPuts(kind, wait)
    const pending = putOverGrpc(member.port)
    await waitFor('the put', () => member.applied.length === 1)
    await cause?.(member.host)
    const end = await pending
    expect(end).toEqual({
      code: statusNumbers.Unavailable,
      message: message ?? expect.any(String),
      refused: false,
    })
    expect(retriedBy(end)).toEqual(onlyEtcd3)
  })

  test('is not retried as safe after its deadline', async () => {
    const rejectsWithReason: Wait = (options) => abortable(forever(), options?.signal)
    await using member = await serveStuckPuts(kind, rejectsWithReason)
    const end = await putOverGrpc(member.port, { 'grpc-timeout': '300m' })
    expect(end).toEqual({ code: statusNumbers.Unavailable, message: timedOut, refused: false })
  })

  test.for(faults)('gets 503 or no response over HTTP after $name', async (fault) => {
    const { wait, cause, message } = fault
    await using member = await serveStuckPuts(kind, wait)
    const request = { method: 'POST', body: '{"key":"aw=="}' }
    const pending = fetch(`http://127.0.0.1:${member.port}/v3/kv/put`, request).then(
      async (response) => [response.status, await response.json()],
      () => undefined,
    )
    await waitFor('the put', () => member.applied.length === 1)
    await cause?.(member.host)
    expect(await pending).toEqual(
      message && [503, { code: statusNumbers.Unavailable, message, error: message }],
    )
  })
})

test('our client reports a timeout, not unreachable, for a put that was sent on a later attempt', async () => {
  const port = await freePort()
  const clock = new FakeClock()
  const options = remoteStoreOptions(`127.0.0.1:${port}`, { timeoutMs: 1000 })
  const client = new RemoteStore({ ...options, clock })
  const schedule = vi.spyOn(clock, 'schedule')
  try {
    const failed = client.put({ key: Buffer.from('k') }).catch((error: unknown) => error)
    // The timeouts of the request and the connection are longer.
    await waitFor('the retry delay', () => schedule.mock.calls.some(([delayMs]) => delayMs <= 100))
    await using member = await serveStuckPuts('own', untilAborted, port)
    await clock.advance(100)
    await waitFor('the put', () => member.applied.length === 1)
    await clock.advance(1000)
    expect(await failed).toMatchObject({ code: 'request-timed-out' })
  } finally {
    client.close()
  }
})
