import { describe, expect, test } from 'vitest'
import { peerUrlOf, SimulatedCluster } from '../simulated-cluster.js'
import { engineFlags, put, read } from './requests.js'

const readLocally = (cluster, name) => read(cluster, name, 'key', { serializable: true })
const problemsOf = (cluster, name) =>
  cluster
    .machine(name)
    .port.services.statuses.own()
    .problems.findings.map(({ id }) => id)

async function expectWaiting(cluster, name) {
  await expect(readLocally(cluster, name)).rejects.toMatchObject({ code: 'no-leader' })
  expect(problemsOf(cluster, name)).toContain('member-waiting')
}

async function restartAlone(cluster, name, flags = []) {
  cluster.partition(name)
  cluster.kill(name)
  await cluster.start(name, flags)
}

describe.each(engineFlags)('%s', (engine) => {
  const flags = [engine, '--wait-cluster-ready-timeout=1ms']

  test.each([true, false])(
    'a joiner that is killed half-way serves nothing (learner: %s)',
    async (isLearner) => {
      const cluster = await SimulatedCluster.start({ flags })
      await put(cluster, 'a', 'key', 'old')
      await cluster.complete(
        cluster.store('a').cluster.addMember({ peerUrls: [peerUrlOf('d')], isLearner }),
      )
      // The log arrives, but never the leader's confirmation that it is complete.
      const { network } = cluster
      const carry = network.carry.bind(network)
      network.carry = (sender, message) => {
        if (!/read/.test(message.type)) carry(sender, message)
      }
      await cluster.start('d')
      await cluster.until(() => cluster.store('d').header().revision === 2)
      await expectWaiting(cluster, 'd')
      cluster.kill('d')
      await cluster.start('d')
      await expectWaiting(cluster, 'd')
      await restartAlone(cluster, 'd')
      await put(cluster, 'a', 'key', 'new')
      await expectWaiting(cluster, 'd')
      expect(cluster.store('d').header().revision).toBe(2)

      network.carry = carry
      cluster.heal()
      await cluster.advance(15_000)
      expect(problemsOf(cluster, 'd')).toEqual([])
      await restartAlone(cluster, 'd')
      expect(await readLocally(cluster, 'd')).toBe('new')
    },
  )

  test('a member with data serves without a quorum, and when it is forced', async () => {
    const cluster = await SimulatedCluster.start({ flags })
    await put(cluster, 'a', 'key', 'value')
    // The commit index is stored with the next entry.
    await put(cluster, 'a', 'next', '')
    await restartAlone(cluster, 'a')
    expect(await readLocally(cluster, 'a')).toBe('value')
    await restartAlone(cluster, 'a', ['--force-new-cluster'])
    expect(await read(cluster, 'a', 'key')).toBe('value')
  })
})

test.each([false, true])('an empty member saves no backup (continuous: %s)', async (continuous) => {
  const flags = [
    '--backup-directory=/backups',
    '--backup-every=1s',
    `--backup-continuous=${continuous}`,
    '--restore-if-empty=false',
  ]
  const cluster = new SimulatedCluster({ flags })
  await cluster.start('a')
  await expectWaiting(cluster, 'a')
  await cluster.stop('a')
  await cluster.start('a')
  expect(
    await cluster.complete(
      cluster
        .machine('a')
        .disk.list('/backups')
        .catch(() => []),
    ),
  ).toEqual([])
  for (const name of 'bc') cluster.launch(name)
  await cluster.until(() =>
    cluster.running.some((name) => cluster.logs(name, 'saved backup').length > 0),
  )
})

test("another directory's publication does not open the gate, and neither does data during setup", async () => {
  const cluster = await SimulatedCluster.start({ names: ['a'] })
  const { gate } = cluster.store('a')
  gate.awaitData({ directoryId: 1n, restoredRevision: 0 })
  expect(gate.isOpen).toBe(false)
  gate.awaitSetup()
  gate.markCaughtUp()
  expect(gate.isOpen).toBe(false)
  const opened = gate.untilOpen()
  gate.finishSetup()
  await opened
})
