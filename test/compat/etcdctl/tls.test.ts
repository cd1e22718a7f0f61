import { expect, test } from 'vitest'
import { Authority, writeIdentity } from '../../support/certificates.js'
import { startMember } from '../../support/member-process.js'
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
