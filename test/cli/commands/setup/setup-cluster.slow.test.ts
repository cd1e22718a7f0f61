import { execFileSync } from 'node:child_process'
import { cpSync, readFileSync, renameSync, rmSync } from 'node:fs'
import { relative } from 'node:path'
import { expect, test } from 'vitest'
import { connect } from '../../../../src/client/connect.js'
import { createCluster, sourced } from '../../../support/init-cluster.js'
import { connectTls } from '../../../support/tls-client.js'
import { waitFor } from '../../../support/wait-for.js'

test('authentication is on from the start, after a replacement and after a restore', async () => {
  const names = ['a', 'b', 'c']
  const cluster = await createCluster(names, {})
  const start = async (name: string, ...flags: string[]) => {
    const { store } = await cluster.start(name, ...flags)
    expect(store.auth.status().enabled).toBe(true)
  }
  await Promise.all(names.map((name) => start(name)))
  await cluster.setUp('cert client shop')
  expect(await cluster.as('shop', 'put shop/k 1')).toContain('permission denied')
  await cluster.as('admin', 'user add shop --cert-only --write shop/')
  expect(await cluster.as('shop', 'put shop/k 1')).toBe('OK\n')

  await cluster.stop('c')
  cluster.wipe('c')
  await start('c', '--auto-replace-after=1ms')

  const backedUp = async () => /up to date, revision 2/.test(await cluster.as('admin', 'status'))
  await waitFor('the backup', backedUp)
  await cluster.stop(...names)
  names.forEach(cluster.wipe)
  await Promise.all(names.map((name) => start(name)))
  expect(await cluster.as('shop', 'get shop/k')).toBe('1')
  expect(await cluster.as('shop', 'get other')).toContain('permission denied')
}, 120_000)

test('a member without a quorum serves nobody until authentication is on', async () => {
  const cluster = await createCluster(['a', 'b'])
  const starting = cluster.start('a', '--wait-cluster-ready-timeout=1ms')
  const isWaiting = () =>
    cluster.lines.some(({ message }) => message.startsWith('waiting for a quorum'))
  await waitFor('the wait', isWaiting)
  // Both wait for a timeout, so they run together.
  const [status, save] = await Promise.all([
    cluster.as('admin', 'status'),
    cluster.as('admin', `snapshot save ${cluster.path('empty.db')}`),
  ])
  expect(status).toContain('member-waiting')
  expect(save).toContain('no leader')
  cluster.start('b')
  expect((await starting).store.auth.status().enabled).toBe(true)
}, 60_000)

test("a restart keeps the administrator's changes", async () => {
  const cluster = await createCluster(['a'])
  await (await cluster.start('a')).store.auth.change({ disable: {} })
  await cluster.stop('a')
  expect((await cluster.start('a')).store.auth.status().enabled).toBe(false)
  expect(cluster.lines.map(({ message }) => message).join()).toContain('authentication is disabled')
})

test('each port accepts only its own kind of certificate, also after a renewal', async () => {
  const cluster = await createCluster(['a'])
  await cluster.start('a')
  await cluster.setUp('cert client b')
  const { password } = JSON.parse(await cluster.setUp('cert browser root --json'))
  const read = (name: string) => readFileSync(cluster.path(name))
  const identity = (name: string) => ({ cert: read(`${name}.crt`), key: read(`${name}.key`) })
  const receptions = (options: object) =>
    Promise.all(
      ['a/ca.crt', 'a/peer-ca.crt'].map((ca, offset) =>
        connectTls(cluster.port + offset, { host: cluster.host('a'), ca: read(ca), ...options }),
      ),
    )
  await cluster.setUp(`cert renew ${['a', 'b', 'admin'].map(cluster.path).join(' ')}`)
  expect(await receptions(identity('admin/root'))).toEqual(['served', 'closed'])
  expect(await receptions(identity('b/client'))).toEqual(['served', 'closed'])
  expect(await receptions({ pfx: read('root.p12'), passphrase: password })).toEqual([
    'served',
    'closed',
  ])
  expect(await receptions(identity('a/peer'))).toEqual(['closed', 'served'])
  expect(await receptions(identity('a/server'))).toEqual(['closed', 'closed'])
  expect(await receptions({})).toEqual(['closed', 'closed'])
  const messages = cluster.lines.map(({ message }) => message)
  expect(messages.filter((each) => each === 'loaded TLS certificate')).toHaveLength(4)
  const monitoring = `http://${cluster.host('a')}:${cluster.port + 2}`
  const statusOf = async (path: string) => (await fetch(monitoring + path)).status
  expect(await Promise.all(['/readyz', '/metrics', '/v3/kv/range'].map(statusOf))).toEqual([
    200, 200, 404,
  ])
})

