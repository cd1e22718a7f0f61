import { expect, test } from 'vitest'
import { put } from '../sim/scenarios/requests.js'
import { dataDirectory, SimulatedCluster } from '../sim/simulated-cluster.js'
import { bucketUrl } from '../sim/world/bucket.js'
import { place } from '../sim/world/stopped-etcd.js'
import { recoverAndStart, runRecover } from './recover-steps.js'
import { expectOneCluster } from './startup-steps.js'

const mebibyte = 2 ** 20

test.each([
  { from: 'backup', otherMebibytes: 0 },
  { from: 'backup', otherMebibytes: 160 },
  { from: '/saved.db', otherMebibytes: 0 },
])(
  'the stated space suffices to restore $from beside $otherMebibytes MiB',
  async ({ from, otherMebibytes }) => {
    const flags = [
      '--engine=memory',
      `--backup-directory=${bucketUrl}`,
      '--backup-continuous',
      '--restore-if-empty=false',
    ]
    const cluster = await SimulatedCluster.start({ names: ['a'], flags })
    await put(cluster, 'a', 'key', 'kept')
    await cluster.advance(8000)
    // These follow the snapshot, and compress to almost nothing.
    for (let count = 0; count < 12; count++)
      await put(cluster, 'a', `large-${count}`, 'x'.repeat(mebibyte / 4))
    await cluster.advance(8000)
    if (from !== 'backup') {
      await cluster.stop('a')
      await cluster.start('a', ['--backup-every=10s'])
      await cluster.advance(20_000)
    }
    await cluster.stop('a')
    cluster.wipeDisk('a')
    const { disk } = cluster.machine('a')
    const { objects } = cluster.bucket
    place(
      disk,
      '/saved.db',
      objects.get([...objects.keys()].findLast((name) => /^metastore-.*\.db$/.test(name))),
    )
    place(disk, '/other', Buffer.alloc(otherMebibytes * mebibyte))
    disk.capacityBytes = disk.usedBytes + mebibyte

    const command = `recover --config-file FILE --from ${from}`
    const { message } = await runRecover(cluster, 'a', command).catch((error) => error)
    expect(message).toContain(`MiB free in ${dataDirectory} (now 1 MiB)`)
    const stated = Number(/needs about (\d+)/.exec(message)[1])
    expect(stated).toBeLessThan(20 + otherMebibytes / 4)
    disk.capacityBytes = disk.usedBytes + stated * mebibyte
    await recoverAndStart(cluster, 'a', command)
    await expectOneCluster(cluster, 'kept', ['a'])
  },
)
