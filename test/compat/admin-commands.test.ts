import { execFileSync } from 'node:child_process'
import { join } from 'node:path'
import { describe, expect, test } from 'vitest'
import { connect } from '../../src/client.js'
import { freePorts } from '../../src/embed/testing/free-ports.js'
import { startEtcd, startMember } from '../support/member-process.js'
import { runLine } from '../support/run-command.js'
import { temporaryFolder } from '../support/temporary-folder.js'

// `member`, `user`, `auth` and `compact` behave the same with both servers.

const startMetastore = ({ dataDirectory, spec, flags = [] }) =>
  startMember({
    engine: 'level',
    dataDirectory,
    name: spec.name,
    port: Number(spec.endpoint.split(':')[1]),
    flags: [
      `--listen-peer-urls=${spec.peerUrl}`,
      `--initial-advertise-peer-urls=${spec.peerUrl}`,
      ...flags,
    ],
  })

async function specOf(name) {
  const [client, peer] = await freePorts(2)
  return { name, endpoint: `127.0.0.1:${client}`, peerUrl: `http://127.0.0.1:${peer}` }
}

describe.each([
  ['metastore', startMetastore],
  ['etcd', startEtcd],
])('%s', (_, start) => {
  test('users, authentication and compaction', async () => {
    await using folder = await temporaryFolder('admin')
    await using server = await start({ dataDirectory: folder.path, spec: await specOf('a') })
    const env = { ETCDCTL_ENDPOINTS: server.endpoint, ETCDCTL_USER: '' }
    const run = (line, input = '') => runLine(line, env, input)
    const json = async (line, input = '') => {
      const result = await run(`${line} --json`, input)
      expect(result).toMatchObject({ code: 0 })
      return JSON.parse(result.out)
    }
    expect((await run('user add root --cert-only')).err).toContain('every client has full access')
    expect((await run('user passwd root --password-stdin', 'x')).err).toContain('gets no password')
    expect(await json('auth enable --password-stdin', 'secret\n')).toEqual({ changed: true })
    expect(await json('auth enable --password-stdin', 'other\n')).toEqual({ changed: false })
    env.ETCDCTL_USER = 'root:secret'
    expect(await json('auth enable')).toEqual({ changed: false })
    await json('user add shop --write shop/ --password-stdin', 'first')
    await json('user add shop --read shop/ --read shared/')
    await json('user add web --cert-only --read= --all')
    expect((await json('user list')).map(({ permissions }) => permissions)).toEqual([
      [{ access: 'write', prefix: '' }],
      [
        { access: 'read', prefix: 'shared/' },
        { access: 'write', prefix: 'shop/' },
      ],
      [{ access: 'read', prefix: '' }],
    ])
    await json('user passwd shop --password-stdin', 'second\r\n')
    expect((await run('user passwd web --password-stdin', 'x')).err).toContain('only by certif')
    await json('user passwd root --password-stdin', 'new')
    env.ETCDCTL_USER = 'root:new'

    await using shop = await connect(server.endpoint, { user: 'shop', password: 'second' })
    await shop.put('shop/port', '1')
    await (await shop.lock('shop/job')).release()
    expect(await shop.get('shared/x')).toBeUndefined()
    for (const key of ['shared/x', 'shop-secrets/x']) {
      await expect(shop.put(key, '1')).rejects.toMatchObject({ code: 'permission-denied' })
    }
    await json('user remove shop --read shared/')
    await expect(shop.get('shared/x')).rejects.toMatchObject({ code: 'permission-denied' })
    await json('user remove shop')
    expect((await json('user list')).map(({ name }) => name)).toEqual(['root', 'web'])

    expect(await json('compact 3 --yes')).toEqual({ changed: true, revision: 3 })
    expect(await json('compact 3 --yes')).toMatchObject({ changed: false })
    expect(await json('compact 2')).toEqual({ changed: false })
    expect(await json('compact now --yes')).toEqual({ changed: true, revision: 4 })
    expect((await run('get shop/port --rev 3')).err).toContain('compacted')
  })

  test('the commands that `user remove` prints remove the access that remains', async () => {
    await using folder = await temporaryFolder('admin')
    await using server = await start({ dataDirectory: folder.path, spec: await specOf('a') })
    const env = { ETCDCTL_ENDPOINTS: server.endpoint }
    const run = (line) => runLine(line, env)
    const shell = (lines: string[]) =>
      execFileSync('sh', ['-ec', lines.join('\n')], { env: { ...env, PATH: process.env.PATH } })
    await run('user add u --cert-only --write a/ --write a/b/ --read b/')
    shell(
      [
        `role add "it's"`,
        `role grant-permission "it's" readwrite a/m z`,
        `user grant-role u "it's"`,
        'role add root',
        'user grant-role u root',
        'role grant-permission user:u readwrite a/key',
        'role grant-permission user:u write a/c/ --prefix',
        'role grant-permission user:u readwrite --from-key -- -x',
        'role grant-permission user:u readwrite 0 a/1',
        'role grant-permission user:u readwrite a a/',
      ].map((words) => `etcdctl ${words}`),
    )
    const { code, out, err } = await run('user remove u --write a/')
    expect([code, out]).toEqual([1, ''])
    expect(err).toContain(`write from "a/m" to "z" through role "it's"`)
    expect(err).toContain('write all keys through role "root"')
    const commands = [...err.matchAll(/run: (.*)/g)].map(([, command]) => command)
    shell(commands.slice(0, -1))
    expect((await run(commands.at(-1).replace('metastore ', ''))).code).toBe(0)
    expect(JSON.parse((await run('user list --json')).out)[0].permissions).toEqual([
      { access: 'write', key: 'a', rangeEnd: 'a/' },
      { access: 'read', prefix: 'b/' },
    ])
  })

  test('a member is added, promoted and removed by name', async () => {
    await using folder = await temporaryFolder('admin')
    await using a = await start({ dataDirectory: join(folder.path, 'a'), spec: await specOf('a') })
    const env = { ETCDCTL_ENDPOINTS: a.endpoint }
    const run = (line) => runLine(line, env)
    const spec = await specOf('b')
    const addition = `member add b --peer-urls ${spec.peerUrl} --json`
    const added = await run(addition)
    expect(added).toMatchObject({ code: 0 })
    expect(await run(addition)).toEqual(added)
    expect((await run('member list')).out).toMatch(/^\(not started\) +[0-9a-f]{16} +learner/m)
    const promotion = run('member promote b')
    const { initialCluster } = JSON.parse(added.out)
    const flags = ['--initial-cluster', initialCluster, '--initial-cluster-state', 'existing']
    await using _b = await start({ dataDirectory: join(folder.path, 'b'), spec, flags })
    expect(await promotion).toMatchObject({ code: 0 })
    expect(await run('member promote b')).toMatchObject({ code: 0 })
    expect((await run('member list')).out).toMatch(/^b +[0-9a-f]{16} +voter/m)
    env.ETCDCTL_ENDPOINTS = `${spec.endpoint},${a.endpoint}`
    const removal = await run('member remove b')
    expect(removal.code, removal.err).toBe(0)
    expect(JSON.parse((await run('member list --json')).out)).toMatchObject([{ name: 'a' }])
  })
})
