import { readFileSync, statSync, writeFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { createCluster } from '../../../support/init-cluster.js'

test('a cluster from init records who changed access and rules, when and why', async () => {
  const cluster = await createCluster(['a'])
  await cluster.start('a')
  await cluster.setUp('cert client ann')
  writeFileSync(cluster.path('schema.json'), '{"type": "object"}')
  const changes = [
    ['admin', 'user add web --cert-only --read web/', 'Auth.RoleGrantPermission'],
    ['admin', 'user remove web --read web/', 'Auth.RoleRevokePermission'],
    ['admin', 'user remove web', 'Auth.UserDelete'],
    ['admin', 'user add ann --cert-only --own shop/', 'Users.Change'],
    ['ann', 'user add shop/web --cert-only --read shop/a/', 'Users.Change'],
    ['ann', 'user remove shop/web', 'Users.Change'],
    ['ann', `schema set shop/a/ ${cluster.path('schema.json')}`, 'Rules.Change'],
    ['ann', 'schema remove shop/a/', 'Rules.Change'],
    ['ann', 'quota set shop/a/ --bytes 50MB', 'Rules.Change'],
    ['ann', 'quota remove shop/a/', 'Rules.Change'],
  ]
  const reasonFor = (at: number) => `${at}:é"\u001b[2J`.padEnd(1000, 'x')
  for (const [at, [user, line]] of changes.entries())
    await cluster.as(user, `${line} --reason ${reasonFor(at)}`)
  await cluster.as('ann', 'put shop/key value')
  expect(await cluster.as('ann', 'put web/key value')).toContain('permission denied')
  expect(await cluster.as('admin', `user remove ann --reason ${'x'.repeat(1025)}`)).toContain(
    '--reason',
  )
  await cluster.stop('a')

  const path = cluster.path('a/audit.log')
  expect(statSync(path).mode).toBe(statSync(cluster.path('a/peer.key')).mode)
  const text = readFileSync(path, 'utf8')
  expect(text).not.toMatch(/KV\.|denied/)
  expect(text).not.toContain('\u001b')
  const lines = text
    .trimEnd()
    .split('\n')
    .map((line) => JSON.parse(line))
  for (const [at, [user, line, action]] of changes.entries()) {
    const author = user === 'admin' ? 'root' : user
    const time = expect.stringMatching(/Z$/)
    expect(lines, line).toContainEqual(
      expect.objectContaining({ action, outcome: 'ok', author, time, reason: reasonFor(at) }),
    )
  }
})
