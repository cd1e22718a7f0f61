import { once } from 'node:events'
import { connect } from 'node:http2'
import { expect, onTestFinished, test, vi } from 'vitest'
import * as timers from '../../../src/base/time/timers.js'
import { GrpcJsHost } from '../../../src/net/rpc/grpc-js-host.js'
import { hostKinds, newHostOnThisThread } from '../../support/hosts.js'
import { waitFor } from '../../support/wait-for.js'

const common = {
  routes: [],
  errorToStatus: () => ({ code: 2, message: '' }),
  maxReceiveBytes: 1024,
  maxConcurrentStreams: 10,
}

function sessionAt(port: number) {
  const session = connect(`http://127.0.0.1:${port}`).on('error', () => {})
  onTestFinished(() => session.destroy())
  return session
}

/** Resolves once the server has read a request and responded. */
const roundTrip = (session) =>
  once(session.request({ ':method': 'POST', ':path': '/a/B' }).end(), 'response')

test('grpc-js without a web handler reads from a port that is handed over', async () => {
  const predecessor = new GrpcJsHost({ ...common, handsOverPorts: true })
  const successor = new GrpcJsHost({ ...common, predecessor })
  onTestFinished(async () => {
    await Promise.all([predecessor.destroy(), successor.destroy()])
  })
  const port = await predecessor.bind('127.0.0.1', 0)
  await roundTrip(sessionAt(port))
  expect(await successor.bind('127.0.0.1', 0)).toBe(port)
  await roundTrip(sessionAt(port))
})

test.each(hostKinds)('%s delays the handshake, and omits it once it closes', async (kind) => {
  const [handshakeDelayMs, delayed] = [54_321, []]
  const schedule = timers.setTimeout
  const spy = vi.spyOn(timers, 'setTimeout').mockImplementation((callback, ms) => {
    if (ms === handshakeDelayMs) delayed.push(callback)
    return schedule(callback, ms)
  })
  onTestFinished(() => spy.mockRestore())
  const host = newHostOnThisThread(kind, { ...common, handshakeDelayMs }, () => {})
  onTestFinished(() => host.destroy())
  const port = await host.bind('127.0.0.1', 0)
  const settled = vi.fn()
  const open = async (count: number) => {
    const session = sessionAt(port).on('remoteSettings', settled)
    await waitFor('the connection', () => delayed.length === count)
    return session
  }
  const [served, dropped] = [await open(1), await open(2)]
  expect(settled).not.toHaveBeenCalled()
  delayed[0]()
  await roundTrip(served)

  void host.close({ graceMs: 60_000 })
  delayed[1]()
  await new Promise((resolve) => dropped.once('close', resolve))
  expect(settled).toHaveBeenCalledOnce()
})
