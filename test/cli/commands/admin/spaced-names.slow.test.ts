import { afterAll, beforeAll, expect, test } from 'vitest'
import type { Metastore } from '../../../../src/index.js'
import { createMetastore } from '../../../support/embedded-server.js'
import { runLine } from '../../../support/run-command.js'

let server: Metastore
beforeAll(async () => {
  server = await createMetastore()
})
afterAll(() => server.close())

const user = (...words: string[]) =>
  runLine(['user', ...words], { ETCDCTL_ENDPOINTS: server.endpoints.join() })

test.each([
  [[' alice'], 'the name " alice" begins with whitespace'],
  [['alice ', '--own', 'shop/'], 'the name "alice " ends with whitespace'],
  [['alice', '--read', ' shop/'], 'the prefix " shop/" begins with whitespace'],
  [['alice', '--write', 'shop/ '], 'the prefix "shop/ " ends with whitespace'],
  [['alice', '--own', ' shop/'], 'the prefix " shop/" begins with whitespace'],
])('user add %j names the space', async (words, message) => {
  const { code, err } = await user('add', ...words, '--cert-only')
  expect([code, err]).toEqual([2, expect.stringContaining(message)])
  expect((await user('list')).out).not.toContain('alice')
})

test('a user that has a space in its name can be changed and removed', async () => {
  expect((await user('add', ' bob', '--read', ' a/', '--cert-only', '--force')).code).toBe(0)
  expect((await user('add', ' bob', '--read', 'b/')).out).toContain('Updated user " bob"')
  expect((await user('remove', ' bob', '--read', ' a/')).code).toBe(0)
  expect((await user('remove', ' bob')).out).toContain('Removed user " bob"')
})
