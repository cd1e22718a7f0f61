import { once } from 'node:events'
import { existsSync, linkSync } from 'node:fs'
import { createServer, Server } from 'node:net'
import { afterEach, expect, onTestFinished, test, vi } from 'vitest'
import { freePort } from '../../src/embed/testing/free-ports.js'
import { checkAddresses } from '../../src/system/addresses.js'
import { temporaryFolder } from '../support/temporary-folder.js'

afterEach(() => vi.restoreAllMocks())

const check = (listenClientUrls, listenPeerUrls = []) =>
  checkAddresses({
    listenClientUrls,
    listenPeerUrls,
    listenClientHttpUrls: [],
    listenMetricsUrls: [],
  })

async function occupy(address) {
  const server = createServer().listen(address)
  onTestFinished(() => void server.close())
  await once(server, 'listening')
  return server
}

test('free addresses are checked without opening them', async () => {
  await using folder = await temporaryFolder('check')
  const [port, peerPort] = [await freePort(), await freePort()]
  const [path, stale] = [`${folder.path}/new`, `${folder.path}/stale`]
  const previous = await occupy({ path })
  linkSync(path, stale)
  await once(previous.close(), 'close')
  const listen = vi.spyOn(Server.prototype, 'listen')
  await check([{ host: 'localhost', port }, { path }], [{ host: '0.0.0.0', port: peerPort }])
  await check([{ host: '::', port }, { path: stale }])
  expect(listen).not.toHaveBeenCalled()
  expect(existsSync(path)).toBe(false)
  await occupy({ host: '127.0.0.1', port })
})

test('an address that is taken or unusable is rejected', async () => {
  await using folder = await temporaryFolder('check')
  const taken = [{ host: '127.0.0.1', port: await freePort() }, { path: `${folder.path}/taken` }]
  for (const address of taken) {
    await occupy(address)
    await expect(check([address])).rejects.toThrow('already in use')
  }
  for (const name of ['missing/socket', 'long'.repeat(30)]) {
    await expect(check([{ path: `${folder.path}/${name}` }])).rejects.toThrow('cannot listen on')
  }
})

test("a member's own addresses must not collide", async () => {
  await using folder = await temporaryFolder('check')
  for (const address of [
    { host: '127.0.0.1', port: await freePort() },
    { path: `${folder.path}/a` },
  ])
    await expect(check([address], [address])).rejects.toThrow('already in use')
})
