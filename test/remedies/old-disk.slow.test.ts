// A member that restarts with less than its continuous backup has.

import { describe, expect, test } from 'vitest'
import { engineFlags, put, read } from '../sim/scenarios/requests.js'
import { SimulatedCluster } from '../sim/simulated-cluster.js'
import { bucketUrl } from '../sim/world/bucket.js'
import { remedyIn } from './printed.js'
import { recoverAndStart, recoverInTurn } from './recover-steps.js'

const backup = [`--backup-directory=${bucketUrl}`]
const waiting = 'waiting for a member that has the latest writes'

async function save(cluster: SimulatedCluster, name: string, value: string) {
  await put(cluster, name, 'key', value)
  await cluster.advance(7000)
}

async function production(names: string, ...flags: string[]) {
  const cluster = await SimulatedCluster.start({ names: [...names], flags: [...backup, ...flags] })
  await save(cluster, 'a', 'old')
  return cluster
}

/** Stops all members, and gives `old` the disks that they had before the last write. */
async function onOldDisks(names: string, old: string, ...flags: string[]) {
  const cluster = await production(names, ...flags)
  const copies = [...old].map((name) => cluster.copyOf(cluster.machine(name).disk))
  await save(cluster, 'a', 'acknowledged')
  for (const name of names) cluster.kill(name, 'power')
  for (const [at, name] of [...old].entries()) cluster.machine(name).disk = copies[at]
  return cluster
}

async function failedStart(cluster: SimulatedCluster, flags: string[] = []) {
  await expect(cluster.start('a', flags)).rejects.toThrow(
    "the backup has writes up to revision 3, but this member's data ends at revision 2",
  )
  return cluster.machine('a').failure.message
}

async function restart(cluster: SimulatedCluster, name = 'a') {
  cluster.kill(name, 'power')
  await cluster.start(name)
}

describe('a single member on an old disk', () => {
  test.each(engineFlags)('exits at each start, until recover restores (%s)', async (engine) => {
    const cluster = await onOldDisks('a', 'a', engine)
    for (let starts = 0; starts < 5; starts++) await failedStart(cluster)
    const remedy = remedyIn(await failedStart(cluster), 'restore-later-writes')
    await recoverAndStart(cluster, 'a', remedy.command('recover'))
    await restart(cluster)
    expect(await read(cluster, 'a', 'key')).toBe('acknowledged')
  })

  test('keeps its own data on request, and reuses no revision', async () => {
    const cluster = await onOldDisks('a', 'a')
    const remedy = remedyIn(await failedStart(cluster), 'give-up-later-writes')
    await recoverAndStart(cluster, 'a', remedy.command('recover'))
    await restart(cluster)
    expect(await read(cluster, 'a', 'key')).toBe('old')
    expect(cluster.store('a').status.recorded.revision).toBeGreaterThan(3)
  })

  test('exits at a new address too', async () => {
    const cluster = await onOldDisks('a', 'a')
    await failedStart(cluster, ['--initial-advertise-peer-urls=http://moved:2380'])
  })

  test('can be forced, and then restarts', async () => {
    const cluster = await onOldDisks('a', 'a')
    await cluster.start('a', ['--force-new-cluster'])
    await restart(cluster)
    expect(await read(cluster, 'a', 'key')).toBe('old')
  })

  test('starts within seconds if the backup hangs', async () => {
    const cluster = await onOldDisks('a', 'a')
    cluster.bucket.conditions = { ...cluster.bucket.conditions, slow: 1000, slowMs: 600_000 }
    const startMs = cluster.clock.nowMs()
    await cluster.start('a')
    expect(cluster.clock.nowMs() - startMs).toBeLessThan(5500)
    expect(await read(cluster, 'a', 'key')).toBe('old')
  })
})

