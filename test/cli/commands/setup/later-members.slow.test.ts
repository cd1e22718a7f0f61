import { existsSync, readdirSync, statSync } from 'node:fs'
import { expect, test } from 'vitest'
import { createCluster } from '../../../support/init-cluster.js'

async function setUp(backup?: object) {
  const cluster = await createCluster(['a'], backup)
  return {
    cluster,
    issue: (name) => cluster.setUp(`cert member ${name}=${cluster.host(name)}:${cluster.port}`),
    markersOf: (name) =>
      readdirSync(cluster.path(`${name}/data`)).filter((each) => each.startsWith('added-later')),
    expectWrites: (name) => {
      const line = `put k v --endpoints https://${cluster.host(name)}:${cluster.port}`
      return expect.poll(() => cluster.as('admin', line), { timeout: 20_000 }).toBe('OK\n')
    },
  }
}

test('an initial member serves alone, and the printed steps add the next one', async () => {
  const { cluster, issue, markersOf, expectWrites } = await setUp({})
  const [add] = /member add .*/.exec(await issue('b'))
  expect(markersOf('a')).toHaveLength(1)
  expect(statSync(cluster.path('a/data')).mode).toBe(statSync(cluster.path('a')).mode)
  await cluster.start('a')
  await expectWrites('a')
  expect(await cluster.as('admin', add)).toContain('Added')
  await cluster.start('b')
  await expectWrites('b')
  await expect.poll(() => ['a', 'b'].flatMap(markersOf), { timeout: 10_000 }).toEqual([])
  expect(await cluster.as('admin', 'status')).not.toContain('without its data')

  await issue('c')
  expect(markersOf('a')).toEqual([])
  expect(existsSync(cluster.path('c/data'))).toBe(false)
}, 60_000)

test('members that start at once form one cluster, whatever their initial state', async () => {
  const { cluster, issue, expectWrites } = await setUp()
  await issue('b')
  await issue('c')
  const [a] = await Promise.all([
    cluster.start('a'),
    cluster.start('b'),
    cluster.start('c', '--initial-cluster-state=new'),
  ])
  for (const name of 'abc') await expectWrites(name)
  expect((await a.store.members()).map(({ name }) => name).sort()).toEqual(['a', 'b', 'c'])
}, 60_000)
