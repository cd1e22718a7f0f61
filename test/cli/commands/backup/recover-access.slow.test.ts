import { existsSync } from 'node:fs'
import { mkdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test, vi } from 'vitest'
import { snapshotName } from '../../../../src/archive/format/index.js'
import { generateBackupKey } from '../../../../src/archive/target/index.js'
import { S3Target } from '../../../../src/archive/target/s3-target.js'
import { freePort } from '../../../../src/embed/testing/free-ports.js'
import { system } from '../../../../src/system/index.js'
import { startMember } from '../../../support/member-process.js'
import { runLine } from '../../../support/run-command.js'
import { temporaryFolder } from '../../../support/temporary-folder.js'

test('recover keeps the newest access, and names what --keep-access=false would do', async () => {
  await using folder = await temporaryFolder('recover')
  const [dataDirectory, file, key] = ['data', 'saved.db', 'jwt.key'].map((name) =>
    join(folder.path, name),
  )
  await writeFile(key, 'a secret that signs the tokens')
  const peerFlag = `--initial-advertise-peer-urls=http://127.0.0.1:${await freePort()}`
  const flags = [peerFlag, '--bcrypt-cost=4', `--auth-token=jwt,sign-method=HS256,priv-key=${key}`]
  let endpoint: string
  let token = ''
  const post = async (path: string, body: object, authorization = token) => {
    const url = `http://${endpoint}/v3/${path}`
    const headers = authorization ? { authorization } : {}
    return (await fetch(url, { method: 'POST', headers, body: JSON.stringify(body) })).json()
  }
  const login = async (password: string) =>
    (await post('auth/authenticate', { name: 'root', password }, '')).token
  const get = async (given: string) => (await post('kv/range', { key: btoa('key') }, given)).kvs
  {
    await using member = await startMember({ engine: 'level', dataDirectory, flags })
    endpoint = member.endpoint
    for (const name of ['root', 'former']) await post('auth/user/add', { name, password: 'leaked' })
    await post('auth/user/grant', { user: 'root', role: 'root' })
    for (const line of ['put key old', `snapshot save ${file}`, 'put key new'])
      await runLine(line, { ETCDCTL_ENDPOINTS: endpoint })
    await post('auth/user/delete', { name: 'former' })
    await post('auth/enable', {})
    token = await login('leaked')
    expect(await get(token)).toHaveLength(1)
    await post('auth/user/changepw', { name: 'root', password: 'current' })
  }
  const recover = (more: string, directory = dataDirectory) =>
    runLine(`recover --data-dir ${directory} ${peerFlag} --from ${file} ${more}`, {})
  const { out } = await recover('--keep-access=false --dry-run')
  expect(out).toContain(`Access, compared with the local data:
  authentication is turned off, so anyone who can connect reads and writes every key
  removed users return, with working certificates: "former"
  passwords revert for: "root"
`)
  expect(
    JSON.parse((await recover('--keep-access=false --dry-run --json')).out).access,
  ).toMatchObject({
    comparedWith: 'the local data',
    kept: false,
    changes: { authentication: 'off', returningUsers: ['former'], passwords: ['root'] },
  })
  const elsewhere = join(folder.path, 'empty')
  expect((await recover('--keep-access --dry-run')).out).toContain('Access, as in the local data')
  expect(await recover('--keep-access=no-such --yes')).toMatchObject({ code: 2 })
  expect(await recover('--yes', elsewhere)).toMatchObject({
    code: 0,
    out: expect.stringContaining('nothing newer than the source could be read'),
  })

  const kept = await recover('--yes --json')
  expect(JSON.parse(kept.out).access).toEqual({
    comparedWith: 'the local data',
    kept: true,
    unread: [],
    droppedUsers: ['former'],
    notes: [
      expect.stringContaining('are kept'),
      'authentication stays on',
      expect.stringContaining('dropped: "former"'),
      expect.stringContaining('add --keep-access=false'),
    ],
  })
  await using member = await startMember({ engine: 'level', dataDirectory, flags })
  endpoint = member.endpoint
  expect([await get(''), await get(token), await login('leaked')]).toEqual([
    undefined,
    undefined,
    undefined,
  ])
  expect(await get(await login('current'))).toMatchObject([{ value: btoa('old') }])
})

