import { appendFileSync, cpSync, renameSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished, test, vi } from 'vitest'
import { readClientFolder } from '../../src/client/connection/client-folder.js'
import { connectFrom } from '../../src/index.js'
import { createMetastore } from '../support/embedded-server.js'
import { createCluster, sourced } from '../support/init-cluster.js'
import { temporaryFolder } from '../support/temporary-folder.js'

const invalid = (text: string) =>
  expect.objectContaining({ code: 'configuration-invalid', message: expect.stringContaining(text) })

test('a moved folder and its variables connect as its user, and new certificates are used', async () => {
  const cluster = await createCluster(['a'])
  await cluster.start('a')
  await cluster.setUp('cert client shop')
  await cluster.as('admin', 'user add shop --cert-only --write shop/')
  const [moved, mount] = [cluster.path("it's $HOME"), cluster.path('mount')]
  renameSync(cluster.path('shop'), moved)
  symlinkSync(moved, mount)
  await using fromFolder = connectFrom(mount)
  await using fromVariables = connectFrom(sourced('bash', join(mount, 'env')))
  await using admin = connectFrom(cluster.path('admin'))
  await admin.put('other', '1')
  for (const client of [fromFolder, fromVariables]) {
    await client.put('shop/k', '1')
    await expect(client.get('other')).rejects.toMatchObject({ code: 'permission-denied' })
  }
  expect(readClientFolder(moved)).toEqual(sourced('bash', join(moved, 'env')))

  // Another user's certificate shows which one the next connection presents.
  await cluster.setUp('cert client root')
  rmSync(mount)
  symlinkSync(cluster.path('root'), mount)
  await cluster.stop('a')
  await cluster.start('a')
  for (const client of [fromFolder, fromVariables]) expect(await client.get('other')).toBe('1')

  cpSync(moved, cluster.path('partial'), { recursive: true })
  rmSync(cluster.path('partial/client.key'))
  expect(() => connectFrom(cluster.path('partial'))).toThrow(invalid('ETCDCTL_KEY: ENOENT'))
  for (const wrong of ['a', 'missing', 'admin/env']) {
    expect(() => connectFrom(cluster.path(wrong))).toThrow(invalid('metastore cert client USER'))
  }
}, 60_000)

test('an edited env file is read as the shell reads it, or rejected', async () => {
  await using folder = await temporaryFolder('client')
  const path = join(folder.path, 'env')
  writeFileSync(path, '# export ETCDCTL_ENDPOINTS=old:1\n')
  expect(() => connectFrom(folder.path)).toThrow(invalid('does not set ETCDCTL_ENDPOINTS'))
  appendFileSync(
    path,
    `export ETCDCTL_ENDPOINTS=first:1
  export ETCDCTL_ENDPOINTS='https://[::1]:1,b:2' # moved
export ETCDCTL_USER="ada"
export ETCDCTL_PASSWORD='$metastore_dir/ #'
export ETCDCTL_CERT=
`,
  )
  expect(readClientFolder(folder.path)).toEqual(sourced('sh', path))
  for (const word of ['"$HOST:1"', '$(hostname)', '"$metastore_dirs/a"', '~/a', 'a b', "'a"]) {
    writeFileSync(path, `export ETCDCTL_ENDPOINTS=${word}\n`)
    expect(() => connectFrom(folder.path)).toThrow(invalid('ETCDCTL_ENDPOINTS needs a shell'))
  }
  writeFileSync(path, '#'.repeat(64 * 1024 + 1))
  expect(() => connectFrom(folder.path)).toThrow(invalid('exceeds the limit'))
})

test('errors and warnings name variables, and nothing defaults to a local server', async () => {
  const env = { ETCDCTL_ENDPOINTS: '127.0.0.1:1' }
  expect(() => connectFrom({})).toThrow(invalid('ETCDCTL_ENDPOINTS is not set'))
  expect(() => connectFrom(undefined)).toThrow(invalid('source is undefined'))
  expect(() => connectFrom('')).toThrow(invalid('source is empty'))
  expect(() => connectFrom(env, { tls: {} })).toThrow(TypeError)
  expect(() => connectFrom({ ...env, ETCDCTL_USER: 'ada' })).toThrow(
    invalid('ETCDCTL_USER: missing password; set ETCDCTL_PASSWORD'),
  )
  const warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {})
  onTestFinished(() => warn.mockRestore())
  await connectFrom({ ...env, ETCDCTL_DIAL_TIMEOUT: 'soon' }).close()
  expect(String(warn.mock.calls)).toContain('ignoring ETCDCTL_DIAL_TIMEOUT')
})

test('options take precedence over the variables, unless they are undefined', async () => {
  await using server = await createMetastore({
    auth: { users: { root: { password: 'secret', roles: ['root'] } } },
  })
  const env = { ETCDCTL_ENDPOINTS: server.endpoints.join(), ETCDCTL_USER: 'root' }
  await using first = connectFrom({ ...env, ETCDCTL_PASSWORD: 'secret' }, { user: undefined })
  await first.put('a', '1')
  await using second = connectFrom(env, { user: 'root', password: 'secret' })
  expect(await second.get('a')).toBe('1')
})
