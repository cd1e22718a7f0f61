import { once } from 'node:events'
import { existsSync } from 'node:fs'
import { connect } from 'node:http2'
import { expect, onTestFinished, test } from 'vitest'
import { GrpcJsHost } from '../../../src/net/rpc/grpc-js-host.js'
import { hostKinds, newHostOnThisThread } from '../../support/hosts.js'
import { temporaryFolder } from '../../support/temporary-folder.js'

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

test.each(hostKinds)(
  'a suspended %s host looks down, and resumes at the same addresses',
  async (kind) => {
    await using folder = await temporaryFolder('suspend')
    const host = newHostOnThisThread(kind, common, () => {})
    onTestFinished(() => host.destroy())
    const isRefused = (port) =>
      expect(once(sessionAt(port), 'connect')).rejects.toThrow('ECONNREFUSED')
    const early = await host.bind('127.0.0.1', 0)
    const session = sessionAt(early)
    await roundTrip(session)

    host.suspend()
    await new Promise((resolve) => session.once('close', resolve))
    const late = await host.bind('127.0.0.1', 0)
    const socket = `${folder.path}/s`
    await host.bindSocket(socket)
    for (const port of [early, late]) await isRefused(port)
    expect(existsSync(socket)).toBe(false)

    await host.resume()
    await host.resume()
    for (const port of [early, late]) await roundTrip(sessionAt(port))
    expect(existsSync(socket)).toBe(true)

    host.suspend()
    await host.destroy()
    await host.resume()
    await isRefused(early)
  },
)
