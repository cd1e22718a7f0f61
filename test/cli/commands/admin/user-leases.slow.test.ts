import { expect, onTestFinished, test } from 'vitest'
import { AuthService, LeaseService, LockService } from '../../../../src/wire/generated/services.js'
import { createMetastore } from '../../../support/embedded-server.js'
import { bytes } from '../../../support/requests.js'
import { runLine } from '../../../support/run-command.js'
import { FixtureClient, passwordOf } from '../../../upgrade/fixture-client.js'

/** The quota allows each user 10 leases, and `name` has taken them. */
async function start(name: string, access: string) {
  const auth = { users: { root: { password: passwordOf('root') } }, bcryptCost: 4 }
  const server = await createMetastore({ quotaBytes: 6400, auth })
  const client = new FixtureClient(server.endpoints[0])
  onTestFinished(async () => {
    client.close()
    await server.close()
  })
  const env = { ETCDCTL_ENDPOINTS: server.endpoints[0] }
  await runLine(
    `user add ${name} ${access} --password-stdin --user root:${passwordOf('root')}`,
    env,
    passwordOf(name),
  )
  await client.logIn(name)
  for (let id = 1n; id <= 10n; id++) await client.send(LeaseService.leaseGrant, { id, ttl: 600 })
  await client.put('a/key', '1', 1n)
  const run = (line: string, user = 'root') =>
    runLine(`${line} --user ${user}:${passwordOf(user)}`, env)
  return { client, run, env }
}

test('top shows a user at its limit, and the remedy in its error works', async () => {
  const { client, run } = await start('ann', '--write a/')
  const lock = { name: bytes('a/lock'), lease: 0n }
  const { failure } = (await client.unary(LockService.lock, lock)) as { failure }
  expect(failure.code).toBe('FAILED_PRECONDITION')
  expect((await run('top')).out).toMatch(
    /LEASES +LIMIT +USED +TAKEN BY\n +10 +10 +100% +user ann\n/,
  )
  const remedy = /\(metastore (.*)\)/.exec(failure.message)[1]
  expect((await run(remedy, 'ann')).err).toContain('this needs the root role')
  expect((await run(remedy)).out).toBe('Revoked 10 leases of user "ann"\n')
  expect(await client.statusOf(LockService.lock, lock)).toBe('OK')
  expect(JSON.parse((await run('top --json')).out).leaseUsers[0]).toEqual({
    user: 'ann',
    leases: 1,
    limit: 10,
    isRemoved: false,
  })
})

test('removing a user revokes its leases, but removing a grant does not', async () => {
  const { run } = await start('ann', '--write a/ --read b/')
  await run('user remove ann --read b/')
  expect((await run('user remove ann --dry-run')).out).toContain(
    'and revoke 10 leases, which deletes the keys',
  )
  expect((await run('get a/key')).out).toBe('1')
  expect((await run('user remove ann')).out).toBe('Removed user "ann" and revoked 10 leases\n')
  expect((await run('get a/key')).out).toBe('')
})

test('user remove finishes what etcdctl or an interruption has left', async () => {
  const { client, run } = await start('ann', '--write a/')
  await client.logIn('root')
  await client.send(AuthService.userDelete, { name: 'ann' })
  expect((await run('top')).out).toContain('removed user ann')
  expect(JSON.parse((await run('user remove ann --json')).out)).toEqual({ name: 'ann', leases: 10 })
  expect((await run('user remove ann')).err).toContain('does not exist')
})

test('an administrator can remove itself', async () => {
  const { run } = await start('ops', '--admin')
  expect((await run('user remove ops', 'ops')).out).toContain('revoked 10 leases')
})

test('an owner revokes the leases of her users, and is told of those that she may not', async () => {
  const { client, run, env } = await start('a/ci', '--write a/ --write b/')
  await client.put('b/key', '1', 2n)
  const asRoot = `--user root:${passwordOf('root')}`
  await runLine(`user add ann --own a/ --password-stdin ${asRoot}`, env, passwordOf('ann'))
  await run('user remove a/ci --write b/')
  expect(await run('user remove a/ci', 'ann')).toEqual({
    code: 0,
    out: 'Removed user "a/ci" and revoked 9 leases\n',
    err: expect.stringContaining('still has 1 lease; an administrator'),
  })
  expect((await run('user remove a/ci')).out).toBe('Revoked 1 lease of user "a/ci"\n')
})
