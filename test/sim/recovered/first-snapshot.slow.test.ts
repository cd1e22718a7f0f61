// A cluster loses its quorum before its backup has a snapshot.

import { expect, test } from 'vitest'
import { put, read } from '../scenarios/requests.js'
import { SimulatedCluster } from '../simulated-cluster.js'
import { backupFlags, Site } from './site.js'

/** @param unfinished ends the name of the file whose upload never completes */
async function withoutSnapshot(unfinished = '.db'): Promise<Site> {
  const cluster = new SimulatedCluster({ flags: backupFlags })
  cluster.bucket.uploadMs = (name) => (name.endsWith(unfinished) ? 600_000 : 0)
  const site = new Site(cluster, backupFlags)
  site.launch('a', 'b', 'c')
  await cluster.converged()
  await put(cluster, 'a', 'key', 'old')
  await cluster.advance(3000)
  return site
}

function loseQuorum(site: Site): void {
  site.killAll()
  for (const name of ['b', 'c']) site.cluster.wipeDisk(name)
  site.cluster.bucket.uploadMs = () => 0
}

const refusal = { action: 'choose', reason: "the backup's latest state cannot be restored" }

test.for(['.db', '.base'])('without a %s file, a complete survivor is chosen', async (file) => {
  const site = await withoutSnapshot(file)
  loseQuorum(site)
  expect((await site.recover('b')).action).toBe('choose')
  const { facts, plan } = await site.cluster.complete(site.begin('a'))
  expect(facts.backup.kind).toBe('unusable')
  expect(plan).toMatchObject({ action: 'seed', source: 'local' })
  expect(plan.givesUp.join()).not.toContain('backup')
  site.launch('a')
  for (const name of ['b', 'c']) {
    expect((await site.recover(name)).action).toBe('join')
    site.launch(name)
  }
  await site.expectVoters()
  expect(await site.problems()).toEqual([])

  site.killAll()
  for (const name of site.names) site.cluster.wipeDisk(name)
  site.launch(...site.names)
  await site.cluster.converged()
  expect(await read(site.cluster, 'b', 'key')).toBe('old')
})

test('a survivor that lacks an archived write must be named', async () => {
  const site = await withoutSnapshot()
  const { cluster } = site
  cluster.kill('a')
  await cluster.converged()
  await put(cluster, 'b', 'key', 'new')
  await cluster.advance(15_000)
  loseQuorum(site)
  expect(await site.recover('a')).toMatchObject(refusal)
  const { givesUp } = await site.recover('a', { from: 'local' })
  expect(givesUp).toContain('any later writes in the backup')
})

test('a damaged file may hide later writes', async () => {
  const site = await withoutSnapshot()
  loseQuorum(site)
  const { objects } = site.cluster.bucket
  const run = [...objects.keys()].find((name) => name.endsWith('/run'))
  objects.set(run.replace(/\d{4}\/run$/, '9999/run'), Buffer.from('damaged'))
  expect(await site.recover('a')).toMatchObject(refusal)
})
