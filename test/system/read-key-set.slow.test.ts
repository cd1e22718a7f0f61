import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { createServer as createSecureServer } from 'node:https'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { CancelSource } from '../../src/base/async/cancel-signal.js'
import { readKeySet } from '../../src/system/read-key-set.js'
import { Authority } from '../support/certificates.js'
import { temporaryFolder } from '../support/temporary-folder.js'

const read = (source, signal = new CancelSource()) => readKeySet(source, signal)
const tooLarge = ' '.repeat(1024 * 1024 + 1)

async function addressOf(server): Promise<string> {
  await once(server.listen(0, '127.0.0.1'), 'listening')
  return `127.0.0.1:${server.address().port}`
}

test('a fetch accepts only a whole response of status 200 and up to 1 MiB', async () => {
  const signal = new CancelSource()
  await using server = createServer(({ url }, response) => {
    if (url === '/moved') response.writeHead(302, { location: '/' }).end('keys')
    else if (url === '/cut') response.write('keys', () => response.destroy())
    else if (url === '/slow') response.write('keys', () => signal.abort(undefined))
    else response.end(url === '/large' ? tooLarge : 'keys')
  })
  const url = `http://${await addressOf(server)}`
  expect(await read({ url })).toBe('keys')
  await expect(read({ url: `${url}/moved` })).rejects.toThrow('HTTP status 302')
  await expect(read({ url: `${url}/large` })).rejects.toThrow('larger than 1 MiB')
  await expect(read({ url: `${url}/cut` })).rejects.toThrow('aborted')
  await expect(read({ url: `${url}/slow` }, signal)).rejects.toThrow('aborted')
})

test("a fetch verifies the server's certificate", async () => {
  await using folder = await temporaryFolder('key-set')
  const authority = await Authority.create('issuer')
  const caPath = join(folder.path, 'ca.crt')
  await using server = createSecureServer(await authority.issue(), (_, out) => out.end('keys'))
  const url = `https://${await addressOf(server)}`
  await expect(read({ url })).rejects.toThrow('certificate')
  writeFileSync(caPath, '')
  await expect(read({ url, caPath })).rejects.toThrow('is empty')
  writeFileSync(caPath, authority.identity.cert)
  expect(await read({ url, caPath })).toBe('keys')
})

test('a file must be regular and up to 1 MiB', async () => {
  await using folder = await temporaryFolder('key-set')
  const path = join(folder.path, 'keys.json')
  writeFileSync(path, '\ufeffkeys')
  expect(await read({ path })).toBe('keys')
  writeFileSync(path, tooLarge)
  await expect(read({ path })).rejects.toThrow('larger than 1 MiB')
  await expect(read({ path: folder.path })).rejects.toThrow('not a regular file')
})
