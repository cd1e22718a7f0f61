// Clusters on local addresses that are given the same backup target.

import { describe, expect, test } from 'vitest'
import { currentKey } from '../../src/archive/format/index.js'
import { put, read } from '../sim/scenarios/requests.js'
import { dataDirectory, SimulatedCluster } from '../sim/simulated-cluster.js'
import { bucketUrl } from '../sim/world/bucket.js'
import { clusterFlags } from '../sim/world/machine.js'
import { remedyIn } from './printed.js'
import { runRecover } from './recover-steps.js'

const common = ['--engine=memory', `--data-dir=${dataDirectory}`, `--backup-directory=${bucketUrl}`]
const scheduled = ['--backup-continuous=false', '--backup-every=3s', '--backup-keep=1']
const [shop, blog] = ['--name=shop', '--name=blog']

/** Starts a single member with the default peer URL. Returns the error with which it exits, if it does. */
async function start(cluster: SimulatedCluster, host: string, ...flags: string[]) {
  const machine = cluster.machine(host)
  machine.kill()
  machine.start([...common, ...flags])
  await cluster.until(() => !!machine.member || !machine.process)
  return machine.failure?.message
}

async function write(cluster: SimulatedCluster, host: string, value: string) {
  await put(cluster, host, 'key', value)
  await cluster.advance(7000)
}

/** The machine `one` runs with these flags, and `two` is empty. */
async function withFirst(...flags: string[]) {
  const cluster = new SimulatedCluster({ names: [] })
  for (const host of ['one', 'two']) cluster.addIsolatedMachine(host)
  await start(cluster, 'one', ...flags)
  await write(cluster, 'one', 'first')
  return cluster
}

/** The value that `one` serves after it has lost its disk. */
async function restored(cluster: SimulatedCluster, ...flags: string[]) {
  cluster.wipeDisk('one')
  expect(await start(cluster, 'one', ...flags)).toBeUndefined()
  return read(cluster, 'one', 'key')
}

/** `two` has lost its disk, and is led to its own snapshot and its own users. */
async function expectOwnSnapshot(cluster: SimulatedCluster, flags: string[]) {
  const message = await start(cluster, 'two', blog, ...flags)
  const command = remedyIn(message, 'recover-to-choose').command('recover')
  const { action, next } = await runRecover(cluster, 'two', command)
  const own = cluster.logs('two', 'saved backup').at(-1).fields.path as string
  expect([action, next]).toEqual(['choose', [expect.stringContaining(`--from ${own}`)]])
  const bytes = cluster.bucket.objects.get(own.split('/').at(-1))
  cluster.machine('two').disk.restore('/own.db', new Map([['/own.db', bytes]]))
  const { access } = await runRecover(cluster, 'two', `${command} --from /own.db`)
  expect(access.comparedWith).toBeUndefined()
  await start(cluster, 'two', blog, ...flags)
  expect(await read(cluster, 'two', 'key')).toBe('second')
}