test('snapshot restore keeps the newer access beside its file, or stops a cluster', async () => {
  await using folder = await temporaryFolder('restore')
  const at = (name: string) => join(folder.path, name)
  await mkdir(at('backups'))
  const [old, newer] = [1, 2].map((day) => at(`backups/${snapshotName(Date.UTC(2026, 0, day))}`))
  const users = async (endpoint: string) =>
    (await runLine('user list --json', { ETCDCTL_ENDPOINTS: endpoint })).out
  {
    await using member = await startMember({ engine: 'level', dataDirectory: at('data') })
    const url = `http://${member.endpoint}/v3/auth/user`
    const body = JSON.stringify({ name: 'former', options: { no_password: true } })
    for (const [change, file] of [
      ['add', old],
      ['delete', newer],
    ]) {
      await (await fetch(`${url}/${change}`, { method: 'POST', body })).text()
      await runLine(`snapshot save ${file}`, { ETCDCTL_ENDPOINTS: member.endpoint })
    }
  }
  const restore = (file: string, directory: string, more = '') =>
    runLine(`snapshot restore ${file} --data-dir ${at(directory)} ${more}`.trim(), {})
  const cluster =
    '--name a --initial-advertise-peer-urls http://127.0.0.1:1 --initial-cluster a=http://127.0.0.1:1,b=http://127.0.0.1:2'
  expect((await restore(old, 'a', cluster)).err).toContain('would widen access')
  expect(await restore(old, 'a', `${cluster} --keep-access=false`)).toMatchObject({ code: 0 })
  expect(await restore(newer, 'b', cluster)).toMatchObject({ code: 0 })
  expect((await restore(old, 'kept')).err).toContain('kept the newer users')
  await restore(old, 'taken', '--keep-access=false')
  for (const name of ['kept', 'taken']) {
    await using member = await startMember({ engine: 'level', dataDirectory: at(name) })
    expect((await users(member.endpoint)).includes('former'), name).toBe(name === 'taken')
  }
})

test('snapshot restore stops if it cannot read the backup, but not if there is none', async () => {
  await using folder = await temporaryFolder('unreadable')
  const at = (name: string) => join(folder.path, name)
  await writeFile(at('other.key'), await generateBackupKey())
  await mkdir(at('backups'))
  {
    await using member = await startMember({ engine: 'level', dataDirectory: at('data') })
    const body = JSON.stringify({ name: 'former', options: { no_password: true } })
    const files = [at('blank.db'), at('old.db'), at(`backups/${snapshotName(Date.UTC(2026, 0))}`)]
    for (const [step, change] of ['', 'add', 'delete'].entries()) {
      const url = `http://${member.endpoint}/v3/auth/user/${change}`
      if (change) await (await fetch(url, { method: 'POST', body })).text()
      await runLine(`snapshot save ${files[step]}`, { ETCDCTL_ENDPOINTS: member.endpoint })
    }
  }
  let runs = 0
  const restore = (backup: string, file = 'old.db') =>
    runLine(
      `snapshot restore ${at(file)} --data-dir ${at(`${runs++}`)} --backup-directory ${backup}`,
      {},
    )
  const locked = `${at('backups')} --backup-key-file ${at('other.key')}`
  await mkdir(at('mount-point'))
  using _unmounted = vi.spyOn(system.disk, 'checkWritable').mockImplementation(async (path) => {
    if (path === at('mount-point')) throw new Error('permission denied')
  })
  using _noSupport = vi.spyOn(S3Target, 'open').mockRejectedValue(new Error('not installed'))
  for (const backup of [
    locked,
    `${locked} --dry-run`,
    at('mount-point'),
    at('missing'),
    's3://bucket/a',
  ]) {
    const { code, err } = await restore(backup)
    expect(code, backup).toBe(2)
    expect(err).toMatch(/check the backup, which is unreadable.*add --keep-access=false/s)
  }
  expect(existsSync(at('0'))).toBe(false)
  expect((await restore(at('backups'))).err).toContain('kept the newer users')
  expect(await restore(`${locked} --keep-access=false`)).toMatchObject({ code: 0 })
  expect(await restore(locked, 'blank.db')).toMatchObject({ code: 0 })
  await mkdir(at('missing'))
  expect(await restore(at('missing'))).toMatchObject({ code: 0, err: '' })
})

test("a restore takes no users from another cluster's snapshot on a shared target", async () => {
  await using folder = await temporaryFolder('shared')
  const at = (name: string) => join(folder.path, name)
  await mkdir(at('backups'))
  const [old, newer, foreign] = [1, 2, 3].map((day) =>
    at(`backups/${snapshotName(Date.UTC(2026, 0, day))}`),
  )
  const save = async (port: number, steps: readonly (readonly string[])[]) => {
    const flags = [`--initial-advertise-peer-urls=http://127.0.0.1:${port}`]
    await using member = await startMember({ engine: 'level', dataDirectory: at(`${port}`), flags })
    for (const [change, name, file] of steps) {
      const body = JSON.stringify({ name, options: { no_password: true } })
      const url = `http://${member.endpoint}/v3/auth/user/${change}`
      await (await fetch(url, { method: 'POST', body })).text()
      if (file) await runLine(`snapshot save ${file}`, { ETCDCTL_ENDPOINTS: member.endpoint })
    }
  }
  await save(await freePort(), [
    ['add', 'former', old],
    ['delete', 'former', newer],
  ])
  await save(await freePort(), [
    ['add', 'a'],
    ['add', 'b'],
    ['add', 'c', foreign],
  ])
  const peerFlag = `--initial-advertise-peer-urls=http://127.0.0.1:${await freePort()}`
  const run = (line: string) => runLine(`${line} --data-dir ${at('restored')} ${peerFlag}`, {})
  const { out } = await run(`recover --from ${old} --dry-run --json`)
  expect(JSON.parse(out).access.comparedWith).toBe(`the snapshot ${newer}`)
  expect((await run(`snapshot restore ${old}`)).err).toContain(`of the snapshot ${newer};`)
})
