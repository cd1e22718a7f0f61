import { expect, test } from 'vitest'
import { program } from '../../../src/base/caller.js'
import { bytes } from '../../support/requests.js'
import { idOf, StoreCluster } from '../store-cluster.js'

test("a lagging member catches up before it returns the current values of a revision's keys", async () => {
  await using cluster = await StoreCluster.start()
  const leader = await cluster.leader()
  const behind = await cluster.follower()
  const put = (value: string) => cluster.wait(leader.put({ key: bytes('k'), value: bytes(value) }))
  await put('to undo')
  await cluster.settled()
  cluster.network.isolate(idOf(behind))
  await put('later')

  const reading = behind.history.revision({ revision: 2 }, { caller: program })
  await cluster.clock.advance(10)
  cluster.network.heal()
  const { changes } = await cluster.wait(reading)
  expect(changes.map(({ current }) => String(current?.value))).toEqual(['later'])
})
