import { expect, test } from 'vitest'
import { bytes } from '../../support/requests.js'
import { SimulatedCluster } from '../simulated-cluster.js'
import { bucketUrl } from '../world/bucket.js'

const names = ['a', 'b', 'c']
/** It has the lowest ID. */
const loader = 'c'
const key = bytes('key')
/** Includes the wait for a live writer. */
const restoreMs = 14_000

/** A cluster whose one key is archived. */
async function backedUp() {
  const flags = [`--backup-directory=${bucketUrl}`, '--backup-continuous', '--restore-if-empty']
  const cluster = await SimulatedCluster.start({ flags })
  const run = (durationMs: number) => cluster.advance(durationMs)
  const storeOf = (name: string) => cluster.machine(name).port.services.store
  const valueOn = async (name: string) =>
    (await cluster.complete(storeOf(name).range({ key }))).kvs[0]?.value.toString()
  await cluster.complete(storeOf('a').put({ key, value: bytes('kept') }))
  await run(8000)
  return {
    cluster,
    run,
    storeOf,
    restores: () =>
      names.flatMap((name) => cluster.logs(name, 'restored the cluster from its backup')).length,
    values: async () => [await valueOn('a'), await valueOn('b'), await valueOn('c')],
    serving: () => names.filter((name) => cluster.machine(name).port?.services.store.gate.isOpen),
    problems: () =>
      names.flatMap(
        (name) => cluster.machine(name).port.services.statuses.own().problems.descriptions,
      ),
    comeBackEmpty(started = names, flags: string[] = []) {
      for (const name of names) cluster.wipeDisk(name)
      for (const name of started) cluster.launch(name, flags)
    },
  }
}

const kept = ['kept', 'kept', 'kept']

test('one member restores, once all are known to be empty', async () => {
  const { cluster, comeBackEmpty, run, serving, values, restores, problems } = await backedUp()
  comeBackEmpty(['a', loader])
  await run(15_000)
  expect([serving(), restores()]).toEqual([[], 0])
  expect(cluster.logs('a').at(-1).fields.missing).toEqual([expect.stringMatching(/^b: /)])
  cluster.launch('b')
  await run(restoreMs)
  expect([await values(), restores(), problems()]).toEqual([kept, 1, []])
})

test('a member that still has data prevents the restore', async () => {
  const { cluster, run, restores, serving } = await backedUp()
  cluster.kill('a')
  for (const name of ['b', loader]) cluster.wipeDisk(name)
  for (const name of ['b', loader]) cluster.launch(name)
  await run(10_000)
  expect(serving()).toEqual([])
  cluster.launch('a')
  await run(3000)
  expect([restores(), cluster.machine(loader).failure.code]).toEqual([0, 'data-lost'])

  // The operator gives up the last copy, but not the two directories that record their loss.
  cluster.wipeDisk('a')
  cluster.kill('b')
  for (const name of names) cluster.launch(name)
  await run(restoreMs)
  expect([restores(), serving()]).toEqual([1, names])
})

test('an unreachable backup is not taken for an empty one', async () => {
  const { cluster, comeBackEmpty, run, serving, values } = await backedUp()
  cluster.bucket.isUnreachable = () => true
  comeBackEmpty()
  await run(20_000)
  expect(serving()).toEqual([])
  cluster.bucket.isUnreachable = () => false
  await run(10_000)
  expect(await values()).toEqual(kept)
})

test('the others neither serve nor bootstrap while the loader is down', async () => {
  const { cluster, comeBackEmpty, run, serving, values } = await backedUp()
  comeBackEmpty()
  // One has decided to join the loader, which then dies before they have met.
  const hasStarted = (name: string) =>
    cluster.logs(name).filter(({ message }) => message === 'starting member').length > 1
  await cluster.until(() => hasStarted('a') || hasStarted('b'))
  cluster.wipeDisk(loader)
  await run(15_000)
  expect(serving()).toEqual([])
  cluster.launch(loader)
  await run(restoreMs)
  expect(await values()).toEqual(kept)
})

test('without the flag, an empty cluster reports its backup, which the flag then restores', async () => {
  const { cluster, comeBackEmpty, run, values, problems } = await backedUp()
  expect(problems()).toEqual([])
  comeBackEmpty(names, ['--restore-if-empty=false'])
  await run(10_000)
  expect(problems()).toEqual([
    expect.stringMatching(/up to revision 2; .* metastore recover .* --from backup/),
  ])
  const logs = names.flatMap((name) => cluster.logs(name))
  expect(logs.filter(({ level }) => level === 'error')).toHaveLength(1)
  comeBackEmpty()
  await run(restoreMs)
  expect([await values(), problems()]).toEqual([kept, []])
})