test('a new member joins from its folder and becomes a voter', async () => {
  const cluster = await createCluster(['a'])
  await cluster.start('a')
  const out = await cluster.setUp(`cert member d=${cluster.host('d')}:${cluster.port}`)
  await cluster.as('admin', /metastore (member add .*)/.exec(out)[1])
  expect((await cluster.start('d')).store.auth.status().enabled).toBe(true)
  await waitFor('the promotion', async () =>
    /\bd .* voter/.test(await cluster.as('admin', 'member list')),
  )
  expect(await cluster.as('admin', 'member remove d')).toContain("the member's key stays valid")
}, 60_000)

test('env finds its folder after a move, and never uses that of another user', async () => {
  const cluster = await createCluster(['a'])
  const moved = cluster.path("it's/admin")
  cpSync(cluster.path('admin'), moved, { recursive: true })
  expect(sourced('bash', `${moved}/env`).ETCDCTL_KEY).toBe(`${moved}/root.key`)
  expect(sourced('dash', 'admin/env', `${moved}/..`).ETCDCTL_KEY).toBe(`${moved}/root.key`)
  await cluster.setUp('cert client shop')
  renameSync(cluster.path('shop'), cluster.path('renamed'))
  expect(() => sourced('dash', cluster.path('renamed/env'), moved)).toThrow('change to it')
})

test('git ignores every folder', async () => {
  const cluster = await createCluster(['a'])
  for (const line of ['client shop', 'member b=h', 'rotate start'])
    await cluster.setUp(`cert ${line}`)
  const git = (...words: string[]) =>
    execFileSync('git', words, { cwd: cluster.path('.'), encoding: 'utf8', stdio: 'pipe' })
  git('init')
  expect(git('status', '--porcelain', '--ignored')).toBe('!! a/\n!! admin/\n!! b/\n!! shop/\n')
})

test('a named administrator manages users and compacts, until it is removed', async () => {
  const cluster = await createCluster(['a'])
  await cluster.start('a')
  await cluster.setUp('cert client ann')
  expect(await cluster.as('admin', 'user add ann --admin --cert-only')).toBe(
    'Created user "ann": administrator\n',
  )
  expect(await cluster.as('ann', 'user add shop --cert-only')).toBe('Created user "shop"\n')
  expect(await cluster.as('ann', 'put k 1')).toBe('OK\n')
  expect(await cluster.as('ann', 'compact now --yes')).toContain('before revision 2 is deleted')
  await cluster.as('admin', 'user remove ann')
  expect(await cluster.as('ann', 'get k')).toContain('permission denied')
})

