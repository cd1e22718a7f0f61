import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { Authority, writeIdentity } from '../../support/certificates.js'
import { createCluster, variablesOf } from '../../support/init-cluster.js'
import { startMember } from '../../support/member-process.js'
import { runLine } from '../../support/run-command.js'
import { temporaryFolder } from '../../support/temporary-folder.js'
import { Etcdctl } from './etcdctl.js'

test('etcdctl connects over TLS as the user named in its certificate', async () => {
  await using folder = await temporaryFolder('etcdctl-tls')
  const authority = await Authority.create()
  const write = async (name: string) =>
    writeIdentity(folder.path, name, await authority.issue({ commonName: name }))
  const server = await write('server')
  const root = writeIdentity(folder.path, 'authority', authority.identity)
  await using member = await startMember({
    engine: 'memory',
    dataDirectory: `${folder.path}/data`,
    flags: [
      '--listen-client-urls',
      'https://127.0.0.1:0',
      '--advertise-client-urls',
      '',
      '--cert-file',
      server.cert,
      '--key-file',
      server.key,
      '--client-cert-auth',
      '--trusted-ca-file',
      root.cert,
    ],
  })
  const [url = ''] = /https:\/\/127\.0\.0\.1:\d+/.exec(member.process.output) ?? []
  const as = async (name: string) => {
    const { cert, key } = await write(name)
    return new Etcdctl(url, ['--cacert', root.cert, '--cert', cert, '--key', key])
  }
  const admin = await as('root')
  for (const command of [
    'user add root --no-password',
    'user grant-role root root',
    'user add alice --no-password',
    'role add writer',
    'role grant-permission writer readwrite alice',
    'user grant-role alice writer',
    'auth enable',
  ]) {
    await admin.run(command.split(' '))
  }
  const alice = await as('alice')
  await alice.run(['put', 'alice', 'hello'])
  await alice.run(['put', 'other', 'hello'])
  expect(admin.transcript.map(({ errors }) => errors)).toEqual(admin.transcript.map(() => ''))
  expect(alice.transcript.map(({ stdout, errors }) => stdout + errors)).toEqual([
    'OK\n',
    'Error: etcdserver: permission denied\n',
  ])
})

test('etcdctl and metastore log in to a cluster from init with only the CA certificate', async () => {
  const cluster = await createCluster(['a'], undefined, ['--login-without-client-cert'])
  await cluster.start('a', '--bcrypt-cost=4')
  const admin = variablesOf(cluster.path('admin/env'))
  const added = await runLine('user add ann --write app/ --password-stdin', admin, 'hers')
  expect(added.code, added.err).toBe(0)
  const url = `https://${cluster.host('a')}:${cluster.port}`
  const trust = ['--cacert', cluster.path('a/ca.crt')]
  const login = [...trust, '--user', 'ann:hers']

  const ann = new Etcdctl(url, login)
  expect(await ann.run(['put', 'app/a', 'hello'])).toBe('OK\n')
  await ann.runUntil(['watch', 'app/a', '--rev=1'], 'hello')
  expect(await ann.run(['lock', 'app/lock', 'echo', 'locked'])).toBe('locked\n')
  const stranger = new Etcdctl(url, trust)
  await stranger.run(['get', 'app/a'])
  expect(stranger.transcript[0].errors).toBe('Error: etcdserver: user name is empty\n')

  const run = (line: string, flags: string[]) =>
    runLine([...line.split(' '), '--endpoints', url, ...flags], {})
  expect(await run('put app/b world', login)).toMatchObject({ code: 0, err: '' })
  expect((await run('get app/ --prefix', login)).out).toMatch(/hello.*world/s)
  expect((await run('get app/a', trust)).code).toBe(1)

  await cluster.setUp('cert member b=127.0.0.2')
  expect(readFileSync(cluster.path('b/metastore.yaml'), 'utf8')).toContain(
    'login-without-client-cert: true',
  )
})
