import { once } from 'node:events'
import { connect as connectTls } from 'node:tls'
import { afterAll, beforeAll, expect, test, vi } from 'vitest'
import type { CancelSignal } from '../../../../src/base/async/cancel-signal.js'
import { Proposer } from '../../../../src/store/proposer.js'
import { selfSigned, writeIdentity } from '../../../support/certificates.js'
import { temporaryFolder } from '../../../support/temporary-folder.js'
import { waitFor } from '../../../support/wait-for.js'
import { type HttpMember, readAll, serveHttp } from '../http-member.js'

let member: HttpMember

beforeAll(async () => {
  member = await serveHttp()
})

afterAll(() => member[Symbol.asyncDispose]())

function post(path: string, body: unknown): string {
  const text = JSON.stringify(body)
  return `POST ${path} HTTP/1.1\r\nHost: localhost\r\nContent-Length: ${text.length}\r\n\r\n${text}`
}

const put = post('/v3/kv/put', { key: btoa('a'), value: btoa('b') })

test.each([
  ['an HTTP/1.0 probe', 'GET /health HTTP/1.0\r\n\r\n', 1],
  ['a keep-alive request', 'GET /metrics HTTP/1.1\r\nHost: localhost\r\n\r\n', 1],
  ['a write', put, 1],
  ['pipelined requests', put + put, 2],
  ['a finite stream', post('/v3/lease/keepalive', { ID: 1 }), 1],
])('responds to %s after a half-close, then closes the connection', async (_, sent, count) => {
  const socket = await member.open()
  const received = await readAll(socket.end(sent))
  expect(received.match(/HTTP\/1\.1 200 /g)).toHaveLength(count)
})

test('responds after a half-close over TLS', async () => {
  await using folder = await temporaryFolder('half-close')
  const { cert, key } = writeIdentity(folder.path, 'server', await selfSigned())
  await using secure = await serveHttp(
    '--listen-client-urls=https://127.0.0.1:0',
    `--cert-file=${cert}`,
    `--key-file=${key}`,
  )
  const socket = connectTls({ host: '127.0.0.1', port: secure.port, rejectUnauthorized: false })
  await once(socket, 'secureConnect')
  expect(await readAll(socket.end(put))).toMatch(/^HTTP\/1\.1 200 /m)
})

test.each(['GET /health HT', put.slice(0, -3)])('closes a truncated request: %#', async (sent) => {
  const socket = await member.open()
  expect(await readAll(socket.end(sent))).not.toContain(' 200 ')
})

test('a half-close cancels a watch', async () => {
  const socket = await member.open()
  socket.write(post('/v3/watch', { create_request: { key: btoa('quiet') } }))
  await once(socket, 'data')
  await readAll(socket.end())
  await waitFor('the watch is gone', async () =>
    /^etcd_debugging_mvcc_watcher_total 0$/m.test((await member.get('/metrics')).text),
  )
})

test('a client that disconnects stops waiting for a lock', async () => {
  const name = btoa('lock')
  const range = { key: btoa('lock/'), range_end: btoa('lock0') }
  const hasCandidates = (count: number) => async () =>
    JSON.parse((await member.post('/v3/kv/range', range)).text).count === String(count)
  for (const id of [7, 8]) await member.post('/v3/lease/grant', { ID: id, TTL: 60 })
  await member.post('/v3/lock/lock', { name, lease: 7 })
  const socket = await member.open()
  socket.write(post('/v3/lock/lock', { name, lease: 8 }))
  await waitFor('the second client waits', hasCandidates(2))
  socket.destroy()
  await waitFor('only the holder is left', hasCandidates(1))
})

test('a waiting write is dropped if its client has gone, but not after a half-close', async () => {
  const signals: (CancelSignal | undefined)[] = []
  const turn = Promise.withResolvers<void>()
  const { propose } = Proposer.prototype
  using _held = vi.spyOn(Proposer.prototype, 'propose').mockImplementation(function (
    this: Proposer,
    command,
    options,
  ) {
    if (command.put === undefined) return propose.call(this, command, options)
    signals.push(options.signal)
    return turn.promise.then(() => propose.call(this, command, options))
  })
  const staying = await member.open()
  const received = readAll(staying.end(put))
  await waitFor('the first write waits', () => signals.length === 1)
  const leaving = await member.open()
  leaving.write(put)
  await waitFor('the second write waits', () => signals.length === 2)
  leaving.destroy()
  await waitFor('it is canceled', () => signals[1]?.aborted === true)
  turn.resolve()
  expect(await received).toMatch(/^(HTTP\/1\.1 100 Continue\r\n\r\n)+HTTP\/1\.1 200 /)
})
