import { expect, test } from 'vitest'
import { SimulatedCluster } from '../simulated-cluster.js'

/** Wipes c's disk, and holds back its next request for a replacement until `deliver` is called. */
async function loseMember() {
  const cluster = await SimulatedCluster.start()
  const lostId = cluster.idOf('c')
  cluster.wipeDisk('c')
  await cluster.converged(['a', 'b'])
  await cluster.advance(3000)
  const held: (() => Promise<unknown>)[] = []
  for (const host of cluster.network.hosts) {
    const describe = host.describe.bind(host)
    host.describe = (request) => {
      if (request.replaces === '' || held.length > 0) return describe(request)
      held.push(() => describe(request))
      return new Promise(() => {})
    }
  }
  const deliver = () => cluster.complete(Promise.all(held.map((handle) => handle())))
  return { cluster, lostId, deliver, isHeld: () => held.length > 0 }
}

const rejection = { message: expect.stringContaining('the membership has changed') }

test.each([
  { sender: 'timed out', flags: ['--replace=c'], restarts: false },
  { sender: 'timed out', flags: ['--auto-replace', '--auto-replace-after=1s'], restarts: false },
  { sender: 'restarted', flags: ['--replace=c'], restarts: true },
])('a late request whose sender $sender leaves the learner in place ($flags.0)', async (each) => {
  const { cluster, lostId, deliver, isHeld } = await loseMember()
  cluster.launch('c', each.flags)
  await cluster.until(isHeld)
  if (each.restarts) {
    cluster.kill('c')
    cluster.launch('c', each.flags)
  }
  await cluster.until(() => cluster.logs('a', 'added member to replace another').length > 0)
  await expect(deliver()).rejects.toMatchObject(rejection)
  await cluster.until(() => cluster.store('a').status.wasRemoved(lostId))
  await cluster.converged(['a', 'b', 'c'])
  expect(await cluster.store('a').members()).toHaveLength(3)
})

test('a late request adds no learner for a promoted replacement that is down', async () => {
  const { cluster, lostId, deliver } = await loseMember()
  await cluster.start('c', ['--replace=c'])
  await cluster.until(() => cluster.store('a').status.wasRemoved(lostId))
  await cluster.converged()
  cluster.kill('c')
  await cluster.advance(3000)
  await expect(deliver()).rejects.toMatchObject(rejection)
  expect(await cluster.store('a').members()).toHaveLength(3)
})

test('a member that missed the response supersedes the learner that its request added', async () => {
  const { cluster, lostId, deliver, isHeld } = await loseMember()
  cluster.launch('c', ['--replace=c'])
  await cluster.until(isHeld)
  await deliver()
  await cluster.until(() => cluster.store('a').status.wasRemoved(lostId))
  await cluster.converged(['a', 'b', 'c'])
  expect(cluster.logs('a', 'added member to replace another')).toHaveLength(2)
  expect(await cluster.store('a').members()).toHaveLength(3)
})
