import { cpSync, readFileSync, renameSync, rmSync } from 'node:fs'
import { expect, test } from 'vitest'
import { createCluster } from '../support/init-cluster.js'
import { runLine } from '../support/run-command.js'
import { waitFor } from '../support/wait-for.js'
import { type Remedy, remedyIn } from './printed.js'

test("the manual's commands restore a snapshot file as one cluster", async () => {
  const names = ['a', 'b', 'c']
  const cluster = await createCluster(names)
  await Promise.all(names.map((name) => cluster.start(name)))
  const file = cluster.path('backup.db')
  await waitFor('a write', async () => (await cluster.as('admin', 'put key saved')).includes('OK'))
  expect(await cluster.as('admin', `snapshot save ${file}`)).toContain('saved revision')
  await cluster.stop(...names)
  const page = readFileSync(new URL('../../docs/reference/recovery.md', import.meta.url), 'utf8')
  const [, restore] = /metastore (snapshot restore .*--config-file .*) &&/.exec(page)
  const [, startFlags] = /metastore --config-file "\$name\/metastore.yaml" (.*) &/.exec(page)
  for (const name of names) {
    cluster.wipe(name)
    const line = restore
      .replaceAll('"', '')
      .replace('backup.db', file)
      .replace('$name', cluster.path(name))
    const { code, err } = await runLine(line, {})
    expect(code, err).toBe(0)
  }
  await Promise.all(names.map((name) => cluster.start(name, ...startFlags.split(' '))))
  await waitFor('the key', async () => (await cluster.as('admin', 'get key')).includes('saved'))
  expect(JSON.parse(await cluster.as('admin', 'member list --json'))).toHaveLength(3)
}, 120_000)

test('a member from init that is back on an old disk restores the newer backup', async () => {
  const cluster = await createCluster(['a'], {})
  const [data, old] = [cluster.path('a/data'), cluster.path('old')]
  const shows = (line: string, text: string) =>
    waitFor(text, async () => (await cluster.as('admin', line)).includes(text), 60_000)
  async function save(value: string) {
    await cluster.start('a')
    await shows(`put key ${value}`, 'OK')
    await shows(`export key --from ${cluster.path('backups')}`, value)
    await cluster.stop('a')
  }
  await save('older')
  cpSync(data, old, { recursive: true })
  await save('newer')
  cluster.wipe('a')
  renameSync(old, data)
  const failure = await cluster.start('a').catch((error) => error)
  const command = remedyIn(failure.message, 'restore-later-writes').command('recover')
  expect(await runLine(`${command} --yes`, {})).toMatchObject({ code: 0 })
  await cluster.start('a')
  await shows('get key', 'newer')
  await shows('status --check', 'no problems')
}, 240_000)

test('accept keeps a forced member from init, and then gives up its emptied backup', async () => {
  const cluster = await createCluster(['a'], {})
  const status = () => cluster.as('admin', 'status --check')
  const shows = (text: string) => waitFor(text, async () => (await status()).includes(text), 60_000)
  const follow = ({ command }: Remedy, flags = '') =>
    runLine(`${command('accept', { FILE: cluster.path('a/metastore.yaml') })} --json${flags}`, {})
  await cluster.start('a')
  await cluster.as('admin', 'put key value')
  await shows('up to date')
  await cluster.stop('a')
  await cluster.start('a', '--force-new-cluster')
  await shows('would not choose')
  const keep = remedyIn(await status(), 'keep-running-cluster')
  expect(JSON.parse((await follow(keep, ' --dry-run')).out)).toEqual({ dryRun: true })
  expect(JSON.parse((await follow(keep)).out)).toMatchObject({ timeline: expect.any(String) })
  await cluster.stop('a')
  rmSync(cluster.path('backups/continuous'), { recursive: true })
  await cluster.start('a')
  await shows('no longer finds')
  const accept = remedyIn(await status(), 'accept-missing-backup')
  for (const flags of [' --dry-run', ''])
    expect(await follow(accept, flags)).toMatchObject({ code: 0, err: '' })
  await shows('no problems')
}, 240_000)
