import { beforeAll, expect, test } from 'vitest'
import { newestSnapshot, runFileRestore } from '../archive/restore-command.js'
import { dataDirectory, SimulatedCluster } from '../simulated-cluster.js'
import { bucketUrl } from '../world/bucket.js'
import { clusterFlags } from '../world/machine.js'
import { crashesOf, layoutFlags, Recovery, sweep } from './crash-points.js'
import { put } from './requests.js'

const names = ['a', 'b', 'c']
/** It has the lowest ID. */
const loader = 'c'
const backupFlags = [
  `--backup-directory=${bucketUrl}`,
  '--backup-continuous',
  '--restore-if-empty=false',
]
const data = { 'data/in-snapshot': 'first', 'data/in-log': 'second' }

let lost: SimulatedCluster
let archive: Map<string, Buffer>
/** A later one, which has both keys. */
let snapshot: Buffer

beforeAll(async () => {
  lost = await SimulatedCluster.start({ flags: [...backupFlags, '--backup-every=10s'] })
  await put(lost, 'a', 'data/in-snapshot', 'first')
  await lost.advance(11_000)
  await put(lost, 'a', 'data/in-log', 'second')
  await lost.advance(7000)
  archive = new Map(lost.bucket.objects)
  await lost.advance(10_000)
  snapshot = newestSnapshot(lost.bucket)
})

/** Empty machines beside the lost cluster's archive. */
async function emptied(seed: number, flags: string[]): Promise<Recovery> {
  const cluster = new SimulatedCluster({ seed, flags: [...backupFlags, ...flags] })
  for (const [name, contents] of archive) cluster.bucket.objects.set(name, contents)
  await cluster.advance(lost.clock.nowMs() + 1000)
  return new Recovery(cluster, names, data)
}

test.each(crashesOf([loader], ['a'], [loader, 'a', 'b'], ['a', 'b']))(
  'an automatic restore survives $how failures of $victims with the $engine engine',
  (crash) =>
    sweep(crash, async (point) => {
      const flags = [...layoutFlags(crash, point), '--restore-if-empty']
      return (await emptied(point, flags)).interrupt(crash, point)
    }),
)

test.each(crashesOf(['a']))(
  'a manual restore can be repeated after a $how failure with the $engine engine',
  (crash) =>
    sweep(crash, async (point) => {
      const flags = layoutFlags(crash, point)
      const recovery = await emptied(point, flags)
      const { cluster } = recovery
      const restore = (name: string) =>
        runFileRestore(cluster.machine(name), [...clusterFlags(name, names), ...flags], snapshot)
      const machine = cluster.machine('a')
      const first = restore('a')
      await cluster.until(() => machine.disk.changes >= point || machine.process === undefined)
      machine.kill(crash.how)
      const wasInterrupted = (await first) === undefined
      if (wasInterrupted && !machine.disk.has(`${dataDirectory}/member.json`)) {
        if (machine.disk.filesUnder(dataDirectory).length > 0) {
          await expect(cluster.start('a')).rejects.toThrow(/restore/)
        }
        await cluster.complete(restore('a'))
      }
      for (const name of ['b', 'c']) await cluster.complete(restore(name))
      // A restore that has returned is durable.
      for (const name of names) cluster.machine(name).disk.losePower()
      await recovery.finish()
      return wasInterrupted
    }),
)

test('a seed determines the course of an interrupted restore', async () => {
  const run = async () => {
    const recovery = await emptied(1, ['--restore-if-empty'])
    await recovery.interrupt(crashesOf([loader])[3], 20)
    const { cluster } = recovery
    expect(cluster.logs(loader, 'restored the cluster from its backup')).toHaveLength(1)
    return [cluster.clock.nowMs(), cluster.machine(loader).disk.copy('/data')]
  }
  expect(await run()).toEqual(await run())
})
