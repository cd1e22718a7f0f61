import { expect, test } from 'vitest'
import { remedyIn } from '../../remedies/printed.js'
import { recoverFrom } from '../../remedies/recover-steps.js'
import { findingsOf } from '../../remedies/simulated-operator.js'
import { put, read } from '../../sim/scenarios/requests.js'
import { SimulatedCluster } from '../../sim/simulated-cluster.js'
import { bucketUrl } from '../../sim/world/bucket.js'

const flags = [`--backup-directory=${bucketUrl}`, '--backup-continuous', '--restore-if-empty=false']

test.each([
  ['stopped', true],
  ['cut off', true],
  ['stopped', false],
])('a survivor that was %s tells whether the backup is ahead (%s)', async (how, isAhead) => {
  const cluster = await SimulatedCluster.start({ flags })
  await put(cluster, 'a', 'key', 'old')
  await cluster.advance(3000)
  if (how === 'stopped') await cluster.stop('a')
  else cluster.partition('a')
  await cluster.converged(['b', 'c'])
  if (isAhead) await put(cluster, 'b', 'key', 'new')
  await cluster.advance(10_000)
  for (const name of 'bc') cluster.wipeDisk(name)
  if (how === 'stopped') await cluster.start('a')
  await cluster.advance(how === 'stopped' ? 2000 : 32_000)

  const { detail } = (await findingsOf(cluster, 'a')).find(({ id }) => id === 'no-quorum')
  expect(detail).toMatch(isAhead ? /ahead: it has revision 3, .* at most 2$/ : /quorum is 2$/)
  expect(cluster.machine('a').port.services.statuses.own().archive.lagMs).toBe(0)
})

test('members that are behind a backup without snapshots continue on request', async () => {
  const cluster = await SimulatedCluster.start({ flags })
  await put(cluster, 'a', 'key', 'old')
  await cluster.advance(7000)
  const copies = [...'abc'].map((name) => cluster.copyOf(cluster.machine(name).disk))
  await put(cluster, 'a', 'key', 'new')
  await cluster.advance(7000)
  for (const name of 'abc') cluster.kill(name)
  const { objects } = cluster.bucket
  for (const name of objects.keys()) if (name.endsWith('.base')) objects.delete(name)
  for (const [at, name] of [...'abc'].entries()) {
    cluster.machine(name).disk = copies[at]
    cluster.launch(name)
  }
  await cluster.advance(10_000)
  const [{ fields }] = cluster.logs('a', 'waiting for a member that has the latest writes')
  await recoverFrom(cluster, 'abc', remedyIn(fields.hint, 'continue-without-later-writes'))
  expect(await read(cluster, 'c', 'key')).toBe('old')
})
