import { open, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { rejectSecretNewline } from '../../../../src/cli/commands/keys/secret-newline.js'
import { createMetastore } from '../../../support/embedded-server.js'
import { runLine } from '../../../support/run-command.js'
import { temporaryFolder } from '../../../support/temporary-folder.js'

const checking =
  (key: string, value: string, input = {}) =>
  () =>
    rejectSecretNewline(key, Buffer.from(value, 'latin1'), input)

test.each(['hunter2\n', 'hunter2\r\n', '123456\n', '{x\n', 'p\xc3\xa4ss word\n', '\n'])(
  'rejects the secret %j',
  (value) => {
    expect(checking('db/password', value)).toThrow("tr -d '\\r\\n'`, or add --keep-newline")
    expect(checking('API_KEY', value, { isTTY: true })).toThrow('Ctrl-D twice')
  },
)

test.each([
  ['db/password', 'hunter2'],
  ['db/host', 'localhost\n'],
  ['auth/token_ttl', '60\n'],
  ['tls/key', '-----BEGIN PRIVATE KEY-----\nAAAA\n-----END PRIVATE KEY-----\n'],
  ['app/secret', '\xff\x9a\n'],
  ['app/secret', 'a\x01\n'],
  ['app/credentials', '{"user":"a"}\n'],
  ['app/signingKey', '"quoted"\n'],
])('accepts %s with %j', (key, value) => {
  expect(checking(key, value)).not.toThrow()
})

test('accepts a file, but not the deleted one of a here-string', async () => {
  await using folder = await temporaryFolder('newline')
  const path = join(folder.path, 'password')
  await writeFile(path, 'hunter2\n')
  await using file = await open(path)
  expect(checking('db/password', 'hunter2\n', file)).not.toThrow()
  await rm(path)
  expect(checking('db/password', 'hunter2\n', file)).toThrow('ends with a newline')
})

test('put keeps the stored secret, unless it is told to keep the newline', async () => {
  await using server = await createMetastore()
  const run = (line: string, input?: string) =>
    runLine(line, { ETCDCTL_ENDPOINTS: server.endpoints[0] }, input)
  await run('put db/password', 'old')
  for (const line of ['put db/password', 'put db/password --dry-run']) {
    const { code, err } = await run(line, 'hunter2\n')
    expect([code, err.includes('hunter2')]).toEqual([2, false])
  }
  expect((await run('get db/password')).out).toBe('old')
  await run('put db/password --keep-newline', 'hunter2\n')
  expect((await run('get db/password')).out).toBe('hunter2\n')
})
