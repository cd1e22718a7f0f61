import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { type AddressInfo, createServer as createPlainServer, type Server } from 'node:net'
import { join } from 'node:path'
import { createServer, type TlsOptions } from 'node:tls'
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest'
import { silentLogger } from '../../../src/base/logging/logger.js'
import { systemClock } from '../../../src/base/time/clock.js'
import { ClientConnection } from '../../../src/net/rpc/client-connection.js'
import { Credentials, connectionOptions } from '../../../src/net/tls/index.js'
import {
  Authority,
  daysFromNow,
  defaultProtocol,
  selfSigned,
  writeIdentity,
} from '../../support/certificates.js'
import { type TemporaryFolder, temporaryFolder } from '../../support/temporary-folder.js'

const authority = await Authority.create()
const revoked = await authority.issue()

let folder: TemporaryFolder
let credentials: Credentials
let server: Server | undefined

beforeAll(async () => {
  folder = await temporaryFolder('tls-client')
  const root = writeIdentity(folder.path, 'root', authority.identity)
  const list = join(folder.path, 'revoked.crl')
  writeFileSync(list, await authority.revoke(revoked))
  const files = {
    authorities: { setting: 'authorities', path: root.cert },
    revocationList: { setting: 'revocation list', path: list },
  }
  credentials = await Credentials.open(files, defaultProtocol, silentLogger)
})

afterEach(async () => {
  await new Promise((resolve) => server?.close(resolve))
})

afterAll(() => folder.remove())

/** Connects to the server and returns the failure reason. */
async function failure(listening: Server, servername?: string): Promise<string> {
  server = listening
  await once(listening.listen(0, '127.0.0.1'), 'listening')
  const { port } = listening.address() as AddressInfo
  return new Promise((resolve, reject) => {
    const connection = new ClientConnection({
      host: '127.0.0.1',
      port,
      clock: systemClock,
      pingIntervalMs: 1000,
      maxReceiveBytes: 1024,
      tls: { ...connectionOptions(credentials, { allowedCommonNames: ['test'] }), servername },
      onConnected: () => {
        connection.destroy()
        reject(new Error('was connected'))
      },
      onLost: resolve,
    })
  })
}

function secure(options: TlsOptions): Server {
  return createServer({ ALPNProtocols: ['h2'], ...options }, (socket) => socket.destroy())
}

const ofServer = 'the remote certificate'

test.each<readonly [string, TlsOptions, string]>([
  [
    'has expired',
    await authority.issue({ notAfter: daysFromNow(-0.5) }),
    `${ofServer} has expired`,
  ],
  [
    'is for another host',
    await authority.issue({ hosts: ['elsewhere.example'] }),
    `${ofServer} is not valid for this host`,
  ],
  ['is self-signed', await selfSigned(), `${ofServer} is self-signed and not trusted`],
  ['is revoked', revoked, `${ofServer} has been revoked`],
  [
    'has a disallowed name',
    await authority.issue({ commonName: 'other' }),
    `${ofServer} has a common name that is not allowed`,
  ],
])('a server whose certificate %s is rejected with that reason', async (_, identity, reason) => {
  expect(await failure(secure(identity))).toBe(reason)
})

test('a given server name is checked instead of the host', async () => {
  const reason = await failure(secure(await authority.issue()), 'cluster.example')
  expect(reason).toBe(`${ofServer} is not valid for this host`)
})

test('a plaintext server is reported as such', async () => {
  const plain = createPlainServer((socket) =>
    socket
      .on('error', () => {})
      .resume()
      .end('HTTP/1.1 400\r\n'),
  )
  expect(await failure(plain)).toBe(
    'the remote side is not using TLS; use http:// on both sides, or https:// on both',
  )
})

test('the error points to the server log when the server rejects the client', async () => {
  expect(await failure(secure(await authority.issue()))).toBe(
    'the remote side closed the connection; if it rejected the local certificate, see its log for the reason',
  )
})