describe('beside a continuous backup', () => {
  test.each([
    { first: [shop], second: [blog], error: 'belongs to member "shop"' },
    { first: [shop], second: [blog, '--initial-cluster-token=blog'], error: 'belongs to member' },
    { first: [], second: [], error: 'a running member still writes' },
  ])('$second exits, and starts with its own backup', async ({ first, second, error }) => {
    const cluster = await withFirst(...first)
    const message = await start(cluster, 'two', ...second)
    expect(message).toContain(error)
    const [flag] = remedyIn(message, 'use-own-backup').commands
    cluster.addBucket('s3://simulation/own')
    await start(cluster, 'two', ...second, `${flag}=s3://simulation/own`)
    expect(await read(cluster, 'two', 'key')).toBeUndefined()
    await write(cluster, 'one', 'later')
    expect(await restored(cluster, ...first)).toBe('later')
  })

  test('another name exits while the first member is stopped, and changes nothing', async () => {
    const cluster = await withFirst(shop)
    await cluster.stop('one')
    const before = new Map(cluster.bucket.objects)
    expect(await start(cluster, 'two', blog)).toContain('belongs to member "shop"')
    expect(cluster.bucket.objects).toEqual(before)
  })

  test('the same name restores once the running member has stopped', async () => {
    const cluster = await withFirst()
    remedyIn(await start(cluster, 'two'), 'replace-running-cluster')
    await cluster.stop('one')
    await start(cluster, 'two')
    expect(await read(cluster, 'two', 'key')).toBe('first')
  })

  test('the same name finds a writer that has yet to make its timeline current', async () => {
    const cluster = await withFirst()
    cluster.bucket.objects.delete(currentKey)
    cluster.bucket.rejects = (_, name) => name === currentKey
    cluster.clock.schedule(2000, () => {
      cluster.bucket.rejects = () => false
    })
    expect(await start(cluster, 'two')).toContain('a running member still writes')
  })

  test('the same name restores at once after a kill, twice, and at another path', async () => {
    const cluster = await withFirst(shop)
    expect(await restored(cluster, shop)).toBe('first')
    await write(cluster, 'one', 'later')
    expect(await restored(cluster, shop, '--data-dir=/other')).toBe('later')
  })

  test('a read-only backup is restored', async () => {
    const cluster = await withFirst()
    cluster.bucket.rejects = () => true
    expect(await restored(cluster)).toBe('first')
  })

  test('a renamed member recovers, unless the first still runs', async () => {
    const cluster = await withFirst(shop)
    const remedy = remedyIn(await start(cluster, 'two', blog), 'recover-if-renamed')
    const recover = () => runRecover(cluster, 'two', remedy.command('recover'))
    expect((await recover()).reason).toBe('a running member still writes to the backup')
    cluster.kill('one')
    expect((await recover()).action).toBe('seed')
    await start(cluster, 'two', blog)
    expect(await read(cluster, 'two', 'key')).toBe('first')
    await write(cluster, 'two', 'later')
    cluster.kill('two')
    expect(await restored(cluster, blog)).toBe('later')
  })

  test('a member that was renamed with its data restores under the new name', async () => {
    const cluster = await withFirst(shop)
    await start(cluster, 'one', blog)
    await write(cluster, 'one', 'later')
    expect(await restored(cluster, blog)).toBe('later')
  })

  test.each([[scheduled], [['--restore-if-empty=false']]])(
    'another name with %j leaves the archive alone, and recovers its own snapshot',
    async (mode) => {
      const cluster = await withFirst(shop)
      await start(cluster, 'two', blog, '--backup-every=3s', ...mode)
      await write(cluster, 'two', 'second')
      cluster.wipeDisk('two')
      expect(await restored(cluster, shop)).toBe('first')
      await write(cluster, 'one', 'later')
      cluster.kill('one')

      await expectOwnSnapshot(cluster, mode === scheduled ? mode : [])
      await cluster.advance(7000)
      expect(await restored(cluster, shop)).toBe('later')
    },
  )
})

describe('beside scheduled snapshots', () => {
  test("another name starts empty, and prunes none of the first member's", async () => {
    const cluster = await withFirst(shop, ...scheduled)
    await cluster.stop('one')
    const files = [...cluster.bucket.objects.keys()]
    await start(cluster, 'two', blog, ...scheduled)
    expect(await read(cluster, 'two', 'key')).toBeUndefined()
    await cluster.until(() => cluster.logs('two', 'saved backup').length > 2)
    expect([...cluster.bucket.objects.keys()]).toEqual(expect.arrayContaining(files))
    cluster.wipeDisk('one')
    const own = cluster.logs('one', 'saved backup').at(-1).fields.path as string
    expect(await start(cluster, 'one', shop, ...scheduled)).toContain(own.split('/').at(-1))
  })

  test("another name recovers its own, although the first member's is newer", async () => {
    const cluster = await withFirst(shop, ...scheduled)
    await start(cluster, 'two', blog, ...scheduled)
    await write(cluster, 'two', 'second')
    cluster.wipeDisk('two')
    await write(cluster, 'one', 'later')
    await expectOwnSnapshot(cluster, scheduled)
  })

  test('the same name exits, and is told what a separate cluster needs', async () => {
    const cluster = await withFirst(...scheduled)
    remedyIn(await start(cluster, 'two', ...scheduled), 'use-own-backup')
  })
})

test('three local members do not restore a cluster in which one had another name', async () => {
  const hosts = ['127.0.0.1', '127.0.0.2', '127.0.0.3']
  const cluster = new SimulatedCluster({ names: hosts })
  const launch = async (names: string) => {
    const list = hosts.map((host, at) => `${names[at]}=http://${host}:2380`)
    for (const host of hosts) cluster.wipeDisk(host)
    // The others already wait when the member with another name starts.
    for (const name of [...names].sort()) {
      const host = hosts[names.indexOf(name)]
      const identity = [`--name=${name}`, `--initial-cluster=${list}`]
      cluster.machine(host).start([...clusterFlags(host, hosts), ...common, ...identity])
      await cluster.advance(1000)
    }
  }
  await launch('abc')
  await cluster.converged()
  await write(cluster, hosts[0], 'first')
  // The search for a writer would outlast the member that exits, and hide its offer.
  cluster.bucket.rejects = () => true
  for (const names of ['abz', 'ayc', 'xbc']) {
    await launch(names)
    await cluster.advance(12_000)
    expect(cluster.running).toHaveLength(2)
    expect(
      hosts.filter((host) => cluster.machine(host).disk.has(`${dataDirectory}/member.json`)),
    ).toEqual([])
  }
  await launch('abc')
  await cluster.converged()
  expect(await read(cluster, hosts[2], 'key')).toBe('first')
})
