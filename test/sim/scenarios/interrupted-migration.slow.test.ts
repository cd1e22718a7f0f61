import { expect, onTestFinished, test, vi } from 'vitest'
import { Hashes } from '../../../src/store/maintenance/hashes.js'
import { etcdStartOn } from '../check/etcd-guard.js'
import { dataDirectory, SimulatedCluster } from '../simulated-cluster.js'
import { bucketUrl } from '../world/bucket.js'
import { clusterFlags } from '../world/machine.js'
import { etcdTerm, writeStoppedEtcd } from '../world/stopped-etcd.js'
import { crashesOf, layoutFlags, Recovery, sweep } from './crash-points.js'
import { put } from './requests.js'

const names = ['a', 'b', 'c']
/** Only its copy has the last write. */
const loader = 'b'
const stale = { 'data/early': 'first' }
const data = { ...stale, 'data/last': 'second' }
const migrationFlags = [
  '--migrate-from-etcd',
  '--restore-if-empty',
  `--backup-directory=${bucketUrl}`,
  '--backup-continuous',
]
/** After a membership change, etcd's IDs are not those that the flags give. */
const otherIds = ['--initial-cluster-token=other']

async function stoppedEtcd(seed: number, flags: string[], etcdFlags: string[] = []) {
  const cluster = new SimulatedCluster({ seed, flags: [...migrationFlags, ...flags] })
  for (const name of names) {
    const own = [...clusterFlags(name, names), ...flags, ...etcdFlags]
    await writeStoppedEtcd(cluster.machine(name).disk, own, name === loader ? data : stale)
  }
  return new Recovery(cluster, names, data)
}

function etcdFiles(cluster: SimulatedCluster): string[] {
  return names.flatMap((name) =>
    [...cluster.machine(name).disk.copy('')]
      .filter(([path]) => /\/snap\/db$|\/0{16}-0{16}\.wal$/.test(path))
      .map(([path, contents]) => `${path} ${contents.toString('base64')}`)
      .sort(),
  )
}

test.each(crashesOf([loader], ['a'], [loader, 'a', 'c'], ['a', 'c']))(
  'a migration survives $how failures of $victims with the $engine engine',
  (crash) =>
    sweep(crash, async (point) => {
      const recovery = await stoppedEtcd(
        point,
        layoutFlags(crash, point),
        point % 5 < 2 ? otherIds : [],
      )
      const { cluster } = recovery
      const before = etcdFiles(cluster)
      expect(before).toHaveLength(6)
      const wasStarting = await recovery.interrupt(crash, point)
      expect(etcdFiles(cluster)).toEqual(before)
      expect(cluster.store('a').getRaftStatus().term).toBeGreaterThan(etcdTerm)
      return wasStarting
    }),
)

test.each([
  { lost: names, etcdFlags: [] },
  { lost: names, etcdFlags: otherIds },
  { lost: [loader], etcdFlags: [] },
  { lost: [loader], etcdFlags: otherIds },
])(
  'with both flags left on, $lost recover lost volumes (etcd had $etcdFlags)',
  async ({ lost, etcdFlags }) => {
    const migration = await stoppedEtcd(1, ['--auto-replace', '--auto-replace-after=5s'], etcdFlags)
    await migration.finish()
    const { cluster } = migration
    await put(cluster, 'a', 'data/new', 'third')
    await cluster.advance(10_000)
    for (const name of lost) cluster.wipeDisk(name)
    await new Recovery(cluster, names, { ...data, 'data/new': 'third' }).finish()
  },
)

test.each([{ wrong: names }, { wrong: [loader] }, { wrong: ['a', 'c'] }])(
  'nobody serves until $wrong get the right data directory',
  async ({ wrong }) => {
    const migration = await stoppedEtcd(1, [])
    const { cluster } = migration
    for (const name of names) {
      cluster.launch(name, wrong.includes(name) ? [`--data-dir=${dataDirectory}-typo`] : [])
    }
    await cluster.advance(30_000)
    expect(names.filter((name) => cluster.machine(name).member !== undefined)).toEqual([])
    for (const name of names)
      expect(etcdStartOn(cluster.machine(name).disk, dataDirectory)).toBe('serves')
    for (const name of wrong) cluster.kill(name)
    await migration.finish()
  },
)

test('members compare their hashes after a restart, but not right after the migration', async () => {
  const migration = await stoppedEtcd(1, [])
  const { cluster } = migration
  const hashing = vi.spyOn(Hashes.prototype, 'comparableHash')
  onTestFinished(() => hashing.mockRestore())
  await migration.finish()
  await cluster.advance(10_000)
  expect(hashing).not.toHaveBeenCalled()
  await cluster.stop(loader)
  await cluster.start(loader)
  await cluster.advance(10_000)
  expect(hashing).toHaveBeenCalledTimes(names.length)
})