describe('a quorum on old disks', () => {
  async function held() {
    const cluster = await onOldDisks('abc', 'ab')
    for (const name of 'ab') cluster.launch(name)
    await cluster.advance(20_000)
    for (const name of 'ab') {
      const store = cluster.store(name)
      expect([store.getRaftStatus().leaderId, store.gate.isOpen]).toEqual([0n, false])
    }
    return cluster
  }

  test('serves nothing until recover restores the backup', async () => {
    const cluster = await held()
    cluster.wipeDisk('c')
    const { hint } = cluster.logs('a', waiting)[0].fields
    await recoverInTurn(cluster, 'abc', remedyIn(hint, 'recover-if-all-behind'))
    for (const name of 'abc') expect(await read(cluster, name, 'key')).toBe('acknowledged')
  })

  test('catches up once the member with the writes returns', async () => {
    const cluster = await held()
    cluster.launch('c')
    expect(await cluster.converged()).toBe('c')
    await cluster.stop('c')
    await cluster.converged()
    expect(await read(cluster, 'a', 'key')).toBe('acknowledged')
  })

  test('does not form with a follower that was cut off', async () => {
    const cluster = await production('abc')
    const copy = cluster.copyOf(cluster.machine('a').disk)
    cluster.partition('b')
    await cluster.converged(['a', 'c'])
    await save(cluster, 'a', 'acknowledged')
    for (const name of 'ac') cluster.kill(name)
    cluster.machine('a').disk = copy
    cluster.heal()
    cluster.launch('a')
    await cluster.advance(20_000)
    expect(cluster.store('b').getRaftStatus().leaderId).toBe(0n)
  })
})

describe('members on their own disks', () => {
  test.each(['a', 'abc'])('restart after a power loss during writes (%s)', async (names) => {
    const cluster = await production(names, '--backup-segment-interval=1s')
    await put(cluster, 'a', 'key', 'latest')
    await cluster.advance(1500)
    for (const name of names) cluster.kill(name, 'power')
    for (const name of names) cluster.launch(name)
    await cluster.converged()
    expect(await read(cluster, 'a', 'key')).toBe('latest')
  })

  test('a lagging follower completes a quorum', async () => {
    const cluster = await production('abc')
    await cluster.stop('c')
    await cluster.converged()
    await save(cluster, 'a', 'latest')
    for (const name of 'ab') cluster.kill(name, 'power')
    for (const name of 'bc') cluster.launch(name)
    await cluster.converged()
    await cluster.advance(10_000)
    expect(await read(cluster, 'c', 'key')).toBe('latest')
    expect(cluster.logs('c', waiting)).toEqual([])
  })

  /** A copy of a's disk continues a's timeline. */
  async function writeOnCopy(cluster: SimulatedCluster, ...flags: string[]) {
    const copy = cluster.addIsolatedMachine('copy')
    copy.disk = cluster.copyOf(cluster.machine('a').disk)
    copy.start([...cluster.flagsOf('a'), ...flags])
    await cluster.until(() => copy.member !== undefined)
    await save(cluster, 'copy', 'drill')
    copy.kill()
  }

  test.each([['--initial-advertise-peer-urls=http://copy:2380'], ['--force-new-cluster']])(
    'production starts after a copy with %s has written in its absence',
    async (flag) => {
      const cluster = await production('a')
      await cluster.stop('a')
      await writeOnCopy(cluster, flag)
      await cluster.start('a')
      expect(await read(cluster, 'a', 'key')).toBe('old')
    },
  )

  test('production starts after an identical copy has begun a later timeline', async () => {
    const cluster = await production('a')
    const copy = cluster.addIsolatedMachine('copy')
    copy.disk = cluster.copyOf(cluster.machine('a').disk)
    await save(cluster, 'a', 'own')
    await cluster.stop('a')
    cluster.bucket.isUnreachable = () => true
    copy.start(cluster.flagsOf('a'))
    await cluster.until(() => copy.member !== undefined)
    cluster.bucket.isUnreachable = () => false
    for (const value of 'xyz') await save(cluster, 'copy', value)
    await cluster.start('a')
    expect(await read(cluster, 'a', 'key')).toBe('own')
  })

  test('production restarts after an identical copy has written beside it', async () => {
    const cluster = await production('a')
    await writeOnCopy(cluster)
    await cluster.stop('a')
    await cluster.start('a')
    expect(await read(cluster, 'a', 'key')).toBe('old')
  })
})