test('a removed name needs --reuse-name after a restart too, and a new name shuts out the old key', async () => {
  const cluster = await createCluster(['a'])
  await cluster.start('a')
  const add = (name) => cluster.as('admin', `user add ${name} --cert-only --write shop/`)
  for (const name of ['shop', 'shop2']) await cluster.setUp(`cert client ${name}`)
  await add('shop')
  await cluster.as('admin', 'user remove shop --write shop/')
  expect(await add('shop')).toContain('Updated')
  await cluster.as('admin', 'user remove shop')
  await cluster.stop('a')
  await cluster.start('a')
  for (const words of ['shop --dry-run', 'shop']) {
    expect(await add(words)).toContain('choose a new name, or add --reuse-name')
  }
  expect(await cluster.as('shop', 'put shop/k 0')).toContain('permission denied')
  expect(await add('shop --reuse-name')).toMatch(/^Created [^\n]*\n$/)
  expect(await cluster.as('shop', 'put shop/k 0')).toBe('OK\n')
  expect(await add('shop')).toContain('Updated')

  await cluster.as('admin', 'user remove shop')
  expect(await add('shop2')).toContain('Created')
  expect(await cluster.as('shop2', 'put shop/k 1')).toBe('OK\n')
  expect(await cluster.as('shop', 'get shop/k')).toContain('permission denied')
  expect(cluster.lines.filter(({ message }) => message.includes('name was reused'))).toHaveLength(1)
})

test.each(['kept', 'lost'])(
  'no request fails during a rotation, with admin %s',
  async (admin) => {
    const names = ['a', 'b', 'c']
    const cluster = await createCluster(names)
    await cluster.setUp('cert client shop')
    const deployed = (name: string) => cluster.path(`deployed/${name}`)
    const copy = (name: string) => cpSync(cluster.path(name), deployed(name), { recursive: true })
    for (const name of [...names, 'shop']) copy(name)
    await Promise.all(names.map((name) => cluster.start(`deployed/${name}`)))
    await cluster.as('admin', 'user add shop --cert-only --write shop/')
    const members = await cluster.as('admin', 'member list')
    const read = (name: string) => readFileSync(cluster.path(name))
    const leaked = ['admin/root', 'a/peer'].map((name) => ({
      cert: read(`${name}.crt`),
      key: read(`${name}.key`),
    }))
    const receptions = () =>
      Promise.all(
        names.flatMap((name) =>
          ['a/ca.crt', 'a/peer-ca.crt'].map((ca, offset) =>
            connectTls(cluster.port + offset, {
              host: cluster.host(name),
              ca: read(ca),
              ...leaked[offset],
            }),
          ),
        ),
      )
    expect(await receptions()).toEqual(Array(6).fill('served'))
    if (admin === 'lost') rmSync(cluster.path('admin'), { recursive: true })

    // The service reads its files only when it restarts, and reconnects after every few writes.
    const readFiles = () => {
      const [ca, cert, key] = ['ca.crt', 'client.crt', 'client.key'].map((name) =>
        read(`deployed/shop/${name}`),
      )
      return { ca, cert, key }
    }
    let tls = readFiles()
    let isDone = false
    const failures: unknown[] = []
    const rounds = names.map(() => 0)
    const load = names.map(async (name, index) => {
      for (; !isDone; rounds[index]++) {
        await using client = connect(`https://${cluster.host(name)}:${cluster.port}`, { tls })
        for (const value of '123')
          await client.put(`shop/${name}`, value).catch((error) => failures.push(error))
      }
    })
    const moreRequests = () => {
      const start = [...rounds]
      return waitFor('requests', () => rounds.every((count, index) => count > start[index] + 1))
    }
    try {
      for (const step of ['start', 'keys', 'finish']) {
        for (const path of JSON.parse(await cluster.setUp(`cert rotate ${step} --json`)).files) {
          copy(relative(cluster.path('.'), path))
          await moreRequests()
        }
        tls = readFiles()
        await expect
          .poll(() => cluster.as('admin', 'status --check'), { timeout: 30_000, interval: 250 })
          .toContain('no problems')
        await moreRequests()
      }
      expect(await receptions()).toEqual(Array(6).fill('closed'))
      await moreRequests()
    } finally {
      isDone = true
      await Promise.all(load)
    }
    expect(failures).toEqual([])
    await cluster.stop('deployed/c')
    await cluster.start('deployed/c')
    expect(await cluster.as('admin', 'member list')).toBe(members)
  },
  180_000,
)
