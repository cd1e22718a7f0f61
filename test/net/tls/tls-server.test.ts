import { once } from 'node:events'
import { type AddressInfo, connect, createServer, type Server } from 'node:net'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { RateLimitedLogger } from '../../../src/base/logging/logger.js'
import { systemClock } from '../../../src/base/time/clock.js'
import { Credentials, TlsServer } from '../../../src/net/tls/index.js'
import { defaultProtocol, selfSigned, writeIdentity } from '../../support/certificates.js'
import { type Line, recordingLogger } from '../../support/recording-logger.js'
import { type TemporaryFolder, temporaryFolder } from '../../support/temporary-folder.js'
import { connectTls } from '../../support/tls-client.js'

const identity = await selfSigned()

let folder: TemporaryFolder
let listener: Server
let port: number
let lines: Line[]

beforeEach(async () => {
  folder = await temporaryFolder('tls-server')
  const files = writeIdentity(folder.path, 'server', identity)
  lines = []
  const logger = recordingLogger(lines)
  const credentials = await Credentials.open(
    {
      certificate: { setting: 'cert', path: files.cert },
      key: { setting: 'key', path: files.key },
    },
    defaultProtocol,
    logger,
  )
  const warnings = new RateLimitedLogger(logger, systemClock)
  const options = {
    credentials,
    clients: { isRequired: false },
    warnings,
    handshakeTimeoutMs: 2000,
  }
  const server = new TlsServer(options, (socket) => socket.end('hello'))
  listener = createServer((socket) => server.accept(socket))
  await once(listener.listen(0, '127.0.0.1'), 'listening')
  port = (listener.address() as AddressInfo).port
})

afterEach(async () => {
  await new Promise((resolve) => listener.close(resolve))
  await folder.remove()
})

const warnings = () => lines.flatMap(({ level, message }) => (level === 'warn' ? message : []))

test('a client that stalls during the handshake is disconnected', async () => {
  const socket = connect(port, '127.0.0.1')
  socket.resume().write(Buffer.from('1603010200', 'hex'))
  await once(socket, 'close')
  expect(warnings()).toEqual(['rejected TLS connection: the handshake timed out'])
  expect(await connectTls(port, { ca: identity.cert })).toBe('served')
})

test('a client that does not trust the certificate is logged', async () => {
  expect(await connectTls(port, {})).toBe('closed')
  await expect
    .poll(warnings)
    .toEqual([
      'rejected TLS connection: the client disconnected during the handshake; it may not trust the server certificate',
    ])
})

test('clients are served while many handshakes are in progress', async () => {
  const silent = Array.from({ length: 8 }, () => connect(port, '127.0.0.1'))
  await Promise.all(silent.map((socket) => once(socket, 'connect')))
  const clients = Array.from({ length: 8 }, () => connectTls(port, { ca: identity.cert }))
  expect(await Promise.all(clients)).toEqual(Array(8).fill('served'))
  await Promise.all(silent.map((socket) => once(socket.resume().end(), 'close')))
  expect(warnings()).toEqual([])
})

test('a TCP probe is not logged', async () => {
  const probe = connect(port, '127.0.0.1')
  await once(probe, 'connect')
  probe.destroy()
  expect(await connectTls(port, { ca: identity.cert })).toBe('served')
  expect(warnings()).toEqual([])
})
