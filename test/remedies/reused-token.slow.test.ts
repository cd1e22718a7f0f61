import { existsSync, mkdirSync, renameSync, rmSync } from 'node:fs'
import { expect, test } from 'vitest'
import { readCatalogue } from '../../src/archive/format/index.js'
import { openTarget } from '../../src/archive/target/index.js'
import { createCluster } from '../support/init-cluster.js'
import { runLine } from '../support/run-command.js'
import { waitFor } from '../support/wait-for.js'
import { remedyIn } from './printed.js'

const names = ['a', 'b', 'c']
const key = Buffer.from('key')

test('a restore is rejected once its token has served, and until then can be repeated', async () => {
  const cluster = await createCluster(names, {})
  const [file, backups] = [cluster.path('backup.db'), cluster.path('backups')]
  const restore = (name: string, flags: string) =>
    runLine(
      `snapshot restore ${file} --config-file ${cluster.path(`${name}/metastore.yaml`)} ${flags}`,
      {},
    )
  async function restoreAll(some: string[], flags: string) {
    let printed = ''
    for (const name of some) {
      const { code, err } = await restore(name, flags)
      expect(code, err).toBe(0)
      printed += err
    }
    return printed
  }
  const moveAway = (name: string, to: string) =>
    renameSync(cluster.path(`${name}/data`), cluster.path(`${name}/${to}`))
  async function write(started: string[]) {
    const [{ store }] = await Promise.all(started.map((name) => cluster.start(name)))
    return (await store.put({ key, value: key })).header.revision
  }
  await write(names)
  await cluster.as('admin', `snapshot save ${file}`)
  await cluster.stop(...names)

  const token = '--initial-cluster-token restored-1'
  for (const name of names) moveAway(name, 'original')
  expect(await restoreAll(['a'], token)).toBe('')
  moveAway('a', 'unused')
  await restoreAll(['a', 'b'], token)
  const target = await openTarget(backups, { keyFile: cluster.path('admin/backup.key') })
  const archived = (revision: number) =>
    waitFor(`revision ${revision} in the backup`, async () =>
      (await readCatalogue(target)).timelines.some(
        ({ end, periods }) => periods.length > 0 && end.revision >= revision,
      ),
    )
  await archived(await write(['a', 'b']))
  // The last member is restored while the others already serve.
  await restoreAll(['c'], token)
  const used = await write(['c'])
  await archived(used)
  await cluster.stop(...names)

  // Only the backup shows it.
  for (const name of ['b', 'c']) cluster.wipe(name)
  for (const name of ['b', 'c'])
    expect((await restore(name, `${token} --dry-run`)).err).toContain('has already run')
  expect((await restore('b', `${token} --keep-access=false`)).err).toContain(backups)

  // Only the old data shows it.
  rmSync(backups, { recursive: true })
  mkdirSync(backups)
  moveAway('a', 'data.old')
  const { err } = await restore('a', token)
  expect(err).toContain('data.old')
  expect(existsSync(cluster.path('a/data'))).toBe(false)
  const bumped = (bump: number) => restore('a', `${token} --bump-revision ${bump} --dry-run`)
  expect((await bumped(0)).code).toBe(0)
  const bump = remedyIn((await bumped(1e9)).err, 'bump-past-backups').command('--bump-revision')
  expect((await restore('a', `${token} ${bump} --dry-run`)).code).toBe(0)

  const next = remedyIn(err, 'restore-with-next-token').command('--initial-cluster-token')
  expect(next).toBe('--initial-cluster-token restored-2')
  expect(await restoreAll(['a'], next)).not.toContain('can miss events')
  // Without old data, nothing shows what the cluster has reached.
  rmSync(cluster.path('b/original'), { recursive: true })
  expect(await restoreAll(['b', 'c'], next)).toContain('can miss events')
  expect(await write(names)).toBeGreaterThan(used)
}, 120_000)
