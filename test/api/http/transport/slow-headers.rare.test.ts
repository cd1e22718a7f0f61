import { expect, test } from 'vitest'
import { readAll, serveHttp } from '../http-member.js'

test('a client that does not finish its headers is disconnected', { timeout: 30_000 }, async () => {
  await using server = await serveHttp()
  const silent = await server.open()
  const slow = await server.open()
  const answers = Promise.all([readAll(silent), readAll(slow)])
  slow.write('GET /version HTTP/1.1\r\nhost: local')
  expect(await answers).toEqual(['', expect.stringMatching(/^HTTP\/1\.1 408 /)])
})
