import { expect, test } from 'vitest'
import { SimulatedCluster } from '../simulated-cluster.js'

// Unlike a late request, these two both reach the leader before it has added any learner.
test.each([
  { first: 'killed', order: [0, 1] },
  { first: 'running', order: [1, 0] },
])("a member rejoins if its $first process's request is first", async ({ order }) => {
  const cluster = await SimulatedCluster.start()
  const lostId = cluster.idOf('c')
  cluster.wipeDisk('c')
  const leader = await cluster.converged(['a', 'b'])
  await cluster.advance(3000)
  const held: (() => void)[] = []
  for (const host of cluster.network.hosts) {
    const describe = host.describe.bind(host)
    host.describe = (request) => {
      if (request.replaces === '' || held.length === 2) return describe(request)
      return new Promise((resolve) => {
        held.push(() => host.process.run(() => resolve(describe(request))))
      })
    }
  }
  cluster.launch('c', ['--replace=c'])
  await cluster.until(() => held.length === 1)
  cluster.kill('c')
  const machine = cluster.launch('c', ['--replace=c'])
  await cluster.until(() => held.length === 2)

  for (const at of order) held[at]?.()

  await cluster.until(() => cluster.store(leader).status.wasRemoved(lostId) || !machine.process)
  await cluster.converged(['a', 'b', 'c'])
  const members = await cluster.store(leader).members()
  expect(members).toHaveLength(3)
  expect(members.find(({ id }) => id === cluster.idOf('c'))).toMatchObject({ isLearner: false })
})
